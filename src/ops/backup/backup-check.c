/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Damage that leaves a file's size and time alone is found only by reading it.
 * A marker beside the file then shows it to the quick checks, too.
 */
#include "config.h"
#include "backup-check.h"
#include <inttypes.h>
#include <string.h>
#include "base/crc32c.h"
#include "base/share-files.h"
#include "base/share.h"
#include "base/strv.h"
#include "ops/data/tools.h"
#include "base/pace.h"

#define BLOCK      65536
#define CHUNK      (16 * BLOCK)
#define READ_TIME  (60 * QM_S)
#define POLL_EVERY (QM_S / 2)

/* --- checksums ----------------------------------------------------------- */

typedef struct {
    qm_share *io;
    int fd;
    off_t at, size;
    uint64_t read; /* bytes, without holes */
    uint32_t checksum;
    uint8_t data[CHUNK];
} reader;

/* Blocks of zeros do not count, so holes need not be read. */
static void
add_block(reader *r, const uint8_t *block, size_t length)
{
    uint64_t offset = GUINT64_TO_LE((uint64_t) r->at);

    if (block[0] != 0 || memcmp(block, block + 1, length - 1) != 0)
        r->checksum = qm__crc32c(
            qm__crc32c(r->checksum, &offset, sizeof offset), block, length);
    r->at += (off_t) length;
}

/* False: see errno. */
static bool
add_chunk(reader *r)
{
    size_t length = (size_t) MIN(r->size - r->at, CHUNK);
    uint32_t before = r->checksum;
    off_t data;

    qm__share_set_deadline(r->io, qm__deadline_in(READ_TIME));
    for (size_t done = 0; done < length;) {
        ssize_t n = qm__share_pread(r->io, r->fd, r->data + done, length - done,
                                    r->at + (off_t) done);

        if (n == 0)
            errno = ENODATA;
        if (n <= 0)
            return false;
        done += (size_t) n;
    }
    r->read += length;
    for (size_t i = 0; i < length; i += BLOCK)
        add_block(r, r->data + i, MIN(length - i, BLOCK));
    if (r->checksum != before)
        return true;
    data = qm__share_seek_data(r->io, r->fd, r->at);
    r->at =
        data < 0 && errno == ENXIO ? r->size : MAX(r->at, data / BLOCK * BLOCK);
    return true;
}

static int64_t
drop_cache(const qm_io_call *call, void *data)
{
    (void) data;
    errno = posix_fadvise(call->fd, 0, 0, POSIX_FADV_DONTNEED);
    return errno == 0 ? 0 : -1;
}

/* @cached: what was written is wanted, rather than what the storage has. */
static bool
read_checksum(qm_session *s, const char *path, bool cached,
              qm_listed_file *file, GError **error)
{
    g_autoptr(qm_share) io = qm__share_new(path, qm__deadline_in(READ_TIME));
    g_autofree char *doing = g_strconcat("checking ", file->name, NULL);
    g_autofree reader *r = g_new0(reader, 1);
    qm_pace pace = {.rate = s->bandwidth};
    int64_t poll_due = 0, report_due = 0;
    bool ok;

    r->io = io;
    r->size = (off_t) file->size;
    r->fd = qm__share_openat(io, AT_FDCWD, path, O_RDONLY | O_CLOEXEC, 0);
    ok = (r->fd >= 0 &&
          (cached ||
           qm__share_call(io, &(qm_io_call){.run = drop_cache, .fd = r->fd},
                          NULL, NULL) == 0)) ||
         qm__share_failed(io, "cannot read", path, error);
    while (ok && r->at < r->size) {
        if (qm__pace_is_ahead(&pace, r->read, qm__now()))
            g_usleep(50 * QM_MS);
        else
            ok = add_chunk(r) ||
                 qm__share_failed(io, "cannot read", path, error);
        if (ok && qm__passed(poll_due)) {
            poll_due = qm__deadline_in(POLL_EVERY);
            qm__report_percent(s, doing,
                               (uint64_t) r->at / (file->size / 100 + 1),
                               &report_due);
            ok = qm__session_poll(s, error);
        }
    }
    if (r->fd >= 0)
        (void) qm__share_close(io, r->fd); /* nothing was written */
    file->checksum = r->checksum;
    return ok;
}

static bool
describe(const char *path, qm_listed_file *ret, GError **error)
{
    struct stat st;

    if (!qm__file_stat(path, &st, error))
        return false;
    *ret = (qm_listed_file){.name = strrchr(path, '/') + 1,
                            .size = (uint64_t) st.st_size,
                            .mtime_ns =
                                st.st_mtime * QM_S * 1000 + st.st_mtim.tv_nsec};
    return S_ISREG(st.st_mode) ||
           qm__fail(error, QM_ERROR_CORRUPT, "%s is missing", path);
}

bool
qm__list_file(qm_session *s, const char *path, GStrv *list, GError **error)
{
    g_autofree char *entry = NULL;
    qm_listed_file file, stored;

    if (!describe(path, &file, error) ||
        !read_checksum(s, path, true, &file, error))
        return false;
    stored = file;
    if (!read_checksum(s, path, false, &stored, error))
        return false;
    if (stored.checksum != file.checksum)
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "%s reads back differently: check its storage", path);
    entry = qm__listed_file_format(&file);
    qm__strv_append(list, entry);
    return true;
}

/* --- checks -------------------------------------------------------------- */

