/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Every chain of virtnbdbackup has the same checkpoint names, so an increment
 * is made only if the VM's newest checkpoint is the very one that the chain
 * ends with.  In any doubt a new chain begins.
 */
#include "config.h"
#include <uuid/uuid.h>
#include "backup.h"
#include <inttypes.h>
#include <string.h>
#include "backup-point.h"
#include "base/share-files.h"
#include "base/xml-query.h"
#include "domain/disks.h"
#include "domain/objects.h"
#include "engine/integrity/shared-paths.h"
#include "hints/hints.h"
#include "session.h"
#include "tools.h"
#include "vault/data-note.h"
#include "vault/vault-address.h"
#include "virt/disk-host.h"
#include "virt/vm-block.h"
#include "virt/vm-checkpoints.h"
#include "base/share.h"

/* Without it, a restore has the old data in blocks that the guest has zeroed.
 */
#define WITH_ZEROS "--no-sparse-detection"

#define INCREMENTS_MAX 30
#define ERROR_MAX      300 /* characters in the vault */
#define ALTERNATIVE                                                            \
    "virtnbdbackup cannot save it; use virsh backup-begin, or the backups of " \
    "its storage"

typedef struct {
    qm_session session;
    const qm_backup_request *request;
    qm_backup_result *result;
    char *dir; /* the VM's */
    char uuid[UUID_STR_LEN];
    int64_t began_us;
    bool copy;    /* no increment can follow */
    bool started; /* virtnbdbackup */
} backup;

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
    for (char **c = checkpoints; *c != NULL; c++) {
        g_autofree char *name = qm__object_name(*c);

        b->copy |= name == NULL || !g_str_has_prefix(name, QM_CHECKPOINT);
        g_string_append_printf(text, " %" PRIu64,
                               qm__xml_query_number(*c, "/*/creationTime"));
    }
    *ret = g_string_free(g_steal_pointer(&text), FALSE);
    return true;
}

/* @ret NULL: the next backup must be a full one. */
static bool
find_parent(backup *b, qm_backup_point **ret, GError **error)
{
    qm_session *s = &b->session;
    g_auto(qm_backup_contents) contents = {0};
    g_autoptr(GPtrArray) points = NULL;
    g_autofree char *lineage = NULL;
    const qm_backup_point *last;

    b->copy = !s->running;
    QM_EACH_IN (qm_disk, disk, s->disks)
        b->copy |= strcmp(disk->format, "qcow2") != 0;
    if (!b->copy && !read_lineage(b, &lineage, error))
        return false;
    if (b->copy || b->request->full ||
        !qm__points_find(b->dir, NULL, &points, NULL) || points->len == 0)
        return true;
    last = points->pdata[points->len - 1];
    if (last->number < INCREMENTS_MAX &&
        g_strcmp0(last->lineage, lineage) == 0 &&
        qm__backup_open(last, &contents, NULL))
        *ret = g_ptr_array_steal_index(points, points->len - 1);
    return true;
}

/* --- one run of virtnbdbackup ----------------------------------------------
 */

static char *
list_read_only(const char *xml)
{
    g_autoptr(GPtrArray) all = NULL;
    GString *targets = g_string_new("none");

    if (qm__disks_parse(xml, &all, NULL))
        QM_EACH_IN (const qm_disk, d, all) {
            if (!d->writable && !d->drive)
                g_string_append_printf(targets, ",%s", d->target);
        }
    return g_string_free(targets, FALSE);
}

/* For a stopped VM it forks qemu-nbd, which locks the images.  That ends with
 * the PID namespace.  It leaves the logs of such programs in TMPDIR. */
