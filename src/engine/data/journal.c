/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/fail.h"
#include "journal.h"
#include <string.h>
#include "base/refuse.h"
#include "base/share-files.h"
#include "base/spawn.h"
#include "engine/engine-private.h"
#include "engine/firmware/firmware.h"
#include "image-stamps.h"
#include "virt/vm-snapshots.h"
#include "domain/edit/identity.h"
#include "base/strv.h"
#include "disk/images.h"

#define BETWEEN "\x1f" /* in no XML, so in no path or name */
#define QEMU_IMG(e, error, ...)                                                \
    run_tool(e, (const char *const[]){"qemu-img", __VA_ARGS__, NULL}, error)

static bool
run_tool(qm_engine *e, const char *const *argv, GError **error)
{
    g_autofree char *said = NULL;
    int code;

    return qm__spawn(argv, e->t.work, &code, NULL, &said, error) &&
           (code == 0 ||
            qm__spawn_failed(argv[0], "change an image", code, said, error));
}

static bool
clean(qm_engine *e, char **a, GError **error)
{
    g_auto(qm_image_facts) image = {0};

    if (!qm__image_inspect(a[0], "qcow2", e->t.work, &image, error))
        return false;
    for (char **b = image.bitmaps; *b != NULL; b++)
        if (!QEMU_IMG(e, error, "bitmap", "--remove", "-f", "qcow2", "--", a[0],
                      *b))
            return false;
    return true;
}

/* By its ID, because qemu-img would take a name such as "2" for one. */
static bool
revert(qm_engine *e, char **a, GError **error)
{
    g_auto(qm_image_facts) image = {0};

    if (!qm__image_inspect(a[0], "qcow2", e->t.work, &image, error))
        return false;
    for (guint i = g_strv_length(image.snapshots); i-- > 0;)
        if (strcmp(image.snapshots[i], a[1]) == 0)
            return QEMU_IMG(e, error, "snapshot", "-a", image.snapshot_ids[i],
                            a[0]);
    return qm__refuse(error, "%s has no snapshot %s", a[0], a[1]);
}

static bool
forget(qm_engine *e, char **a, GError **error)
{
    g_auto(qm_image_facts) image = {0};

    return qm__image_inspect(a[0], "qcow2", e->t.work, &image, error) &&
           (!qm__strv_has(image.snapshots, a[1]) ||
            QEMU_IMG(e, error, "snapshot", "-d", a[1], a[0]));
}

static bool
replace(qm_engine *e, char **a, GError **error)
{
    struct stat new, old;

    if (!qm__file_stat(a[0], &new, error) || !qm__file_stat(a[1], &old, error))
        return false;
    if (new.st_mode == 0)
        return old.st_mode != 0 || qm__refuse(error, "%s is missing", a[1]);
    return (old.st_mode == 0 || a[2][0] == '\0' ||
            qm__file_rename(a[1], a[2], error)) &&
           qm__file_rename(a[0], a[1], error);
}

static bool
rebase(qm_engine *e, char **a, GError **error)
{
    return QEMU_IMG(e, error, "rebase", "-u", "-t", "writeback", "-f", "qcow2",
                    "-b", a[1], "-F", a[2], a[0]);
}

static bool
set_source(qm_engine *e, char **a, GError **error)
{
    return qm__engine_define_source(e, a[0], a[1], a[2], error);
}

/* The last owner's files would win over the vault's, so there is none now. */
static bool
store_firmware(qm_engine *e, const qm_fw_item *item, const char *from,
               GError **error)
{
    g_autoptr(GBytes) data = NULL;

    e->record.owner = (qm_node){0};
    return qm__file_read(from, item->most, &data, error) &&
           qm__engine_need_key(e, error) &&
           qm__fw_store(e->vault, item, data, e->record.generation,
                        e->image_key, error) &&
           qm__fw_write(item, data, error) &&
           qm__vault_amend(e->vault, qm__cluster_self(e->cluster), &e->record,
                           "firmware state restored", error);
}

/* A later step removes the file, unless it is required. */
static bool
set_firmware(qm_engine *e, char **a, GError **error)
{
    qm_fw_item items[QM_FW_ITEMS], *item = &items[strcmp(a[0], "tpm") == 0];
    g_auto(qm_firmware) files = {0};
    bool ok = qm__firmware_parse(e->xml, &files, error);

    qm__fw_items(&files, items);
    if (ok && item->path != NULL &&
        (a[2][0] != '\0' || qm__file_may_exist(a[1])))
        ok = store_firmware(e, item, a[1], error);
    return ok;
}

