/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * All images are extracted beside their places while the guest still runs. Only
 * then is it powered off, and one journal swaps them in.  Disks that are not
 * files are overwritten just before that.
 */
#include "config.h"
#include "restore.h"
#include <string.h>
#include "base/share-files.h"
#include "base/units.h"
#include "domain/domxml.h"
#include "backup-check.h"
#include "ops/data/tools.h"
#include "vault/vm-disks.h"
#include "base/strv.h"
#include "overwrite.h"
#include "ops/data/storage-snapshots.h"
#include "backup-settings.h"

#define KEPT_MAX 4096 /* bytes of paths in the vault */
#define ALTERNATIVE                                                            \
    "restore it as a new VM with --as, or run quickmig shutdown and quickmig " \
    "release, and write to it with qemu-img convert -n"

typedef struct {
    qm_session session;
    const qm_restore_request *request;
    qm_restore_result *result;
    qm_backup_point *point;
    qm_backup_contents backup;
    GStrv journal;
    GStrv staged; /* files that are not the journal's yet */
    GStrv kept;
    qm_overwrite overwrite;
} restore;

static bool
open_backup(restore *r, const char *vm, GError **error)
{
    if (!qm__point_choose(&r->session, r->request->dir, vm, r->request->point,
                          &r->point, error))
        return false;
    r->result->point = g_strdup(r->point->id);
    r->result->time_us = r->point->label.time_us;
    return qm__backup_open(r->point, &r->backup, error);
}

/* --- as a new VM --------------------------------------------------------- */

/* A vault that cannot be read may be the original's. */
static bool
original_is_gone(const qm_op_context *ctx, const qm_domxml *original)
{
    g_autoptr(GPtrArray) all = NULL;

    if (!qm__vm_refs_all(ctx, &all, NULL))
        return false;
    QM_EACH_IN (const qm_vm_ref, other, all) {
        g_autoptr(qm_vault) vault = NULL;

        if (!qm__vm_ref_open(ctx, other, 0, &vault, NULL) ||
            memcmp(qm_vault_get_info(vault)->uuid, original->uuid,
                   QM_UUID_LEN) == 0)
            return false;
    }
    return true;
}

void
qm__record_recovery(const qm_op_context *ctx, const char *vm, const char *dir,
                    const qm_backup_point *point)
{
    g_autofree char *history =
        g_strconcat("restored from backup ", point->id, NULL);
    g_autoptr(GError) why = NULL;
    g_auto(qm_session) s = {0};

    if (qm__session_open(&s, ctx, "restore", vm, &why)) {
        qm_data_note *data = &qm__session_note(&s)->data;

        g_free(data->backup_dir);
        data->backup_dir = g_strdup(dir);
        data->backup_us = point->label.time_us;
        data->recovered = true;
        if (qm__session_end(&s, history, &why))
            return;
    }
    qm__op_warn(ctx, "%s will not be reported as overdue for a backup: %s", vm,
                why->message);
}

static bool
restore_as_new(restore *r, GError **error)
{
    qm_session *s = &r->session;
    g_auto(qm_new_vm) vm = {.request = &r->request->as};
    g_autoptr(qm_domxml) original = NULL;
    g_autofree char *secret = NULL;

    s->entry = qm__op_register("restore", r->request->as.name);
    if (!open_backup(r, r->request->vm, error))
        return false;
    if (!qm__domxml_parse(r->backup.definition, &original, error))
        return false;
    vm.image_secret = secret = qm__settings_secret(r->point);
    vm.keep_identity = strcmp(original->name, r->request->as.name) == 0 &&
                       original_is_gone(s->ctx, original);
    if (!qm__new_vm_plan(s, &vm, r->backup.definition, r->backup.disks,
                         qm__backup_bytes(&r->backup), error))
        return false;
    qm__op_begin_changes(s->ctx);
    r->result->disks = g_strdupv(vm.paths);
    if (!qm__backup_write(s, r->point, &vm, r->request->scratch, error) ||
        !qm__new_vm_create(s, &vm, &r->backup.firmware, &r->result->info,
                           error))
        return false;
    if (vm.keep_identity)
        qm__record_recovery(s->ctx, original->name, r->request->dir, r->point);
    return true;
}

/* --- in place: checks ----------------------------------------------------- */

