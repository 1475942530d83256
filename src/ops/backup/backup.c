/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Every chain of virtnbdbackup has the same checkpoint names, so an increment
 * is made only if the VM has the very checkpoints that the chain ends with.  In
 * any doubt a new chain begins.  New files are read back, and so is the chain
 * when it is due.  Nothing is deleted unless all that the newest backup needs
 * has just been read.
 */
#include "config.h"
#include <uuid/uuid.h>
#include "backup.h"
#include <inttypes.h>
#include <string.h>
#include "backup-chain.h"
#include "backup-check.h"
#include "backup-destination.h"
#include "backup-tool.h"
#include "base/share-files.h"
#include "base/share.h"
#include "base/strv.h"
#include "base/xml-query.h"
#include "domain/objects.h"
#include "engine/data/data-job.h"
#include "ops/data/tools.h"
#include "virt/vm-block.h"
#include "backup-images.h"
#include "backup-settings.h"

#define INCREMENTS_MAX 30
#define ERROR_MAX      300 /* characters in the vault */
#define ALTERNATIVE    "use the backups of its storage"

typedef struct {
    qm_session session;
    const qm_backup_request *request;
    qm_backup_result *result;
    qm_data_note note; /* the vault's, at the start */
    qm_destination destination;
    char *dir; /* the VM's */
    char uuid[UUID_STR_LEN];
    int64_t began_us;
    char *lineage, *stamp; /* the VM's, as in a label */
    bool images;           /* some disk is not a file */
    bool copy;             /* no increment can follow */
    GPtrArray *points;     /* qm_backup_point; the last one is this backup */
    bool writing;          /* to the destination */
    bool started;          /* its tool */
} backup;

/* NULL: there are not so many. */
static qm_backup_point *
from_end(const backup *b, guint n)
{
    return n < b->points->len ? b->points->pdata[b->points->len - 1 - n] : NULL;
}

/* --- which kind ---------------------------------------------------------- */

/* Its disks with their sizes, and its checkpoints with their times. */
static bool
read_lineage(backup *b, char **ret, GError **error)
{
    qm_session *s = &b->session;
    g_autoptr(GString) text = g_string_new(b->uuid);
    g_auto(GStrv) checkpoints = NULL;

    if (!qm__vm_checkpoints(s->vm, qm__op_deadline(s->ctx), &checkpoints,
                            error))
        return false;
    QM_EACH_IN (const qm_disk, d, s->disks) {
        uint64_t size;

        if (!qm__vm_disk_size(s->vm, d->target, qm__op_deadline(s->ctx), &size,
                              NULL, error))
            return false;
        g_string_append_printf(text, " %s:%" PRIu64, d->target, size);
    }
    QM_EACH_STRING (c, checkpoints) {
        g_autofree char *name = qm__object_name(c);

        b->copy |= name == NULL || !g_str_has_prefix(name, QM_CHECKPOINT);
        g_string_append_printf(text, " %" PRIu64,
                               qm__xml_query_number(c, "/*/creationTime"));
    }
    *ret = g_string_free(g_steal_pointer(&text), FALSE);
    return true;
}

static bool
read_stamp(backup *b, GError **error)
{
    qm_session *s = &b->session;
    g_auto(qm_firmware_state) firmware = {0};
    g_autoptr(GString) text = g_string_new(s->definition);
    g_autofree char *images = NULL;

    if (!qm__layers_stamp(s->layers, &images, error) ||
        !qm__firmware_state_read(s->xml, &firmware, error))
        return false;
    g_string_append_printf(text, "%s%" PRIu64 " %d", images,
                           s->local.record.generation, b->request->no_compress);
    for (int i = 0; i < QM_FW_ITEMS; i++)
        if (firmware.items[i] != NULL)
            g_string_append_len(text, g_bytes_get_data(firmware.items[i], NULL),
                                (gssize) g_bytes_get_size(firmware.items[i]));
    b->stamp = g_compute_checksum_for_string(G_CHECKSUM_SHA256, text->str,
                                             (gssize) text->len);
    return true;
}

static bool
inspect_vm(backup *b, GError **error)
{
    qm_session *s = &b->session;

    if (b->images)
        return true;
    b->copy = !s->running;
    QM_EACH_IN (qm_disk, disk, s->disks)
        b->copy |= strcmp(disk->format, "qcow2") != 0;
    return s->running ? b->copy || read_lineage(b, &b->lineage, error)
                      : read_stamp(b, error);
}

