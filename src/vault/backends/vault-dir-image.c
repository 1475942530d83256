/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The saved state of a directory vault: the file image.ID.
 *
 * A migration's destination reads it while the source writes it.  On a remote
 * file system both use O_DIRECT, so that a completed write is visible to the
 * next read on any host.  Threads keep several requests in flight there, and
 * the caller's deadlines hold while the server is unreachable.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/fd.h"
#include "base/fs-cache.h"
#include "base/timeouts.h"
#include "vault-dir.h"

#define MAX_TRANSFER (1024 * 1024)
#define THREADS      8

/* A session serves one request at a time, so each thread needs one. */
typedef struct {
    qm_dir dir; /* its descriptor is opened with the file */
    int fd;     /* -1: not open yet */
} lane;

/* Reference counted: a blocked request keeps it after it was closed. */
typedef struct {
    qm_store store;
    char *name;
    int flags;
    bool durable;         /* each completed write is: NFS with O_DIRECT */
    GAsyncQueue *lanes;   /* the idle ones; used in turn, so all open early */
    gint closed;          /* atomic: queued requests are dropped */
    GThreadPool *threads; /* NULL: requests run in the caller */
    GAsyncQueue *done;    /* requests whose callback is due */
    int wake;             /* eventfd: done is not empty */
    unsigned flushes;     /* of store_flush(), still pending */
    GError *flush_error;
} image_file;

typedef struct request {
    bool (*run)(image_file *f, lane *l, const struct request *r,
                GError **error);
    off_t offset;
    struct iovec *iov;
    int n_iov;
    qm_store_cb cb;
    void *opaque;
    GError *error;
} request;

static void
free_request(void *data)
{
    request *r = data;

    g_clear_error(&r->error);
    g_free(r->iov);
    g_free(r);
}

static void
free_lane(void *data)
{
    lane *l = data;

    if (l->fd >= 0)
        (void) qm__share_close(l->dir.io,
                               l->fd); /* flushed where it mattered */
    qm__dir_close(&l->dir);
    g_free(l);
}

static lane *
new_lane(const qm_dir *dir)
{
    lane l = {.dir = *dir, .fd = -1};

    l.dir.path = g_strdup(dir->path);
    l.dir.io = qm__share_new(dir->path, INT64_MAX);
    l.dir.fd = -1;
    return g_memdup2(&l, sizeof l);
}

static void
clear_file(void *data)
{
    image_file *f = data;

    if (f->wake >= 0)
        (void) close(f->wake);
    g_async_queue_unref(f->lanes);
    g_async_queue_unref(f->done);
    g_clear_error(&f->flush_error);
    g_free(f->name);
}

/* --- system calls -------------------------------------------------------- */

/* false without an error: it does not exist yet. */
static bool
find_file(image_file *f, lane *l, GError **error)
{
    if (l->dir.fd < 0)
        l->dir.fd = qm__share_openat(l->dir.io, AT_FDCWD, l->dir.path,
                                     O_RDONLY | O_DIRECTORY, 0);
    if (l->dir.fd < 0)
        return qm__share_failed(l->dir.io, "opening", l->dir.path, error);
    if (l->fd >= 0)
        return true;
    qm__fs_revalidate_fd(l->dir.io, l->dir.fd);
    l->fd = qm__dir_open_file(&l->dir, f->name, f->flags);
    if (l->fd < 0 && (errno != ENOENT || (f->flags & O_RDWR) != 0))
        return qm__share_failed(l->dir.io, "opening", f->name, error);
    return l->fd >= 0;
}

static bool
run_open(image_file *f, lane *l, const request *r, GError **error)
{
    return find_file(f, l, error);
}

static bool
run_read(image_file *f, lane *l, const request *r, GError **error)
{
    if (find_file(f, l, error))
        return qm__dir_read_at(&l->dir, l->fd, f->name, r->offset,
                               r->iov->iov_base, r->iov->iov_len, error);
    memset(r->iov->iov_base, 0, r->iov->iov_len);
    return *error == NULL;
}