static bool
check_disks(restore *r, const GPtrArray *these, const GPtrArray *those,
            const char *owner, GError **error)
{
    QM_EACH_IN (const qm_disk, d, these) {
        if (qm__disks_find(those, d->target) != NULL)
            continue;
        if (!r->request->force)
            return qm__refuse(error,
                              "only the %s has disk %s: --force restores the "
                              "other disks, and --as makes a new VM",
                              owner, d->target);
        qm__op_warn(r->session.ctx,
                    "disk %s is not restored: only the %s has it", d->target,
                    owner);
    }
    return true;
}

/* @spoiled: the disks that an interrupted restore has left; may be NULL. */
static bool
check_storage(restore *r, GStrv spoiled, GError **error)
{
    const qm_session *s = &r->session;

    QM_EACH_STRING (name, spoiled)
        if (qm__disks_find(s->disks, name) != NULL &&
            qm__disks_find(r->backup.disks, name) == NULL)
            return qm__refuse(
                error,
                "disk %s is only partly restored, and this backup lacks it",
                name);
    QM_EACH_IN (const qm_disk, l, s->layers)
        if (!qm__layer_is_file(l) &&
            qm__layer_at_depth(s->layers, l->target, 1) != NULL)
            return qm__refuse(
                error,
                "disk %s of %s has a backing chain that is not all files: "
                "merge it with virsh blockcommit, or use --as",
                l->target, s->name);
    return !qm__session_need_files(s, "", NULL) ||
           qm__need_space(((qm_disk *) s->disks->pdata[0])->path,
                          qm__backup_bytes(&r->backup), error);
}

static bool
confirm_overwrite(restore *r, GError **error)
{
    QM_EACH_IN (const qm_disk, d, r->session.disks)
        if (!qm__layer_is_file(d) && qm__images_of(d) == NULL)
            return qm__op_confirm(r->session.ctx,
                                  "The current data on its LUNs or devices is "
                                  "not kept.  Overwrite it?") ==
                       QM_ANSWER_YES ||
                   qm__refuse(error,
                              "%s was not restored: disk %s would be "
                              "overwritten for good; confirm that with --yes",
                              r->session.name, d->target);
    return true;
}

static bool
confirm(restore *r, GError **error)
{
    qm_session *s = &r->session;
    g_autofree char *time = qm__local_time(r->point->label.time_us);
    g_autofree char *question = g_strdup_printf(
        "%s is running.  Power it off, and boot it from the backup of %s?",
        s->name, time);
    qm_answer answer =
        s->running ? qm__op_confirm(s->ctx, question) : QM_ANSWER_YES;

    if (s->local.record.state == QM_STATE_SAVED)
        return qm__op_may_discard(s->ctx, error,
                                  "Discard the saved memory of %s?", s->name);
    return answer == QM_ANSWER_YES ||
           qm__refuse(error, "%s was not restored%s", s->name,
                      answer == QM_ANSWER_NOBODY
                          ? ": it is running; confirm its restart with --yes"
                          : "");
}

static bool
check(restore *r, GError **error)
{
    qm_session *s = &r->session;
    const qm_source_note *note = qm__session_note(s);
    g_autofree char *kept = note->data.kept != NULL
                                ? g_strjoinv(";", note->data.kept)
                                : g_strdup("");
    g_auto(GStrv) spoiled = qm__journal_overwrites(note->data.journal);
    g_autoptr(qm_domxml) original = NULL;

    if (strlen(kept) > KEPT_MAX)
        return qm__refuse(error,
                          "earlier restores have kept too many files: first "
                          "run quickmig restore %s --delete-old",
                          s->name);
    if (!qm__session_need_defined_disks(s, error))
        return false;
    qm__session_leave(s);
    if (!qm__session_need_plain_disks(s, ALTERNATIVE, error) ||
        !open_backup(r, s->name, error) ||
        !qm__domxml_parse(r->backup.xml, &original, error))
        return false;
    if (memcmp(original->uuid, s->local.info.uuid, QM_UUID_LEN) != 0 &&
        !r->request->force)
        return qm__refuse(error,
                          "backup %s is of another VM (%s, with another UUID); "
                          "--force restores it anyway",
                          r->point->id, original->name);
    return check_disks(r, s->disks, r->backup.disks, "VM", error) &&
           check_disks(r, r->backup.disks, s->disks, "backup", error) &&
           check_storage(r, spoiled, error) && confirm_overwrite(r, error) &&
           confirm(r, error);
}

/* --- in place: the new files ------------------------------------------------
 */

