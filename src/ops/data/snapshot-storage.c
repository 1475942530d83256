/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig snapshot for a VM whose storage takes the snapshots.  One of them is
 * all those of the same name on its disks, whoever has taken them.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "snapshot.h"
#include "storage-snapshots.h"
#include "virt/vm-snapshots.h"

static char *
describe(const qm_image_snapshot *snapshot, const char *description)
{
    g_autofree char *head = g_markup_printf_escaped(
        "<name>%s</name><creationTime>%" PRIi64 "</creationTime>",
        snapshot->name, snapshot->time_s);
    g_autofree char *tail =
        description != NULL ? g_markup_printf_escaped(
                                  "<description>%s</description>", description)
                            : g_strdup("");

    return g_strconcat("<domainsnapshot>", head, tail, "</domainsnapshot>",
                       NULL);
}

bool
qm__storage_snapshot_list(qm_session *s, qm_snapshot_result *ret,
                          GError **error)
{
    g_auto(GStrv) names = g_new0(char *, 1), list = g_new0(char *, 1);
    g_autoptr(GPtrArray) parsed = NULL;

    QM_EACH_IN (const qm_disk, disk, s->disks) {
        qm_disk_host host = qm__session_host(s, QM_STORAGE_CALL);
        g_auto(GStrv) texts = NULL;
        g_autoptr(GArray) all = NULL;
        bool asked = false;

        if (!qm__storage_snapshots(s, disk, &all, error))
            return false;
        QM_EACH_ITEM (const qm_image_snapshot, one, all) {
            if (qm__strv_has(names, one->name) ||
                g_str_has_prefix(one->name, QM_BACKUP_SNAPSHOT))
                continue;
            if (!asked &&
                !qm__images_of(disk)->descriptions(disk, &host, &texts, error))
                return false;
            asked = true;
            qm__strv_append(&names, one->name);
            qm__strv_take(&list,
                          describe(one, qm__strv_value(texts, one->name)));
        }
    }
    parsed = qm__snapshots_parse(list);
    g_free(ret->snapshots);
    ret->snapshots = qm__snapshots_pack(parsed);
    ret->on_storage = true;
    return true;
}

/* Adds the disks that have the snapshot to @holders. */
static bool
find_holders(qm_session *s, const char *name, GPtrArray *holders,
             GError **error)
{
    QM_EACH_IN (qm_disk, disk, s->disks) {
        uint64_t size;

        if (!qm__storage_snapshot_size(s, disk, name, &size, error))
            return false;
        if (size > 0)
            g_ptr_array_add(holders, qm__disk_ref(disk));
    }
    return true;
}

static bool
set_description(qm_session *s, const char *name, const char *text,
                GError **error)
{
    qm_disk_host host = qm__session_host(s, QM_STORAGE_CALL);
    const qm_disk *first = s->disks->pdata[0];

    return qm__images_of(first)->set_description(first, &host, name, text,
                                                 error);
}

static bool
create(qm_session *s, const qm_snapshot_request *request,
       const GPtrArray *holders, qm_snapshot_result *ret, GError **error)
{
    if (holders->len > 0)
        return qm__refuse(error, "%s has a snapshot %s already", s->name,
                          ret->name);
    if (g_str_has_prefix(ret->name, "quickmig-"))
        return qm__refuse(error,
                          "names that begin with quickmig- are reserved");
    return qm__session_need_sound_disks(s, error) &&
           qm__session_begin(s, error) &&
           qm__storage_snapshot_take(s, ret->name, &ret->quiesced, error) &&
           (request->description == NULL ||
            set_description(s, ret->name, request->description, error));
}

/* A revert of all disks also undoes an interrupted restore. */
static bool
revert(qm_session *s, const qm_snapshot_request *request,
       const GPtrArray *holders, qm_snapshot_result *ret, GError **error)
{
    g_autofree char *genid = g_uuid_string_random();
    g_auto(GStrv) journal = NULL;

    QM_EACH_IN (const qm_disk, disk, s->disks) {
        if (qm__disks_find(holders, disk->target) != NULL)
            qm__journal_add(&journal, QM_STEP_ROLL_BACK, disk->target,
                            ret->name, NULL);
        else if (!request->force)
            return qm__refuse(error,
                              "disk %s is not in snapshot %s: --force reverts "
                              "only the other disks",
                              disk->target, ret->name);
        else if (!qm__journal_can_run(qm__session_note(s)->data.journal, error))
            return false;
    }
    qm__journal_add(&journal, QM_STEP_GENID, genid, NULL, NULL);
    ret->booted = s->running;
    if (request->dry_run)
        return true;
    if (!qm__session_begin(s, error))
        return false;
    qm__session_leave(s);
    return qm__storage_snapshots_sweep(s, QM_BACKUP_SNAPSHOT, NULL, true, NULL,
                                       error) &&
           qm__session_power_off(s, error) &&
           qm__session_commit(s, g_steal_pointer(&journal), error);
}

static bool
discard(qm_session *s, const qm_snapshot_request *request,
        const GPtrArray *holders, qm_snapshot_result *ret, GError **error)
{
    qm__session_leave(s);
    QM_EACH_IN (const qm_disk, disk, holders)
        if (!qm__storage_change(s, disk, QM_IMAGE_DELETE_SNAPSHOT, ret->name,
                                error))
            return false;
    (void) set_description(s, ret->name, NULL, NULL); /* it may have none */
    return true;
}

bool
qm__storage_snapshot_change(qm_session *s, const qm_snapshot_request *request,
                            qm_snapshot_result *ret, GError **error)
{
    static const struct {
        typeof(create) *run;
        const char *before, *after; /* its name, in the history */
    } actions[] = {
        [QM_SNAPSHOT_CREATE] = {create, "snapshot ", " created"},
        [QM_SNAPSHOT_REVERT] = {revert, "reverted to snapshot ", ""},
        [QM_SNAPSHOT_DELETE] = {discard, "snapshot ", " deleted"},
    };
    g_autofree char *history =
        g_strconcat(actions[request->action].before, ret->name,
                    actions[request->action].after, NULL);
    g_autoptr(GPtrArray) holders = qm__disks_new();

    g_assert(request->action != QM_SNAPSHOT_LIST);
    if (!qm__session_need_defined_disks(s, error))
        return false;
    qm__session_leave(s);
    if (!g_str_has_prefix(ret->name, QM_BACKUP_SNAPSHOT) &&
        !find_holders(s, ret->name, holders, error))
        return false;
    if (holders->len == 0 && request->action != QM_SNAPSHOT_CREATE)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "%s has no snapshot %s",
                        s->name, ret->name);
    return qm__session_enter(s, error) &&
           actions[request->action].run(s, request, holders, ret, error) &&
           (request->dry_run ||
            (qm__session_enter(s, error) &&
             qm__session_end(s, history, error) &&
             (!ret->booted || qm__session_start(s, error)))) &&
           qm__storage_snapshot_list(s, ret, error);
}