/* A failed increment may have left one more checkpoint. */
static bool
can_extend(backup *b, const qm_backup_point *last)
{
    if (last->number >= INCREMENTS_MAX ||
        g_strcmp0(last->label.uuid, b->uuid) != 0)
        return false;
    if (b->images)
        return qm__images_can_extend(&b->session, last);
    return !b->copy && last->label.lineage != NULL &&
           g_str_has_prefix(b->lineage, last->label.lineage) &&
           g_regex_match_simple("^( \\d+)?$",
                                b->lineage + strlen(last->label.lineage), 0, 0);
}

static void
add_point(backup *b, const char *chain, unsigned number)
{
    qm_backup_point *p = qm__point_new(chain, number,
                                       b->images ? QM_POINT_IMAGE
                                       : b->copy ? QM_POINT_COPY
                                                 : QM_POINT_STREAM);

    p->label = (qm_backup_label){.time_us = b->began_us,
                                 .verified_us = b->began_us,
                                 .uuid = g_strdup(b->uuid),
                                 .definition = g_strdup(b->session.definition),
                                 .stamp = g_strdup(b->stamp)};
    if (number > 0)
        p->label.data = g_strdupv(from_end(b, 0)->label.data);
    g_ptr_array_add(b->points, p);
    b->result->incremental = number > 0;
    b->result->unchanged = false;
}

/* Replaces what was planned before. */
static bool
plan_full(backup *b, GError **error)
{
    g_autofree char *chain = NULL;

    if (!qm__chain_name(b->dir, &chain, error))
        return false;
    if (b->result->incremental)
        g_ptr_array_remove_index(b->points, b->points->len - 1);
    add_point(b, chain, 0);
    return true;
}

static bool
check_chain(backup *b, qm_checker *reader, const char *chain, GError **error)
{
    QM_EACH_IN (qm_backup_point, p, b->points)
        if (strcmp(p->dir, chain) == 0 && !qm__point_check(reader, p, error))
            return false;
    return true;
}

static bool
plan(backup *b, GError **error)
{
    g_auto(qm_checker) reader = {.session = &b->session, .thorough = true};
    qm_backup_point *last = from_end(b, 0);
    g_autoptr(GPtrArray) expired = NULL;

    if (b->request->full || last == NULL || last->damage != NULL ||
        last->label.data == NULL)
        return plan_full(b, error);
    if (b->stamp != NULL && g_strcmp0(last->label.stamp, b->stamp) == 0)
        b->result->unchanged = true;
    else if (can_extend(b, last))
        add_point(b, last->dir, last->number + 1);
    else
        return plan_full(b, error);
    expired = qm__retention_expired(b->points, b->uuid, &b->request->keep);
    if (b->request->dry_run ||
        !(b->request->verify || b->result->unchanged || expired->len > 0 ||
          qm__backup_label_is_due(&last->label, b->began_us))) {
        from_end(b, 0)->label.verified_us = last->label.verified_us;
        return true;
    }
    return qm__point_check(&reader, last, error) &&
           (last->damage == NULL ||
            (plan_full(b, error) && check_chain(b, &reader, last->dir, error)));
}

/* --- writing it ---------------------------------------------------------- */

/* virtnbdbackup only warns of a disk that it skips. */
static bool
list_data(backup *b, qm_backup_point *p, GError **error)
{
    qm_session *s = &b->session;
    g_autofree char *config = qm__point_file(p, "vmconfig.", ".xml");

    b->result->bytes = 0;
    QM_EACH_IN (const qm_disk, disk, s->disks) {
        g_autofree char *path = qm__point_data(p, disk, p->number);
        struct stat st;

        if (!qm__image_finish(s, path, NULL, error) ||
            (!b->images && !qm__stream_check(path, disk, error)) ||
            !qm__list_file(s, path, &p->label.data, error) ||
            !qm__file_stat(path, &st, error))
            return false;
        b->result->bytes += (uint64_t) st.st_blocks * 512;
    }
    return qm__image_finish(s, config, NULL, error) &&
           qm__list_file(s, config, &p->label.other, error);
}

static bool
write_firmware(qm_session *s, qm_backup_point *p, GError **error)
{
    g_auto(qm_firmware_state) state = {0};

    if (!qm__firmware_state_read(s->xml, &state, error))
        return false;
    for (int i = 0; i < QM_FW_ITEMS; i++) {
        g_autofree char *path = qm__point_firmware(p, i);
        GBytes *data = state.items[i];

        if (data != NULL && (!qm__file_write(path, g_bytes_get_data(data, NULL),
                                             g_bytes_get_size(data), error) ||
                             !qm__list_file(s, path, &p->label.other, error)))
            return false;
    }
    return true;
}

