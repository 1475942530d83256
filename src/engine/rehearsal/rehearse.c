/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A rehearsal takes the steps of a cold boot that need no ownership, and has
 * libvirt build the result as a paused scratch domain
 * (domain/scratch/scratch.h).
 *
 * Invariant: it takes neither the VM's lock nor its vault, and writes only
 * below its own directory.  "Failed" needs an error about this VM on this node,
 * from a libvirtd that ran throughout; any other error is "unverified".
 */
#include "config.h"
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>
#include <glib/gstdio.h>
#include "base/fail.h"
#include "base/share.h"
#include "base/reason.h"
#include "rehearse.h"
#include "engine/definition/disk-sources.h"
#include "trial.h"
#include "engine/firmware/firmware.h"
#include "virt/disk-stand-in.h"
#include "virt/vm-scratch.h"

#define OVERCOMMIT "/proc/sys/vm/overcommit_memory"
#define NVRAM_SIZE (128 * 1024) /* of blank variables */

/* --- cleaning up --------------------------------------------------------- */

static char *
stand_in_dir(void)
{
    return g_build_filename(qm__run_dir(), "stand-in", NULL);
}

static void
remove_files(const char *dir, const char *prefix)
{
    QM_EACH_FILE (name, dir) {
        g_autofree char *path = g_build_filename(dir, name, NULL);

        if (g_str_has_prefix(name, prefix))
            (void) g_unlink(path); /* the next sweep tries again */
    }
}

static void
remove_stand_ins(void)
{
    g_autofree char *dir = stand_in_dir(), *socket = NULL;
    g_autofree char *gates = NULL, *prefix = NULL;
    uint8_t uuid[QM_UUID_LEN];

    qm__scratch_uuid(QM_SCRATCH_REHEARSAL, uuid);
    socket = qm__gate_socket(uuid, "");
    gates = g_path_get_dirname(socket);
    prefix = g_path_get_basename(socket);
    prefix[strcspn(prefix, ".")] = '\0';
    remove_files(gates, prefix);
    remove_files(dir, "");
    (void) g_rmdir(dir);
}

static bool
open_scratch(const char *uri, int64_t deadline, qm_vm **ret, GError **error)
{
    uint8_t uuid[QM_UUID_LEN];

    qm__scratch_uuid(QM_SCRATCH_REHEARSAL, uuid);
    return qm__vm_open(uri, uuid, deadline, ret, error);
}

bool
qm__rehearsal_sweep(const char *uri, int64_t deadline, GError **error)
{
    g_autoptr(qm_vm) vm = NULL;

    remove_stand_ins();
    return open_scratch(uri, deadline, &vm, error) &&
           qm__vm_sweep_scratch(vm, deadline, error);
}

/* --- the steps ----------------------------------------------------------- */

/* The owner's mark is as old as its last probe. */
static bool
check_key(qm_engine *e, GError **error)
{
    g_autofree char *theirs = NULL;
    const qm_node *owner = &e->record.owner;

    if (!qm__engine_need_key(e, error))
        return false;
    if (e->image_key == NULL || owner->id == 0 ||
        owner->id == qm__cluster_self(e->cluster)->id)
        return true;
    qm__engine_tell_key(e);
    return !qm__cluster_get_secret(e->params.image_secret, owner->name,
                                   qm__engine_call(e, e->t.end), &theirs,
                                   NULL) ||
           theirs == NULL || strcmp(theirs, QM_KEY_MARK_MISSING) == 0 ||
           qm__engine_check_mark(e, owner->name, theirs, error);
}

/* libvirt's label: "user:group", where "+" marks a number. */
static void
read_label(qm_trial *t, const char *label)
{
    g_auto(GStrv) names = g_strsplit(label, ":", 2);
    const struct passwd *user;
    const struct group *group;

    if (g_strv_length(names) != 2)
        return; /* libvirt rejects it */
    user = getpwnam(g_strstrip(names[0]));
    group = getgrnam(g_strstrip(names[1]));
    t->uid = user != NULL ? user->pw_uid
                          : (uid_t) g_ascii_strtoull(names[0], NULL, 10);
    t->gid = group != NULL ? group->gr_gid
                           : (gid_t) g_ascii_strtoull(names[1], NULL, 10);
}