/* The images under its snapshots are the VM's own; others may be templates. */
static void
keep_bases(restore *r, const char *target)
{
    const qm_session *s = &r->session;

    QM_EACH_IN (const qm_vm_snapshot, snapshot, s->snapshots) {
        const qm_disk *frozen = qm__disks_find(snapshot->disks, target);

        if (qm__disks_find(snapshot->overlays, target) != NULL &&
            frozen->path != NULL)
            qm__strv_append(&r->kept, frozen->path);
    }
}

static bool
stage_disk(restore *r, const qm_disk *disk, const qm_disk *saved,
           GError **error)
{
    g_autofree char *dir = g_path_get_dirname(disk->path),
                    *name = g_path_get_basename(disk->path);
    g_autofree char *staged = g_strconcat(disk->path, QM_PARTIAL, NULL);
    g_autofree char *kept = qm__unused_path(dir, name, "replaced");

    qm__strv_append(&r->staged, staged);
    qm__strv_append(&r->result->disks, disk->path);
    if (qm__file_may_exist(disk->path))
        qm__strv_append(&r->kept, kept);
    keep_bases(r, disk->target);
    qm__journal_add(&r->journal, QM_STEP_REPLACE, staged, disk->path, kept);
    qm__journal_add(&r->journal, QM_STEP_SOURCE, disk->target, disk->path,
                    disk->format);
    qm__op_progress(r->session.ctx, "%s: extracting disk %s", r->session.name,
                    disk->target);
    return qm__backup_extract(&r->session, r->point, saved, staged,
                              disk->format, error) &&
           qm__image_finish(&r->session, staged, disk->path, error);
}

/* Beside the disks, because any node may have to complete the journal.  Without
 * a file among them, the backup's own files have to do. */
static bool
stage_firmware(restore *r, GError **error)
{
    const char *beside = r->staged != NULL ? r->staged[0] : NULL;

    for (int i = 0; i < QM_FW_ITEMS; i++) {
        g_autofree char *path =
            beside != NULL
                ? g_strconcat(beside, ".", qm__firmware_names[i], NULL)
                : g_strdup(r->backup.firmware_files[i]);
        GBytes *data = r->backup.firmware.items[i];

        if (data == NULL)
            continue;
        qm__journal_add(&r->journal, QM_STEP_FIRMWARE, qm__firmware_names[i],
                        path, beside != NULL ? NULL : "required");
        if (beside == NULL)
            continue;
        qm__strv_append(&r->staged, path);
        qm__journal_add(&r->journal, QM_STEP_REMOVE, path, NULL, NULL);
        if (!qm__file_write(path, g_bytes_get_data(data, NULL),
                            g_bytes_get_size(data), error))
            return false;
    }
    return true;
}

static bool
stage(restore *r, GError **error)
{
    qm_session *s = &r->session;

    qm__session_leave(s);
    for (guint i = 0; i < s->disks->len; i++) {
        const qm_disk *d = s->disks->pdata[i],
                      *saved = qm__disks_find(r->backup.disks, d->target);

        if (saved != NULL &&
            !(qm__layer_is_file(d) ? stage_disk(r, d, saved, error)
                                   : qm__overwrite_add(s, &r->overwrite,
                                                       r->point, saved, error)))
            return false;
    }
    QM_EACH_IN (const qm_disk, d, r->overwrite.disks)
        qm__strv_append(&r->result->disks, d->source);
    return r->result->disks != NULL
               ? stage_firmware(r, error)
               : qm__refuse(error, "the backup has none of the disks of %s",
                            s->name);
}

/* The old images may be damaged, so their chains are not compared. */
static bool
has_same_disks(const qm_session *s, const GPtrArray *disks, GError **error)
{
    QM_EACH_IN (const qm_disk, d, disks)
        if (d->path != NULL &&
            qm__layer_with_path(s->disks, d->target, d->path) == NULL)
            return qm__refuse(
                error, "%s was not restored: disk %s has changed meanwhile",
                s->name, d->target);
    return true;
}

static bool
swap(restore *r, GError **error)
{
    qm_session *s = &r->session;
    g_autoptr(GPtrArray) disks = g_ptr_array_ref(s->disks);
    g_autofree char *genid = g_uuid_string_random();

    if (!qm__session_poll(s, error) || !qm__session_enter(s, error) ||
        !has_same_disks(s, disks, error) ||
        !(r->overwrite.disks != NULL
              ? qm__overwrite_run(s, &r->overwrite, error)
              : qm__session_power_off(s, error)) ||
        !has_same_disks(s, disks, error))
        return false;
    if (s->snapshots->len > 0)
        qm__op_progress(s->ctx,
                        "%s: its snapshots are now only in the replaced files",
                        s->name);
    g_ptr_array_set_size(s->snapshots, 0);
    qm__strv_extend(&qm__session_note(s)->data.kept,
                    (const char *const *) r->kept);
    qm__journal_add(&r->journal, QM_STEP_GENID, genid, NULL, NULL);
    g_clear_pointer(&r->staged, g_strfreev);
    return qm__session_commit(s, g_steal_pointer(&r->journal), error);
}