static bool
compare(qm_checker *c, const char *path, const qm_listed_file *then,
        GError **error)
{
    g_autofree char *marker = g_strconcat(path, ".damaged", NULL);
    qm_listed_file now;
    struct stat marked;
    bool sound;

    if (!describe(path, &now, error) || !qm__file_stat(marker, &marked, error))
        return false;
    if (now.size != then->size)
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "%s has %" PRIu64 " bytes instead of %" PRIu64, path,
                        now.size, then->size);
    sound = marked.st_mode == 0;
    if (c->thorough || (sound && now.mtime_ns != then->mtime_ns)) {
        if (!read_checksum(c->session, path, false, &now, error))
            return false;
        sound = now.checksum == then->checksum;
    }
    if (c->thorough && sound != (marked.st_mode == 0)) /* it may be read-only */
        (void) (sound ? qm__file_remove(marker, NULL)
                      : qm__file_write(marker, "", 0, NULL));
    return sound ||
           qm__fail(error, QM_ERROR_CORRUPT, "%s has a wrong checksum", path);
}

/* Against @entry of a label, or else as a stream of @disk. */
static bool
check_once(qm_checker *c, const char *path, const qm_listed_file *entry,
           const qm_disk *disk, GError **error)
{
    GError **result = g_hash_table_lookup(c->results, path);

    if (result == NULL) {
        result = g_new0(GError *, 1);
        g_hash_table_insert(c->results, g_strdup(path), result);
        (void) (entry != NULL ? compare(c, path, entry, result)
                              : qm__stream_check(path, disk, result));
    }
    if (*result != NULL)
        g_propagate_error(error, g_error_copy(*result));
    return *result == NULL;
}

static bool
check_listed(qm_checker *c, const char *dir, GStrv list, GError **error)
{
    QM_EACH_STRING (word, list) {
        g_autofree char *path = NULL;
        qm_listed_file file;

        (void) qm__listed_file_parse(word, &file); /* the label was valid */
        path = g_build_filename(dir, file.name, NULL);
        if (!check_once(c, path, &file, NULL, error))
            return false;
    }
    return true;
}

static bool
check_streams(qm_checker *c, const qm_backup_point *p, GError **error)
{
    g_auto(qm_backup_contents) contents = {0};

    if (!qm__backup_open(p, &contents, error))
        return false;
    QM_EACH_IN (const qm_disk, disk, contents.disks)
        for (unsigned n = 0; n <= p->number; n++) {
            g_autofree char *path = qm__point_data(p, disk, n);

            if (!check_once(c, path, NULL, disk, error))
                return false;
        }
    return true;
}

static void
free_result(void *result)
{
    g_clear_error(result);
    g_free(result);
}

bool
qm__point_check(qm_checker *c, qm_backup_point *p, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (c->results == NULL)
        c->results =
            g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free_result);
    if (p->damage != NULL ||
        (p->label.data == NULL
             ? check_streams(c, p, &why)
             : check_listed(c, p->dir, p->label.other, &why) &&
                   check_listed(c, p->dir, p->label.data, &why)))
        return qm__session_poll(c->session, error);
    if (why->code == QM_ERROR_CANCELLED || why->code == QM_ERROR_TIMEOUT)
        return qm__propagate(error, &why);
    p->damage = g_strdup(why->message);
    return true;
}

void
qm__checker_clear(qm_checker *c)
{
    g_clear_pointer(&c->results, g_hash_table_unref);
}

bool
qm__points_check(qm_session *s, GPtrArray *points, bool thorough,
                 GError **error)
{
    g_auto(qm_checker) c = {.session = s, .thorough = thorough};

    QM_EACH_IN (qm_backup_point, p, points)
        if (!qm__point_check(&c, p, error))
            return false;
    return true;
}

void
qm__points_warn(const qm_op_context *ctx, const GPtrArray *points)
{
    const char *last = NULL;

    QM_EACH_IN (const qm_backup_point, p, points) {
        if (p->damage != NULL && g_strcmp0(p->damage, last) != 0)
            qm__op_warn(ctx, "backup %s is damaged: %s", p->id, p->damage);
        last = p->damage;
    }
}

/* @points: all others; @index of them are older. */
static bool
refuse_damaged(const qm_backup_point *point, qm_checker *checker,
               const GPtrArray *points, guint index, GError **error)
{
    while (index-- > 0) {
        qm_backup_point *p = points->pdata[index];

        if (!qm__point_check(checker, p, error))
            return false;
        if (p->damage == NULL)
            return qm__refuse(error,
                              "backup %s is damaged: %s; the last sound one "
                              "before it is --point %s",
                              point->id, point->damage, p->id);
    }
    return qm__refuse(error,
                      "backup %s is damaged: %s; no earlier one is sound",
                      point->id, point->damage);
}

bool
qm__point_choose(qm_session *s, const char *dir, const char *vm, const char *id,
                 qm_backup_point **ret, GError **error)
{
    g_auto(qm_checker) checker = {.session = s, .thorough = true};
    g_autoptr(qm_backup_point) point = NULL;
    g_autoptr(GPtrArray) points = NULL;
    guint i;

    if (!qm__points_find(dir, vm, &points, error))
        return qm__fail_prefixed(error, "on %s: ", g_get_host_name());
    for (i = points->len; point == NULL && i-- > 0;)
        if (id == NULL ||
            strcmp(id, ((qm_backup_point *) points->pdata[i])->id) == 0)
            point = g_ptr_array_steal_index(points, i);
    if (point == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "%s on %s has no %sbackup of %s", dir,
                        g_get_host_name(), id != NULL ? "such " : "", vm);
    qm__points_warn(s->ctx, points);
    if (!qm__point_check(&checker, point, error))
        return false;
    if (point->damage != NULL)
        return refuse_damaged(point, &checker, points, i, error);
    if (point->label.data == NULL)
        qm__op_warn(s->ctx,
                    "backup %s has no checksums of quickmig's, so damage may "
                    "go unnoticed",
                    point->id);
    *ret = g_steal_pointer(&point);
    return true;
}