static bool
run_tool(backup *b, const qm_backup_point *p, GError **error)
{
    qm_session *s = &b->session;
    const char *uri = s->local.target->hypervisor;
    g_autofree char *socket = qm__vm_path(s->local.info.uuid, "backup");
    g_autofree char *excluded = list_read_only(s->xml), *output = NULL;
    g_autofree char *domain = g_strconcat("--domain=", s->name, NULL);
    g_autofree char *logs =
        g_strconcat(qm__run_dir(), "/backup.", b->uuid, NULL);
    g_autofree char *temporary = g_strconcat("TMPDIR=", logs, NULL);
    const char *argv[24] = {"unshare",
                            "--pid",
                            "--kill-child",
                            "env",
                            temporary,
                            "virtnbdbackup",
                            domain,
                            "-o",
                            p->dir,
                            "-x",
                            excluded,
                            "-U",
                            uri != NULL ? uri : "qemu:///system",
                            "-l",
                            p->copy         ? "copy"
                            : p->number > 0 ? "inc"
                                            : "full"};
    guint n = g_strv_length((char **) argv);
    bool raw = false, sparse = false, ok;

    QM_EACH_IN (qm_disk, disk, s->disks)
        raw |= strcmp(disk->format, "raw") == 0;
    if (raw || !b->request->no_compress)
        argv[n++] = raw ? "--raw" : "--compress";
    if (p->number > 0 &&
        !qm__program_offers(s, "virtnbdbackup", WITH_ZEROS, &sparse, error))
        return false;
    if (sparse)
        argv[n++] = WITH_ZEROS;
    if (!s->running) {
        argv[n++] = "-f";
        argv[n] = socket;
    }
    qm__session_leave(s);
    qm__op_progress(s->ctx, "%s: %s backup on %s", s->name,
                    p->number > 0 ? "incremental" : "full", s->local.self.name);
    qm__session_fills(s, p->dir);
    b->started = true;
    ok = qm__dir_make(logs, error) &&
         qm__run_tool(s, "virtnbdbackup", s->running ? argv + 3 : argv, &output,
                      error);
    (void) qm__file_remove(logs, NULL); /* else the next backup does */
    if (!ok)
        return false;
    b->result->quiesced = strstr(output, "Freezed [") != NULL;
    if (s->running && !b->result->quiesced &&
        qm__domain_agent_connected(s->xml))
        qm__op_warn(s->ctx,
                    "%s: the guest agent has not frozen the file systems",
                    s->name);
    return true;
}

/* virtnbdbackup only warns of a disk that it skips. */
static bool
check_data(backup *b, const qm_backup_point *p, GError **error)
{
    qm_session *s = &b->session;
    g_autofree char *config = qm__point_file(p, "vmconfig.", ".xml");

    b->result->bytes = 0;
    for (guint i = 0; i < s->disks->len; i++) {
        g_autofree char *path =
            qm__point_data(p, s->disks->pdata[i], p->number);
        struct stat st;

        if (!qm__run_tool(s, "completing the backup",
                          QM_ARGV("sync", path, config), NULL, error) ||
            !qm__file_stat(path, &st, error))
            return false;
        b->result->bytes += (uint64_t) st.st_blocks * 512;
    }
    return true;
}

static bool
make(backup *b, qm_backup_point *p, GError **error)
{
    qm_session *s = &b->session;

    p->time_us = b->began_us;
    p->uuid = g_strdup(b->uuid);
    p->definition = g_strdup(s->definition);
    if (!run_tool(b, p, error) || !check_data(b, p, error) ||
        !qm__session_enter(s, error))
        return false;
    qm__session_leave(s);
    return (p->copy || read_lineage(b, &p->lineage, error)) &&
           qm__point_complete(p, s->xml, error);
}

/* --- chains ----------------------------------------------------------------
 */

/* Its number orders the chains, whatever the nodes' clocks say. */
static bool
name_chain(const backup *b, char **ret, GError **error)
{
    g_autoptr(GDateTime) now = g_date_time_new_now_local();
    g_autofree char *time = g_date_time_format(now, "%Y%m%d-%H%M%S");
    g_auto(GStrv) names = NULL;
    uint64_t last = 0;

    if (!qm__dir_list(b->dir, &names, error))
        return false;
    for (char **name = names; *name != NULL; name++) {
        g_autofree char *path = g_build_filename(b->dir, *name, NULL);

        if (g_regex_match_simple("^[\\d-]+\\" QM_PARTIAL "$", *name,
                                 G_REGEX_RAW, 0))
            (void) qm__file_remove(path, NULL); /* of an interrupted backup */
        else
            last = MAX(last, g_ascii_strtoull(*name, NULL, 10));
    }
    *ret = g_strdup_printf("%s/%" PRIu64 "-%s", b->dir, last + 1, time);
    return true;
}