static bool
make_scratch(qm_trial *t, const char *xml, GError **error)
{
    qm_engine *e = t->e;
    int64_t deadline = qm__engine_call(e, e->t.end);
    g_autofree char *overcommit = NULL;
    g_auto(GStrv) exclusive = NULL;
    qm_scratch_host host = {.dir = t->dir};

    if (strstr(xml, "network") == NULL) { /* libvirt may lack that driver */
        t->networks = g_new0(char *, 1);
        exclusive = g_new0(char *, 1);
    } else if (!qm__vm_networks(e->vm, deadline, &t->networks, &exclusive,
                                error)) {
        return false;
    }
    host.exclusive_networks = (const char *const *) exclusive;
    host.strict_overcommit =
        g_file_get_contents(OVERCOMMIT, &overcommit, NULL, NULL) &&
        overcommit[0] == '2';
    if (!qm__scratch_new(xml, &host, &t->scratch, error) ||
        !qm__vm_qemu_user(e->vm, deadline, &t->uid, &t->gid, error))
        return false;
    if (t->scratch->user != NULL)
        read_label(t, t->scratch->user);
    return true;
}

/* A start creates missing directories above the vault's copy. */
static bool
check_place(const char *path, GError **error)
{
    g_autofree char *dir = g_path_get_dirname(path);

    return qm__path_access(dir, F_OK) != 0 && strcmp(dir, path) != 0
               ? check_place(dir, error)
               : qm__trial_check_creatable(path, error);
}

/* Unpacks the vault's copy to @stand_in, which takes the image key. */
static bool
fetch_firmware(qm_trial *t, qm_fw_item item, const char *stand_in,
               GError **error)
{
    const qm_fw_fetch fetch = {.vault = t->e->vault,
                               .record = t->e->record,
                               .self = qm__cluster_self(t->e->cluster)->id,
                               .key = t->e->image_key,
                               .uid = t->uid,
                               .gid = t->gid};
    const char *path = item.path;
    g_autofree char *text = NULL;
    bool doubt;

    item.path = stand_in;
    if (!qm__fw_fetch(&fetch, &item, &doubt, &text, error))
        return false;
    if (access(stand_in, F_OK) == 0 || item.part == QM_PART_TPM
            ? check_place(path, error)
            : qm__trial_check_creatable(path, error))
        return true;
    return qm__fail_prefixed(error, "%s: ", item.name);
}

static bool
use_nvram(qm_trial *t, const qm_fw_item *item, GError **error)
{
    static const char blank[NVRAM_SIZE];
    g_autofree char *stand_in = g_build_filename(t->dir, "nvram", NULL);

    if (item->path == NULL && !t->scratch->has_nvram)
        return true;
    qm__scratch_set_nvram(t->scratch, stand_in);
    if (item->path == NULL) /* on a LUN */
        return g_file_set_contents(stand_in, blank, sizeof blank, error);
    if (!fetch_firmware(t, *item, stand_in, error))
        return false;
    if (qm__path_access(item->path, F_OK) != 0)
        return true; /* the vault's copy, or libvirt's template */
    return qm__trial_check_access(t, item->path, true, true, error) &&
           (access(stand_in, F_OK) == 0 ||
            qm__trial_copy(t, item->path, stand_in, true, error));
}

/* The scratch domain gets a new TPM. */
static bool
use_firmware(qm_trial *t, GError **error)
{
    g_autofree char *tpm = g_build_filename(t->dir, "tpm", NULL);
    qm_fw_item items[QM_FW_ITEMS];
    g_auto(qm_firmware) files = {0};

    if (!qm__firmware_parse(t->e->xml, &files, error))
        return false;
    qm__fw_items(&files, items);
    return use_nvram(t, &items[0], error) &&
           (files.tpm == NULL || fetch_firmware(t, items[1], tpm, error));
}

/* A failed read explains QEMU's error better than QEMU does. */
static bool
build(qm_trial *t, GError **error)
{
    char *xml = qm__scratch_text(t->scratch);
    g_autoptr(GError) why = NULL;
    bool ok = qm__vm_rehearse(t->e->vm, xml, t->e->t.work, &why);

    qm__secret_free(xml);
    for (guint i = 0; i < t->stand_ins->len; i++) {
        const GError *read = qm__stand_in_error(t->stand_ins->pdata[i]);

        if (read != NULL) {
            g_propagate_error(error, g_error_copy(read));
            return false;
        }
    }
    return ok || qm__propagate(error, &why);
}

static bool
run_steps(qm_trial *t, GError **error)
{
    qm_engine *e = t->e;
    g_autofree char *xml = NULL;

    if (!qm__engine_open(e, error))
        return false;
    qm__vault_set_deadline(e->vault, e->t.work);
    return qm_vault_read_record(e->vault, &e->record, error) &&
           qm__engine_need_xml(e, error) &&
           qm__vm_check_identity(e->vm, e->dom->name,
                                 qm__engine_call(e, e->t.end), error) &&
           check_key(e, error) && qm__sources_would_start(e, error) &&
           qm__trial_check_storage(t, error) &&
           qm__engine_boot_xml(e, &xml, error) && make_scratch(t, xml, error) &&
           qm__trial_check_host(t, xml, error) && use_firmware(t, error) &&
           qm__trial_serve_disks(t, error) && build(t, error);
}