static bool
run_write(image_file *f, lane *l, const request *r, GError **error)
{
    off_t offset = r->offset;
    bool ok = find_file(f, l, error);

    for (int i = 0; ok && i < r->n_iov; i++) {
        ok = qm__dir_write_at(l->dir.io, l->fd, f->name, offset,
                              r->iov[i].iov_base, r->iov[i].iov_len, error);
        offset += (off_t) r->iov[i].iov_len;
    }
    /* The record will need the space that a dead image takes. */
    if (g_error_matches(*error, QM_ERROR, QM_ERROR_NO_SPACE))
        (void) qm__share_ftruncate(l->dir.io, l->fd, 0);
    return ok;
}

static bool
run_flush(image_file *f, lane *l, const request *r, GError **error)
{
    return find_file(f, l, error) &&
           (qm__share_fsync(l->dir.io, l->fd) == 0 ||
            qm__share_failed(l->dir.io, "flushing", f->name, error));
}

static void
run_request(image_file *f, request *r)
{
    lane *l = g_async_queue_pop(f->lanes);

    if (!g_atomic_int_get(&f->closed))
        (void) r->run(f, l, r, &r->error); /* the callback gets the error */
    g_async_queue_push(f->lanes, l);
}

static void
run_in_thread(void *data, void *file)
{
    image_file *f = file;
    request *r = data;

    run_request(f, r);
    g_async_queue_push(f->done, r);
    qm__event_set(f->wake);
    g_atomic_rc_box_release_full(f, clear_file);
}

/* --- the store ----------------------------------------------------------- */

static void
complete(request *r)
{
    if (r->cb != NULL)
        r->cb(r->opaque, r->error);
    free_request(r);
}

static bool
submit(qm_store *s, request what, const struct iovec *iov)
{
    image_file *f = (image_file *) s;
    request *r = g_memdup2(&what, sizeof what);

    r->iov = g_memdup2(iov, (size_t) r->n_iov * sizeof *iov);
    if (f->threads == NULL) {
        run_request(f, r);
        complete(r);
    } else {
        (void) g_atomic_rc_box_acquire(f);
        (void) g_thread_pool_push(f->threads, r, NULL); /* starts no thread */
    }
    return true;
}

static bool
store_write(qm_store *s, uint64_t offset, const struct iovec *iov, int n_iov,
            qm_store_cb cb, void *opaque, GError **error)
{
    const request r = {.run = run_write,
                       .offset = (off_t) offset,
                       .n_iov = n_iov,
                       .cb = cb,
                       .opaque = opaque};

    return submit(s, r, iov);
}

static bool
store_read(qm_store *s, uint64_t offset, void *buf, uint32_t length,
           qm_store_cb cb, void *opaque, GError **error)
{
    const request r = {.run = run_read,
                       .offset = (off_t) offset,
                       .n_iov = 1,
                       .cb = cb,
                       .opaque = opaque};

    return submit(s, r, &(struct iovec){buf, length});
}

static bool
store_service(qm_store *s, short revents, GError **error)
{
    image_file *f = (image_file *) s;
    request *r;

    qm__event_clear(f->wake);
    while ((r = g_async_queue_try_pop(f->done)) != NULL)
        complete(r);
    return true;
}

static void
on_flushed(void *opaque, const GError *error)
{
    image_file *f = opaque;

    f->flushes--;
    if (error != NULL && f->flush_error == NULL)
        f->flush_error = g_error_copy(error);
}

static bool
store_flush(qm_store *s, int64_t deadline, GError **error)
{
    image_file *f = (image_file *) s;
    struct pollfd p = {.fd = f->wake, .events = POLLIN};

    if (f->durable)
        return true;
    f->flushes++;
    (void) submit(s, (request){.run = run_flush, .cb = on_flushed, .opaque = f},
                  NULL);
    while (f->flushes > 0 && !qm__passed(deadline))
        if (poll(&p, 1, qm__remaining_ms(deadline)) > 0)
            (void) store_service(s, p.revents, NULL); /* never fails */
    if (f->flushes > 0)
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "flushing %s: the file server does not respond", f->name);
    else if (f->flush_error != NULL)
        g_propagate_error(error, g_error_copy(f->flush_error));
    return f->flushes == 0 && f->flush_error == NULL;
}