static bool
remove_file(qm_engine *e, char **a, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (!qm__file_remove(a[0], &why))
        qm__engine_report(e, "disks", "%s", why->message);
    return true;
}

static bool
set_genid(qm_engine *e, char **a, GError **error)
{
    g_autofree char *xml = qm__identity_set_genid(e->xml, a[0]);

    return xml == NULL ||
           (qm__vault_change_xml(e->vault, qm__cluster_self(e->cluster),
                                 &e->record, xml, "new VM generation ID",
                                 error) &&
            qm__sources_reload(e, error));
}

static bool
roll_back(qm_engine *e, char **a, GError **error)
{
    g_autoptr(qm_disk) disk = qm__disk_named(e->xml, a[0]);
    qm_disk_host host = qm__engine_disk_host(e, e->t.work);

    if (disk == NULL || qm__disk_type(disk)->images == NULL)
        return qm__refuse(error, "disk %s has no snapshot %s", a[0], a[1]);
    host.deadline = e->t.work;
    return qm__disk_type(disk)->images->change(disk, &host, QM_IMAGE_ROLL_BACK,
                                               a[1], error);
}

static const struct {
    const char *name; /* stored */
    bool (*run)(qm_engine *e, char **arguments, GError **error);
} steps[] = {
    [QM_STEP_REVERT] = {"revert", revert},
    [QM_STEP_FORGET] = {"forget", forget},
    [QM_STEP_CLEAN] = {"clean", clean},
    [QM_STEP_REPLACE] = {"replace", replace},
    [QM_STEP_REBASE] = {"rebase", rebase},
    [QM_STEP_SOURCE] = {"source", set_source},
    [QM_STEP_FIRMWARE] = {"firmware", set_firmware},
    [QM_STEP_REMOVE] = {"remove", remove_file},
    [QM_STEP_GENID] = {"genid", set_genid},
    [QM_STEP_ROLL_BACK] = {"rollback", roll_back},
    [QM_STEP_OVERWRITE] = {"overwrite", NULL},
};

void
qm__journal_add(GStrv *journal, qm_step_kind kind, const char *a, const char *b,
                const char *c)
{
    g_autofree char *step =
        g_strjoin(BETWEEN, steps[kind].name, a, b != NULL ? b : "",
                  c != NULL ? c : "", NULL);

    qm__strv_append(journal, step);
}

GStrv
qm__journal_overwrites(GStrv journal)
{
    GStrv disks = NULL;

    for (; journal != NULL && *journal != NULL; journal++) {
        g_auto(GStrv) words = g_strsplit(*journal, BETWEEN, 0);

        if (g_strv_length(words) == 4 &&
            strcmp(words[0], steps[QM_STEP_OVERWRITE].name) == 0)
            qm__strv_append(&disks, words[1]);
    }
    return disks;
}

bool
qm__journal_can_run(GStrv journal, GError **error)
{
    g_auto(GStrv) disks = qm__journal_overwrites(journal);

    return disks == NULL || qm__refuse(error,
                                       "disk %s is only partly restored: let "
                                       "quickmig restore finish, or repeat it",
                                       disks[0]);
}

static bool
run_step(qm_engine *e, const char *step, GError **error)
{
    g_auto(GStrv) words = g_strsplit(step, BETWEEN, 0);

    for (size_t i = 0; g_strv_length(words) == 4 && i < G_N_ELEMENTS(steps);
         i++)
        if (strcmp(words[0], steps[i].name) == 0)
            return steps[i].run(e, words + 1, error);
    return qm__refuse(error, "it has a step that this quickmig does not know");
}

bool
qm__journal_run(qm_engine *e, GError **error)
{
    g_auto(GStrv) journal = g_strdupv(e->sources->data.journal);

    if (journal == NULL)
        return true;
    if (!qm__journal_can_run(journal, error))
        return false;
    for (char **step = journal; *step != NULL; step++) {
        if (!run_step(e, *step, error))
            return qm__fail_prefixed(
                error,
                "a change of its disks is incomplete; quickmig start continues "
                "it, and quickmig vault edit %s --noted-disks abandons it: ",
                qm_vault_get_info(e->vault)->name);
    }
    g_clear_pointer(&e->sources->data.journal, g_strfreev);
    qm__stamps_accept(e->sources, e->record.generation);
    return qm__sources_write(e, e->sources, error);
}