/* @prefix: of their names. */
static bool
drop_checkpoints(qm_session *s, const char *prefix, GError **error)
{
    bool ok = qm__session_enter(s, error) &&
              qm__session_drop_checkpoints(s, prefix, error);

    qm__session_leave(s);
    return ok;
}

static bool
write_point(backup *b, qm_backup_point *p, GError **error)
{
    g_autofree char *label = qm__point_label(p);
    bool compress = !b->request->no_compress, *quiesced = &b->result->quiesced;
    g_autofree char *text = NULL;
    qm_session *s = &b->session;

    b->started = true;
    qm__op_progress(s->ctx, "%s: %s backup on %s", s->name,
                    p->number > 0 ? "incremental" : "full", s->local.self.name);
    if (!(b->images ? qm__images_write(s, p, from_end(b, 1), compress, quiesced,
                                       error)
                    : qm__backup_tool_run(s, p, compress, quiesced, error)) ||
        !write_firmware(s, p, error) || !list_data(b, p, error) ||
        !qm__session_enter(s, error))
        return false;
    qm__session_leave(s);
    if (p->kind == QM_POINT_STREAM &&
        !read_lineage(b, &p->label.lineage, error))
        return false;
    text = qm__backup_label_format(&p->label);
    return qm__destination_confirm(&b->destination, error) &&
           qm__file_write(label, text, strlen(text), error);
}

static bool
write_full(backup *b, GError **error)
{
    qm_backup_point *p = from_end(b, 0);
    char *chain = p->dir;
    bool ok;

    p->dir = g_strconcat(chain, QM_PARTIAL, NULL);
    ok = qm__dir_make(p->dir, error) &&
         (p->kind != QM_POINT_STREAM ||
          drop_checkpoints(&b->session, QM_CHECKPOINT, error)) &&
         write_point(b, p, error) && qm__file_rename(p->dir, chain, error);
    g_free(p->dir);
    p->dir = chain;
    return ok;
}

static bool
write_increment(backup *b, GError **error)
{
    qm_backup_point *p = from_end(b, 0);
    g_autofree char *stale = g_strdup_printf(QM_CHECKPOINT "%u", p->number);
    g_autoptr(GError) why = NULL;

    if (!qm__increment_begin(p, error))
        return false;
    if ((b->images || strcmp(b->lineage, from_end(b, 1)->label.lineage) == 0 ||
         drop_checkpoints(&b->session, stale, &why)) &&
        write_point(b, p, &why))
        return true;
    if (why->code != QM_ERROR_IO)
        return qm__propagate(error, &why);
    if (!qm__session_poll(&b->session, error) ||
        !qm__destination_confirm(&b->destination, error))
        return false;
    qm__op_progress(b->session.ctx, "%s: starting a new chain: %s",
                    b->session.name, why->message);
    qm__increment_end(p);
    return plan_full(b, error) && write_full(b, error);
}

/* The newest first, so that an interruption leaves whole chains. */
static bool
prune(const backup *b, GError **error)
{
    g_autoptr(GPtrArray) expired =
        qm__retention_expired(b->points, b->uuid, &b->request->keep);

    for (guint i = expired->len; i-- > 0;) {
        const qm_backup_point *p = expired->pdata[i];

        if (!b->request->dry_run) {
            qm__op_progress(b->session.ctx, "deleting %s/%u", p->dir,
                            p->number);
            if (!qm__point_delete(p, error))
                return false;
        }
        qm__strv_append(&b->result->deleted, p->id);
    }
    return true;
}

/* --- the operation ------------------------------------------------------- */

static bool
open_destination(backup *b, GError **error)
{
    qm_session *s = &b->session;

    b->destination.dir = b->request->dir;
    if (!qm__destination_check(s, &b->note, b->request->new_destination,
                               &b->destination, error))
        return false;
    b->dir = g_build_filename(b->request->dir, s->name, NULL);
    if (!b->request->dry_run) {
        if (!qm__destination_create(&b->destination, error) ||
            !qm__dir_make(b->dir, error))
            return false;
        qm__chains_clean(b->dir);
    } else if (!qm__file_may_exist(b->dir)) {
        b->points = g_ptr_array_new_with_free_func(qm__point_free);
        return true;
    }
    if (!qm__points_find(b->dir, NULL, &b->points, error))
        return false;
    for (guint i = b->points->len; i-- > 0;) /* those outside of any chain */
        if (strcmp(((qm_backup_point *) b->points->pdata[i])->dir, b->dir) == 0)
            g_ptr_array_remove_index(b->points, i);
    return qm__points_check(s, b->points, false, error);
}