static int
store_get_fd(qm_store *s)
{
    return ((image_file *) s)->wake;
}

static short
store_events(qm_store *s)
{
    return store_get_fd(s) >= 0 ? POLLIN : 0;
}

static const qm_store_ops store_ops = {
    .write = store_write,
    .read = store_read,
    .flush = store_flush,
    .get_fd = store_get_fd,
    .events = store_events,
    .service = store_service,
};

/* --- files --------------------------------------------------------------- */

static char *
file_name(uint64_t image_id)
{
    return g_strdup_printf(QM_DIR_IMAGE "%" PRIu64, image_id);
}

static void
remove_images(const qm_dir *dir, uint64_t image_id, const char *keep)
{
    g_auto(GStrv) names = qm__share_list(dir->io, dir->fd, ".");

    /* A failure costs space, nothing else. */
    for (char **name = names; name != NULL && *name != NULL; name++)
        if (g_str_has_prefix(*name, QM_DIR_IMAGE) && strcmp(*name, keep) != 0 &&
            g_ascii_strtoull(*name + strlen(QM_DIR_IMAGE), NULL, 10) <=
                image_id)
            (void) qm__share_unlinkat(dir->io, dir->fd, *name, 0);
}

void
qm__dir_image_trim(const qm_dir *dir, uint64_t image_id)
{
    remove_images(dir, image_id, "");
}

/* Older images are stale as soon as a new one is begun. */
static bool
create_file(const qm_dir *dir, image_file *f, GError **error)
{
    int fd;

    remove_images(dir, UINT64_MAX, f->name);
    fd = qm__dir_open_file(dir, f->name,
                           f->flags | O_CREAT | O_NOFOLLOW | O_TRUNC);
    if (fd < 0 || qm__share_close(dir->io, fd) < 0)
        return qm__share_failed(dir->io, "creating", f->name, error);
    return qm__share_fsync(dir->io, dir->fd) == 0 ||
           qm__share_failed(dir->io, "flushing the directory of", f->name,
                            error);
}

static bool
start_threads(const qm_dir *dir, image_file *f, GError **error)
{
    g_autoptr(GError) why = NULL;

    f->wake = qm__event_new();
    if (f->wake < 0)
        return qm__share_failed(dir->io, "opening", f->name, error);
    f->threads = g_thread_pool_new(run_in_thread, f, THREADS, TRUE, &why);
    return why == NULL || qm__fail(error, QM_ERROR_IO, "opening %s: %s",
                                   f->name, why->message);
}

bool
qm__dir_image_open(const qm_dir *dir, uint64_t image_id, bool for_writing,
                   qm_store **ret, GError **error)
{
    image_file *f = g_atomic_rc_box_new0(image_file);

    f->store = (qm_store){.ops = &store_ops,
                          .capacity = INT64_MAX / 2,
                          .align = dir->remote ? 4096 : 512,
                          .max_transfer = MAX_TRANSFER};
    f->name = file_name(image_id);
    f->flags = (for_writing ? O_RDWR : O_RDONLY) | (dir->remote ? O_DIRECT : 0);
    f->durable = dir->nfs;
    f->wake = -1;
    f->done = g_async_queue_new_full(free_request);
    f->lanes = g_async_queue_new_full(free_lane);
    for (int i = 0; i < (dir->remote ? THREADS : 1); i++)
        g_async_queue_push(f->lanes, new_lane(dir));
    if ((for_writing && !create_file(dir, f, error)) ||
        (dir->remote && !start_threads(dir, f, error))) {
        qm__dir_image_close(&f->store);
        return false;
    }
    /* The last writes must not have to open a lane while the guest is paused.
     */
    for (int i = 0; for_writing && dir->remote && i < THREADS; i++)
        (void) submit(&f->store, (request){.run = run_open}, NULL);
    *ret = &f->store;
    return true;
}

void
qm__dir_image_close(qm_store *store)
{
    image_file *f = (image_file *) store;

    g_atomic_int_set(&f->closed, 1);
    if (f->threads != NULL)
        g_thread_pool_free(f->threads, FALSE, FALSE);
    g_atomic_rc_box_release_full(f, clear_file);
}