/* An administrator may have gone back to one of them. */
static bool
delete_old(restore *r, GError **error)
{
    qm_session *s = &r->session;
    qm_data_note *data = &qm__session_note(s)->data;

    for (char **path = data->kept;
         path != NULL && *path != NULL && s->disks->len > 0; path++) {
        const qm_disk file = {
            .target = ((qm_disk *) s->disks->pdata[0])->target, .path = *path};
        bool used = strstr(s->xml, *path) != NULL ||
                    strstr(s->definition, *path) != NULL;

        QM_EACH_IN (qm_disk, disk, s->layers)
            used |= g_strcmp0(disk->path, *path) == 0;
        if (used || !qm__session_need_own(s, &file, NULL))
            qm__op_warn(s->ctx, "%s is in use, and stays", *path);
        else if (qm__file_remove(*path, error))
            qm__strv_append(&r->result->deleted, *path);
        else
            return false;
    }
    g_clear_pointer(&data->kept, g_strfreev);
    return true;
}

static bool
restore_in_place(restore *r, GError **error)
{
    qm_session *s = &r->session;
    g_autofree char *history = NULL;

    if (!qm__session_open(s, s->ctx, "restore", r->request->vm, error))
        return false;
    r->result->info = s->local.info;
    r->result->started = s->running && r->request->dir != NULL;
    if (r->request->dir != NULL) {
        if (!check(r, error) || !qm__session_enter(s, error) ||
            !qm__session_begin(s, error) || !stage(r, error) || !swap(r, error))
            return false;
        history = g_strconcat("restored from backup ", r->point->id, NULL);
    }
    if (r->request->delete_old &&
        (!qm__journal_can_run(qm__session_note(s)->data.journal, error) ||
         !delete_old(r, error)))
        return false;
    r->result->kept = g_strdupv(qm__session_note(s)->data.kept);
    return qm__session_end(s, history, error) &&
           (!r->result->started || qm__session_start(s, error)) &&
           qm__storage_snapshots_sweep(
               s, QM_REPLACED_SNAPSHOT, NULL, r->request->delete_old,
               r->request->delete_old ? &r->result->deleted : &r->result->kept,
               error);
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_restore_request *request = in;
    restore r = {.session.ctx = ctx,
                 .request = request,
                 .result = out,
                 .overwrite.work.parent = request->scratch};
    bool ok = r.request->as.name != NULL && r.request->dir != NULL
                  ? restore_as_new(&r, error)
                  : restore_in_place(&r, error);

    QM_EACH_STRING (path, r.staged)
        (void) qm__file_remove(path, NULL); /* else the next restore does */
    qm__overwrite_clear(&r.overwrite);
    qm__session_close(&r.session);
    qm__backup_contents_clear(&r.backup);
    g_clear_pointer(&r.point, qm__point_free);
    g_strfreev(r.journal);
    g_strfreev(r.staged);
    g_strfreev(r.kept);
    return ok;
}

const qm_remote_op qm__remote_restore = {
    .name = "restore",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_restore_request, vm),
                         QM_FIELD(TEXT, qm_restore_request, dir),
                         QM_FIELD(TEXT, qm_restore_request, point),
                         QM_FIELD(TEXT, qm_restore_request, scratch),
                         QM_FIELDS_NEW_VM(qm_restore_request),
                         QM_FIELD(PLAIN, qm_restore_request, force),
                         QM_FIELD(PLAIN, qm_restore_request, delete_old)),
    .result = QM_FIELDS(QM_FIELDS_INFO(qm_restore_result),
                        QM_FIELD(TEXT, qm_restore_result, point),
                        QM_FIELD(PLAIN, qm_restore_result, time_us),
                        QM_FIELD(LIST, qm_restore_result, disks),
                        QM_FIELD(LIST, qm_restore_result, kept),
                        QM_FIELD(LIST, qm_restore_result, deleted),
                        QM_FIELD(PLAIN, qm_restore_result, started)),
    .request_size = sizeof(qm_restore_request),
    .result_size = sizeof(qm_restore_result),
};