/* --- the result ---------------------------------------------------------- */

/* Without what only the scratch domain has, and QEMU's command line. */
static char *
describe(const qm_trial *t, const GError *why)
{
    g_autoptr(GRegex) noise = g_regex_new(
        "domain [0-9a-f-]{36}: |^.*?(connecting to|closed the) monitor.*?: |"
        "(?m)^.*: warning: .*\\n|"
        "(?<=: -\\w{6}|: -\\w{8}) \\{.*\\}(?=: )",
        G_REGEX_RAW, 0, NULL);
    g_autofree char *brief = g_regex_replace_literal(
        noise, qm__engine_reason(why), -1, 0, "", 0, NULL);
    g_autoptr(GString) text =
        g_string_new(brief != NULL ? brief : why->message);
    GHashTableIter iter;
    gpointer stand_in, name;

    g_hash_table_iter_init(&iter, t->names);
    while (g_hash_table_iter_next(&iter, &stand_in, &name))
        (void) g_string_replace(text, stand_in, name, 0);
    return qm__reason_tidy(text->str, NULL, NULL);
}

static bool
is_inconclusive(const GError *why)
{
    return why->domain != QM_ERROR || why->code == QM_ERROR_TIMEOUT ||
           why->code == QM_ERROR_BUSY || why->code == QM_ERROR_CANCELLED ||
           why->code == QM_ERROR_INTERNAL || qm__is_lost(why);
}

/* @witness: a connection to libvirt that is as old as the rehearsal. */
static void
judge_error(const qm_trial *t, qm_vm *witness, const GError *why,
            qm_rehearsal *r)
{
    qm_engine *e = t->e;
    g_autofree char *text = describe(t, why);
    g_autoptr(GError) lost = NULL;

    if (!qm__vm_check_connection(witness, qm__deadline_in(e->t.call), &lost))
        r->reason = describe(t, lost);
    else if (e->cluster == NULL || is_inconclusive(why))
        r->reason = g_steal_pointer(&text);
    else if (qm__engine_started_here(e))
        r->reason = g_strdup("the VM is active on this node");
    else if (e->unmounted || (e->vm != NULL && qm__engine_moves_along(e)))
        r->reason =
            g_strconcat("Pacemaker brings its storage here only with the VM (",
                        text, ")", NULL);
    else
        *r = (qm_rehearsal){.state = QM_REHEARSAL_FAILED,
                            .time = r->time,
                            .reason = g_steal_pointer(&text)};
}

static void
judge_success(qm_trial *t, qm_rehearsal *r)
{
    GPtrArray *inspected = t->scratch->inspected;

    if (inspected->len > 0) {
        g_ptr_array_add(inspected, NULL);
        r->inspected = g_strjoinv(", ", (char **) inspected->pdata);
    }
    if (t->scratch->unchecked != NULL)
        r->reason = g_strdup_printf("%s cannot be rehearsed; the rest passed",
                                    t->scratch->unchecked);
    else if (t->doubt != NULL)
        r->reason = g_steal_pointer(&t->doubt);
    else
        r->state = QM_REHEARSAL_PASSED;
}

static bool
begin(const qm_trial *t, qm_vm **ret_witness, GError **error)
{
    const char *uri = t->e->params.hypervisor;
    int64_t deadline = qm__engine_call(t->e, t->e->t.end);

    if (!qm__runtime_prepare(NULL, error) ||
        !qm__rehearsal_sweep(uri, deadline, error) ||
        !open_scratch(uri, deadline, ret_witness, error))
        return false;
    if (g_mkdir(t->dir, 0700) == 0 && g_chmod(t->dir, 0711) == 0)
        return true;
    return qm__fail(error, QM_ERROR_IO, "cannot create %s: %m", t->dir);
}

qm_rehearsal *
qm__engine_rehearse(qm_engine *e)
{
    qm_rehearsal *r = g_new0(qm_rehearsal, 1);
    qm_trial t = {.e = e, .dir = stand_in_dir()};
    g_autoptr(qm_vm) witness = NULL;
    g_autoptr(GError) why = NULL;

    t.stand_ins =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__stand_in_free);
    t.names = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    r->time = g_get_real_time();
    e->rehearsal = true;
    if (!begin(&t, &witness, &why))
        r->reason = describe(&t, why);
    else if (!run_steps(&t, &why))
        judge_error(&t, witness, why, r);
    else
        judge_success(&t, r);
    g_ptr_array_unref(t.stand_ins);
    remove_stand_ins();
    g_hash_table_unref(t.names);
    qm__scratch_free(t.scratch);
    g_strfreev(t.networks);
    g_free(t.doubt);
    g_free(t.dir);
    return r;
}