static bool
record_success(backup *b, GError **error)
{
    qm_session *s = &b->session;
    const qm_backup_point *previous = from_end(b, 1);
    g_autofree char *history =
        g_strconcat("backed up as ", b->result->point,
                    b->result->unchanged ? ": unchanged"
                    : previous != NULL && previous->damage != NULL
                        ? ": the previous backup is damaged"
                        : "",
                    NULL);
    qm_data_note *data;

    qm__settings_store(s, b->dir);
    if (!qm__session_enter(s, error))
        return false;
    data = &qm__session_note(s)->data;
    g_clear_pointer(&data->backup_error, g_free);
    g_free(data->backup_dir);
    data->backup_dir = g_strdup(b->request->dir);
    data->backup_us = b->began_us;
    data->recovered = false;
    qm__destination_remember(&b->destination, s->local.self.name, data);
    return qm__session_end(s, history, error);
}

static bool
run(backup *b, GError **error)
{
    qm_session *s = &b->session;
    qm_backup_result *r = b->result;

    if (s->name[0] == '.')
        return qm__refuse(error, "the name of %s is not usable as a directory",
                          s->name);
    b->images = !qm__session_need_files(s, "", NULL);
    if (!qm__session_need_plain_disks(s, ALTERNATIVE, error) ||
        !qm__session_need_sound_disks(s, error) ||
        (!b->images && !qm__need_tool("virtnbdbackup", "it", error)) ||
        (!b->request->dry_run && !qm__session_begin(s, error)))
        return false;
    qm__data_note_copy(&qm__session_note(s)->data, &b->note);
    qm__session_leave(s);
    if (!open_destination(b, error))
        return qm__fail_prefixed(error, "on %s: ", s->local.self.name);
    if (!inspect_vm(b, error) || !plan(b, error))
        return false;
    qm__points_warn(s->ctx, b->points);
    QM_EACH_IN (const qm_backup_point, p, b->points)
        if (p->damage != NULL)
            qm__strv_append(&r->damaged, p->id);
    b->writing = !b->request->dry_run && !r->unchanged;
    if (b->writing) {
        qm__session_fills(s, from_end(b, 0)->dir);
        if (!qm__session_poll(s, error) ||
            !(r->incremental ? write_increment : write_full)(b, error))
            return false;
    }
    r->dir = g_strdup(from_end(b, 0)->dir);
    r->point = g_strdup(from_end(b, 0)->id);
    return b->request->dry_run || record_success(b, error);
}

static bool
record_failure(backup *b, const GError *why)
{
    qm_session *s = &b->session;
    g_autofree char *text = g_strndup(why->message, ERROR_MAX);
    g_autofree char *history = NULL;
    qm_data_note *data;

    if (b->started && s->running) {
        qm__session_leave(s);
        g_clear_pointer(&s->lock, qm__lock_release); /* entering cleans up */
        s->begun = false;
    }
    if (!qm__session_enter(s, NULL) ||
        (s->lock == NULL &&
         !qm__data_job_lock(s->local.info.uuid, true, &s->lock, NULL)))
        return false;
    data = &qm__session_note(s)->data;
    g_free(data->backup_error);
    data->backup_error = g_utf8_make_valid(text, -1);
    history = g_strconcat("backup failed: ", data->backup_error, NULL);
    return qm__session_end(s, history, NULL);
}

static bool
forget(qm_session *s, GError **error)
{
    qm_data_note *data = &qm__session_note(s)->data;

    g_clear_pointer(&data->backup_error, g_free);
    g_clear_pointer(&data->backup_dir, g_free);
    g_clear_pointer(&data->destinations, g_strfreev);
    data->backup_us = 0;
    data->recovered = false;
    return qm__session_end(s, NULL, error);
}