static bool
make_full(backup *b, qm_backup_point **ret, GError **error)
{
    qm_session *s = &b->session;
    g_autofree char *chain = NULL, *partial = NULL;
    g_autoptr(qm_backup_point) p = NULL;

    qm__session_leave(s);
    if (!name_chain(b, &chain, error))
        return false;
    partial = g_strconcat(chain, QM_PARTIAL, NULL);
    p = qm__point_new(partial, 0, b->copy);
    if (qm__dir_make(partial, error) &&
        (b->copy || (qm__session_enter(s, error) &&
                     qm__session_drop_checkpoints(s, QM_CHECKPOINT, error))) &&
        make(b, p, error) && qm__file_rename(partial, chain, error)) {
        *ret = qm__point_new(chain, 0, b->copy);
        return true;
    }
    qm__session_leave(s);
    (void) qm__file_remove(partial, NULL); /* else the next full backup does */
    return false;
}

static bool
make_any(backup *b, qm_backup_point **ret, GError **error)
{
    g_autoptr(qm_backup_point) parent = NULL, p = NULL;
    g_autoptr(GError) why = NULL;

    if (!find_parent(b, &parent, error))
        return false;
    if (parent == NULL)
        return make_full(b, ret, error);
    p = qm__point_new(parent->dir, parent->number + 1, false);
    if (make(b, p, &why)) {
        *ret = g_steal_pointer(&p);
        return true;
    }
    if (why->code == QM_ERROR_CANCELLED || why->code == QM_ERROR_NO_SPACE)
        return qm__propagate(error, &why);
    qm__op_progress(b->session.ctx, "%s: starting a new chain: %s",
                    b->session.name, why->message);
    return make_full(b, ret, error);
}

/* Only chains that quickmig has made of this VM.  The rename is atomic. */
static bool
prune(const backup *b, GError **error)
{
    g_autoptr(GPtrArray) points = NULL;
    unsigned seen = 0;

    if (!qm__points_find(b->dir, NULL, &points, error))
        return false;
    for (guint i = points->len; i-- > 0;) {
        const qm_backup_point *p = points->pdata[i];
        g_autofree char *doomed = g_strconcat(p->dir, QM_PARTIAL, NULL);

        if (p->number > 0 || g_strcmp0(p->uuid, b->uuid) != 0 ||
            strcmp(p->dir, b->dir) == 0 || ++seen <= b->request->keep)
            continue;
        qm__op_progress(b->session.ctx, "deleting %s", p->dir);
        if (!qm__file_rename(p->dir, doomed, error) ||
            !qm__file_remove(doomed, error))
            return false;
    }
    return true;
}

/* --- the operation ----------------------------------------------------------
 */

static bool
prepare_dir(backup *b, GError **error)
{
    qm_session *s = &b->session;
    const char *vault = s->local.target->vault;
    qm_disk_host host =
        qm__disk_host(s->local.target->hypervisor, qm__op_deadline(s->ctx));
    qm_disk place = {.local = true};

    if (s->name[0] == '.')
        return qm__refuse(error, "the name of %s is not usable as a directory",
                          s->name);
    place.path = b->dir = g_build_filename(b->request->dir, s->name, NULL);
    if (!qm__dir_make(b->request->dir, error) || !qm__dir_make(b->dir, error))
        return qm__fail_prefixed(error, "on %s: ", s->local.self.name);
    if (qm__place_of(&place, qm__vault_in_file_system(vault) ? vault : NULL,
                     s->definition, &host) == QM_SOURCE_HOST)
        qm__op_warn(
            s->ctx,
            "%s seems to be local to %s; is the backup storage mounted?",
            b->request->dir, s->local.self.name);
    return true;
}

