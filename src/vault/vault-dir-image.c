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
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include "base/fs-cache.h"
#include "base/timeouts.h"
#include "vault-dir.h"

#define MAX_TRANSFER (1024 * 1024)
#define THREADS      8

/* Reference counted: a blocked request keeps it after it was closed. */
typedef struct {
    qm_store store;
    qm_dir dir; /* with its own descriptor */
    char *name;
    int flags;
    GMutex opening;       /* guards fd */
    int fd;               /* -1: the writer has not created it yet */
    GThreadPool *threads; /* NULL: requests run in the caller */
    GAsyncQueue *done;    /* requests whose callback is due */
    int wake;             /* eventfd: done is not empty */
    unsigned flushes;     /* of store_flush(), still pending */
    GError *flush_error;
} image_file;

typedef struct request {
    bool (*run)(image_file *f, const struct request *r, GError **error);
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
clear_file(void *data)
{
    image_file *f = data;
    const int fds[] = {f->fd, f->dir.fd, f->wake};

    for (size_t i = 0; i < G_N_ELEMENTS(fds); i++)
        if (fds[i] >= 0)
            (void) close(fds[i]); /* flushed where it mattered */
    g_async_queue_unref(f->done);
    g_mutex_clear(&f->opening);
    g_clear_error(&f->flush_error);
    g_free(f->name);
}

/* --- system calls -------------------------------------------------------- */

/* false without an error: it does not exist yet. */
static bool
find_file(image_file *f, GError **error)
{
    bool found;

    g_mutex_lock(&f->opening);
    if (f->fd < 0) {
        qm__fs_revalidate_dir(f->dir.fd);
        f->fd = qm__dir_open_file(&f->dir, f->name, f->flags);
        if (f->fd < 0 && errno != ENOENT)
            (void) qm__dir_failed("opening", f->name, error);
    }
    found = f->fd >= 0;
    g_mutex_unlock(&f->opening);
    return found;
}

static bool
run_read(image_file *f, const request *r, GError **error)
{
    if (find_file(f, error))
        return qm__dir_read_at(f->fd, f->name, r->offset, r->iov->iov_base,
                               r->iov->iov_len, error);
    memset(r->iov->iov_base, 0, r->iov->iov_len);
    return *error == NULL;
}

static bool
run_write(image_file *f, const request *r, GError **error)
{
    off_t offset = r->offset;
    bool ok = true;

    for (int i = 0; ok && i < r->n_iov; i++) {
        ok = qm__dir_write_at(f->fd, f->name, offset, r->iov[i].iov_base,
                              r->iov[i].iov_len, error);
        offset += (off_t) r->iov[i].iov_len;
    }
    /* The record will need the space that a dead image takes. */
    if (g_error_matches(*error, QM_ERROR, QM_ERROR_NO_SPACE))
        (void) !ftruncate(f->fd, 0);
    return ok;
}

static bool
run_flush(image_file *f, const request *r, GError **error)
{
    return fsync(f->fd) == 0 || qm__dir_failed("flushing", f->name, error);
}

static void
run_in_thread(void *data, void *file)
{
    image_file *f = file;
    request *r = data;

    (void) r->run(f, r, &r->error); /* the callback gets the error */
    g_async_queue_push(f->done, r);
    (void) eventfd_write(f->wake, 1); /* cannot overflow */
    g_atomic_rc_box_release_full(f, clear_file);
}

/* --- the store ----------------------------------------------------------- */

static void
complete(request *r)
{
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
        (void) r->run(f, r, &r->error); /* the callback gets the error */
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
    eventfd_t count;
    request *r;

    (void) eventfd_read(f->wake, &count); /* may be empty */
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
    int fd = openat(dir->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = fd < 0 ? NULL : fdopendir(fd);
    struct dirent *e;

    if (d == NULL) {
        if (fd >= 0)
            (void) close(fd);
        return; /* costs space, nothing else */
    }
    while ((e = readdir(d)) != NULL)
        if (g_str_has_prefix(e->d_name, QM_DIR_IMAGE) &&
            strcmp(e->d_name, keep) != 0 &&
            g_ascii_strtoull(e->d_name + strlen(QM_DIR_IMAGE), NULL, 10) <=
                image_id)
            (void) unlinkat(dir->fd, e->d_name, 0); /* likewise */
    (void) closedir(d);
}

void
qm__dir_image_trim(const qm_dir *dir, uint64_t image_id)
{
    remove_images(dir, image_id, "");
}

/* Releases up to 0.2.0 do not revalidate a name that they found missing. */
void
qm__dir_image_announce(const qm_dir *dir, uint64_t image_id)
{
    g_autofree char *name = file_name(image_id);
    int fd = dir->nfs ? qm__dir_open_file(dir, name, O_WRONLY | O_CREAT) : -1;

    if (fd >= 0)
        (void) close(fd); /* nothing was written */
}

/* Older images are stale as soon as a new one is begun. */
static bool
create_file(image_file *f, GError **error)
{
    remove_images(&f->dir, UINT64_MAX, f->name);
    f->fd = qm__dir_open_file(&f->dir, f->name, f->flags | O_CREAT | O_TRUNC);
    if (f->fd < 0)
        return qm__dir_failed("creating", f->name, error);
    return fsync(f->dir.fd) == 0 ||
           qm__dir_failed("flushing the directory of", f->name, error);
}

static bool
start_threads(image_file *f, GError **error)
{
    g_autoptr(GError) why = NULL;

    f->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (f->wake < 0)
        return qm__dir_failed("opening", f->name, error);
    f->threads = g_thread_pool_new(run_in_thread, f, THREADS, TRUE, &why);
    if (why != NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_IO, "opening %s: %s", f->name,
                    why->message);
    return why == NULL;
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
    f->fd = f->wake = -1;
    f->done = g_async_queue_new_full(free_request);
    g_mutex_init(&f->opening);
    f->dir = *dir;
    f->dir.fd = fcntl(dir->fd, F_DUPFD_CLOEXEC, 0);
    if ((f->dir.fd < 0 && !qm__dir_failed("opening", f->name, error)) ||
        (for_writing && !create_file(f, error)) ||
        (dir->remote && !start_threads(f, error))) {
        qm__dir_image_close(&f->store);
        return false;
    }
    *ret = &f->store;
    return true;
}

void
qm__dir_image_close(qm_store *store)
{
    image_file *f = (image_file *) store;

    if (f->threads != NULL)
        g_thread_pool_free(f->threads, FALSE, FALSE);
    g_atomic_rc_box_release_full(f, clear_file);
}