/* For a session that could not be opened. */
static qm_backup_retry
choose_retry(const qm_session *s, const GError *why)
{
    qm_state state = s->local.record.state;

    if (state == QM_STATE_SAVING || state == QM_STATE_RESTORING ||
        why->code == QM_ERROR_CANCELLED ||
        (s->lock != NULL && why->code == QM_ERROR_BUSY))
        return QM_RETRY_BUSY;
    return s->name[0] != '\0' && s->vm == NULL && why->code == QM_ERROR_REFUSED
               ? QM_RETRY_UNSETTLED
               : QM_RETRY_NO;
}

/* Only of its own files: another backup may have begun by now. */
static void
clean_up(const backup *b)
{
    g_autoptr(qm_share) io = qm__share_new(b->dir, QM_SHARE_BRIEFLY);
    const qm_backup_point *p = from_end(b, 0);
    g_autofree char *partial = g_strconcat(p->dir, QM_PARTIAL, NULL);

    if (p->number > 0)
        qm__increment_end(p);
    else if (qm__file_remove(partial, NULL)) /* else the next backup does */
        (void) qm__share_unlinkat(io, AT_FDCWD, b->dir, AT_REMOVEDIR);
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    backup b = {.request = in, .result = out, .began_us = g_get_real_time()};
    qm_session *s = &b.session;
    g_autoptr(GError) why = NULL;
    bool ok;

    s->yields = true;
    s->bandwidth = b.request->bandwidth;
    ok = qm__session_open(s, ctx, QM_JOB_BACKUP, b.request->vm, &why);
    b.result->info = s->local.info;
    uuid_unparse_lower(b.result->info.uuid, b.uuid);
    if (!ok)
        b.result->retry = choose_retry(s, why);
    else if (b.request->dir == NULL)
        ok = forget(s, &why);
    else if (!(ok = run(&b, &why)) && s->displaced)
        b.result->retry = QM_RETRY_DISPLACED;
    else if (!ok && !b.request->dry_run)
        b.result->recorded = record_failure(&b, why);
    qm__session_leave(s);
    if (b.writing)
        clean_up(&b);
    if (b.started && s->lock != NULL)
        qm__images_release(s, from_end(&b, b.result->point == NULL));
    else if (ok && b.request->dir == NULL)
        qm__images_release(s, NULL);
    qm__session_close(s);
    if (ok && b.points != NULL && !prune(&b, &why))
        qm__op_warn(ctx, "old backups were not deleted: %s", why->message);
    qm__data_note_clear(&b.note);
    qm__destination_clear(&b.destination);
    g_clear_pointer(&b.points, g_ptr_array_unref);
    g_free(b.lineage);
    g_free(b.stamp);
    g_free(b.dir);
    return ok || qm__propagate(error, &why);
}

const qm_remote_op qm__remote_backup = {
    .name = "backup",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_backup_request, vm),
                         QM_FIELD(TEXT, qm_backup_request, dir),
                         QM_FIELD(PLAIN, qm_backup_request, full),
                         QM_FIELD(PLAIN, qm_backup_request, no_compress),
                         QM_FIELD(PLAIN, qm_backup_request, dry_run),
                         QM_FIELD(PLAIN, qm_backup_request, verify),
                         QM_FIELD(PLAIN, qm_backup_request, bandwidth),
                         QM_FIELD(PLAIN, qm_backup_request, new_destination),
                         QM_FIELD(PLAIN, qm_backup_request, keep.daily),
                         QM_FIELD(PLAIN, qm_backup_request, keep.weekly),
                         QM_FIELD(PLAIN, qm_backup_request, keep.monthly),
                         {.name = "keep",
                          .kind = QM_FIELD_PLAIN,
                          .offset = offsetof(qm_backup_request, keep.chains),
                          .size = sizeof(unsigned)}),
    .result = QM_FIELDS(QM_FIELDS_INFO(qm_backup_result),
                        QM_FIELD(TEXT, qm_backup_result, dir),
                        QM_FIELD(TEXT, qm_backup_result, point),
                        QM_FIELD(PLAIN, qm_backup_result, incremental),
                        QM_FIELD(PLAIN, qm_backup_result, quiesced),
                        QM_FIELD(LIST, qm_backup_result, deleted),
                        QM_FIELD(LIST, qm_backup_result, damaged),
                        QM_FIELD(PLAIN, qm_backup_result, unchanged),
                        QM_FIELD(PLAIN, qm_backup_result, recorded),
                        QM_FIELD(PLAIN, qm_backup_result, retry),
                        QM_FIELD(PLAIN, qm_backup_result, bytes)),
    .request_size = sizeof(qm_backup_request),
    .result_size = sizeof(qm_backup_result),
};