static bool
run(backup *b, GError **error)
{
    qm_session *s = &b->session;
    g_autoptr(qm_backup_point) p = NULL;
    g_autofree char *history = NULL;
    qm_data_note *data;

    if (!qm__session_need_files(s, ALTERNATIVE, error) ||
        !qm__session_need_sound_disks(s, error) ||
        !qm__need_tool("virtnbdbackup", "it", error) ||
        !qm__session_begin(s, error))
        return false;
    qm__session_leave(s);
    if (!prepare_dir(b, error) || !make_any(b, &p, error) ||
        !qm__session_enter(s, error))
        return false;
    b->result->dir = g_strdup(p->dir);
    b->result->point = g_strdup(p->id);
    b->result->incremental = p->number > 0;
    data = &qm__session_note(s)->data;
    g_clear_pointer(&data->backup_error, g_free);
    g_free(data->backup_dir);
    data->backup_dir = g_strdup(b->request->dir);
    data->backup_us = b->began_us;
    history = g_strconcat("backed up as ", p->id, NULL);
    return qm__session_end(s, history, error);
}

/* If this fails too, the VM's next look records an interruption. */
static void
record_failure(backup *b, const GError *why)
{
    qm_session *s = &b->session;
    g_autofree char *text = g_strndup(why->message, ERROR_MAX);
    qm_data_note *data;

    qm__session_leave(s);
    if (b->started && s->running) {
        g_clear_pointer(&s->lock, qm__lock_release); /* entering cleans up */
        s->begun = false;
    }
    if (!qm__session_enter(s, NULL))
        return;
    data = &qm__session_note(s)->data;
    g_free(data->backup_error);
    data->backup_error = g_utf8_make_valid(text, -1);
    (void) (s->begun ? qm__session_end(s, NULL, NULL)
                     : qm__session_store(s, NULL));
    qm__hints_changed(s->local.info.uuid, s->name, s->local.target->resource);
}

static bool
forget(qm_session *s, GError **error)
{
    qm_data_note *data = &qm__session_note(s)->data;

    g_clear_pointer(&data->backup_error, g_free);
    g_clear_pointer(&data->backup_dir, g_free);
    data->backup_us = 0;
    return qm__session_end(s, NULL, error);
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    backup b = {.request = in, .result = out, .began_us = g_get_real_time()};
    g_autoptr(GError) why = NULL;
    bool ok =
        qm__session_open(&b.session, ctx, QM_JOB_BACKUP, b.request->vm, error);

    b.result->info = b.session.local.info;
    uuid_unparse_lower(b.result->info.uuid, b.uuid);
    if (ok && b.request->dir == NULL) {
        ok = forget(&b.session, error);
    } else if (ok && !(ok = run(&b, &why))) {
        record_failure(&b, why);
        g_propagate_error(error, g_steal_pointer(&why));
    }
    if (ok && b.dir != NULL && b.request->keep > 0 && !prune(&b, &why))
        qm__op_warn(ctx, "old backups were not deleted: %s", why->message);
    qm__session_close(&b.session);
    g_free(b.dir);
    return ok;
}

const qm_remote_op qm__remote_backup = {
    .name = "backup",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_backup_request, vm),
                         QM_FIELD(TEXT, qm_backup_request, dir),
                         QM_FIELD(PLAIN, qm_backup_request, full),
                         QM_FIELD(PLAIN, qm_backup_request, no_compress),
                         QM_FIELD(PLAIN, qm_backup_request, keep)),
    .result = QM_FIELDS(QM_FIELDS_INFO(qm_backup_result),
                        QM_FIELD(TEXT, qm_backup_result, dir),
                        QM_FIELD(TEXT, qm_backup_result, point),
                        QM_FIELD(PLAIN, qm_backup_result, incremental),
                        QM_FIELD(PLAIN, qm_backup_result, quiesced),
                        QM_FIELD(PLAIN, qm_backup_result, bytes)),
    .request_size = sizeof(qm_backup_request),
    .result_size = sizeof(qm_backup_result),
};
