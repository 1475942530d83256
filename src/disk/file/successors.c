/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt announces neither a snapshot nor a pivot beforehand, but the new
 * file exists before QEMU switches to it, and what the guest has flushed is in
 * it.  So the storage itself tells, however soon the node has failed: an
 * overlay names the disk in its header, and a copy has its data.
 *
 * Invariant: storage that the VM does not use delays it by SPARE at most.
 */
#include "config.h"
#include <errno.h>
#include <limits.h>
#include <string.h>
#include "base/each.h"
#include "base/fs-cache.h"
#include "base/timeouts.h"
#include "disk/successors.h"
#include "domain/sources.h"
#include "image-sample.h"

/* For all but the disks' own directories. */
#define SPARE       (2 * QM_S)
#define SPARE_FILES 2000
#define CHAIN_MAX   8 /* unrecorded overlays on one disk */

typedef struct {
    const qm_disk *source;
    const qm_disk *layer; /* NULL: it has no path */
    qm_image_file *file;  /* NULL: it is no file */
} top;

typedef struct {
    const qm_successor_search *request;
    GArray *tops;
    GQueue pending;   /* directories */
    GHashTable *seen; /* owns them */
    int64_t deadline; /* for the present one */
    unsigned left;    /* entries that may still be checked */
    GArray *found;
} search;

static int64_t
mtime_us(const struct stat *st)
{
    return st->st_mtim.tv_sec * QM_S + st->st_mtim.tv_nsec / 1000;
}

static bool
is_same_file(const char *a, const char *b)
{
    g_autofree char *one = qm__path_resolve(a), *other = qm__path_resolve(b);

    return one != NULL && g_strcmp0(one, other) == 0;
}

/* --- one file ------------------------------------------------------------ */

/* The header has a URL or JSON for a server, in libvirt's spelling. */
static bool
names_server(const char *backing, const qm_disk *disk)
{
    const char *socket = strchr(disk->source, ':');
    g_auto(GStrv) words = NULL;

    if (socket != NULL && socket[1] == '/' && socket[2] != '/')
        return strstr(backing, socket + 1) != NULL;
    if (disk->export == NULL)
        return false;
    words = g_strsplit(disk->export, "/", -1);
    for (char **word = words; *word != NULL; word++)
        if (strstr(backing, *word) == NULL)
            return false;
    return true;
}

/* @f with its chain down to @t; NULL: that is not below it. */
static qm_disk *
as_overlay(const search *s, const qm_image_file *f, const top *t, int depth)
{
    const char *backing = f->header.backing;
    g_autofree char *path =
        backing != NULL ? qm__qcow2_path(f->path, backing) : NULL;
    g_autoptr(qm_image_file) next = NULL;
    g_autoptr(qm_disk) below = NULL;

    if (backing == NULL || depth == CHAIN_MAX)
        return NULL;
    if (path == NULL ? names_server(backing, t->source)
                     : t->layer != NULL && is_same_file(path, t->layer->path))
        return qm__source_new(t->source->target, f->path, "qcow2", t->source);
    if (path != NULL && g_strcmp0(f->header.backing_format, "qcow2") == 0)
        next = qm__image_file_open(path, false, s->deadline);
    below = next != NULL ? as_overlay(s, next, t, depth + 1) : NULL;
    return below != NULL
               ? qm__source_new(t->source->target, f->path, "qcow2", below)
               : NULL;
}

/* An empty overlay has nothing that the disk lacks. */
static qm_disk *
as_successor(const search *s, const qm_image_file *f, const top *t)
{
    g_autoptr(qm_disk) overlay = NULL;

    if (t->file != NULL && t->file->st.st_dev == f->st.st_dev &&
        mtime_us(&f->st) < mtime_us(&t->file->st))
        return NULL;
    overlay = as_overlay(s, f, t, 0);
    if (overlay != NULL)
        return qm__image_file_is_empty(f) ? NULL : g_steal_pointer(&overlay);
    return t->file != NULL && qm__image_file_is_copy(f, t->file)
               ? qm__source_new(t->source->target, f->path,
                                f->header.qcow2 ? "qcow2" : "raw", NULL)
               : NULL;
}

static bool
is_known(const search *s, const char *path)
{
    QM_EACH_IN (const qm_disk, l, s->request->layers)
        if (l->path != NULL && is_same_file(path, l->path))
            return true;
    return false;
}

/* Opening it gets attributes that no cache has outdated. */
static void
examine(search *s, const char *path)
{
    g_autoptr(qm_image_file) f = qm__image_file_open(path, false, s->deadline);

    if (f == NULL || mtime_us(&f->st) <= s->request->after_us ||
        is_known(s, path))
        return;
    for (guint i = 0; i < s->tops->len; i++) {
        qm_successor one = {as_successor(s, f, &g_array_index(s->tops, top, i)),
                            mtime_us(&f->st)};

        if (one.source != NULL)
            g_array_append_val(s->found, one);
    }
}

/* --- directories --------------------------------------------------------- */

/* Takes @dir. */
static void
enqueue(search *s, char *dir)
{
    if (dir == NULL || g_hash_table_contains(s->seen, dir)) {
        g_free(dir);
        return;
    }
    g_hash_table_add(s->seen, dir);
    g_queue_push_tail(&s->pending, dir);
}

/* The failed node has not given its files back to root.  So this passes over
 * vaults, backups and the disks of stopped VMs.  A static label has its own
 * user. */
static bool
qemu_may(const search *s, const struct stat *st, mode_t bits)
{
    bool may = s->request->qemu_uid == 0 ||
               st->st_uid == s->request->qemu_uid || (st->st_mode & bits) != 0;

    for (guint i = 0; !may && st->st_uid != 0 && i < s->tops->len; i++) {
        const qm_image_file *f = g_array_index(s->tops, top, i).file;

        may = f != NULL && f->st.st_uid == st->st_uid;
    }
    return may;
}

/* Fails only if its server hangs. */
static bool
scan(search *s, const char *dir, GError **error)
{
    g_autoptr(qm_share) share = qm__share_new(dir, s->deadline);
    g_auto(GStrv) names = NULL;
    struct stat st;

    qm__fs_revalidate(share, dir);
    names = qm__share_list(share, AT_FDCWD, dir);
    if (names == NULL)
        return errno != ETIMEDOUT ||
               qm__share_failed(share, "cannot list", dir, error);
    for (char **name = names; *name != NULL && s->left > 0; name++, s->left--) {
        g_autofree char *path = g_build_filename(dir, *name, NULL);

        if (qm__passed(s->deadline)) {
            errno = ETIMEDOUT;
            return qm__share_failed(share, "cannot list", dir, error);
        }
        if (qm__share_fstatat(share, AT_FDCWD, path, &st,
                              AT_SYMLINK_NOFOLLOW) != 0)
            continue;
        if (S_ISDIR(st.st_mode) && qemu_may(s, &st, S_IXGRP | S_IXOTH))
            enqueue(s, g_steal_pointer(&path));
        else if (S_ISREG(st.st_mode) && qemu_may(s, &st, S_IWGRP | S_IWOTH))
            examine(s, path);
    }
    return true;
}

/* The mount point of @path, as on DRBD; on the root file system, its directory.
 */
static char *
root_of(const GPtrArray *mounts, const char *path)
{
    const char *root = "/";

    QM_EACH_IN (const qm_mount, m, mounts)
        if (g_str_has_prefix(path, m->dir) && path[strlen(m->dir)] == '/' &&
            strlen(m->dir) > strlen(root))
            root = m->dir;
    return strlen(root) > 1 ? g_strdup(root) : g_path_get_dirname(path);
}

static void
enqueue_mounts(search *s)
{
    g_autoptr(GPtrArray) mounts = qm__mounts_read();

    for (guint i = 0; i < s->tops->len; i++) {
        const qm_image_file *f = g_array_index(s->tops, top, i).file;

        if (f != NULL)
            enqueue(s, root_of(mounts, f->path));
    }
    if (s->request->vault_dir != NULL)
        enqueue(s, root_of(mounts, s->request->vault_dir));
    QM_EACH_IN (const qm_mount, m, mounts)
        if (m->kind == QM_FS_SHARED)
            enqueue(s, g_strdup(m->dir));
}

/* --- all of it ----------------------------------------------------------- */

static bool
add_top(search *s, const qm_disk *source, GError **error)
{
    top t = {.source = source};

    QM_EACH_IN (const qm_disk, l, s->request->layers)
        if (l->use == QM_USE_EXCLUSIVE && l->depth == 0 && l->path != NULL &&
            t.layer == NULL && strcmp(l->target, source->target) == 0)
            t.layer = l;
    errno = 0;
    if (t.layer != NULL && !t.layer->device)
        t.file = qm__image_file_open(t.layer->path,
                                     g_strcmp0(source->format, "qcow2") != 0,
                                     s->deadline);
    if (t.layer != NULL && t.file == NULL && errno == ETIMEDOUT) {
        g_autoptr(qm_share) share = qm__share_new(t.layer->path, s->deadline);

        errno = ETIMEDOUT;
        return qm__share_failed(share, "cannot open", t.layer->path, error);
    }
    if (t.file != NULL)
        enqueue(s, g_path_get_dirname(t.file->path));
    g_array_append_val(s->tops, t);
    return true;
}

static void
clear_top(void *data)
{
    g_clear_pointer(&((top *) data)->file, qm__image_file_close);
}

static void
clear_successor(void *data)
{
    qm__disk_unref(((qm_successor *) data)->source);
}

static int
newest_first(const void *a, const void *b)
{
    const qm_successor *one = a, *other = b;

    return (one->mtime_us < other->mtime_us) -
           (one->mtime_us > other->mtime_us);
}

bool
qm__successors_find(const qm_successor_search *request, GArray **ret,
                    GError **error)
{
    g_autoptr(GArray) tops = g_array_new(FALSE, FALSE, sizeof(top));
    g_autoptr(GArray) found = g_array_new(FALSE, FALSE, sizeof(qm_successor));
    g_autoptr(GHashTable) seen =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    search s = {request,           tops,     G_QUEUE_INIT, seen,
                request->deadline, UINT_MAX, found};
    bool ok = true;

    g_array_set_clear_func(tops, clear_top);
    g_array_set_clear_func(found, clear_successor);
    QM_EACH_IN (const qm_disk, source, request->tops)
        ok = ok && add_top(&s, source, error);
    for (guint own = s.pending.length; ok && own > 0; own--)
        ok = scan(&s, g_queue_pop_head(&s.pending), error);
    enqueue_mounts(&s);
    s.deadline = MIN(qm__deadline_in(SPARE), request->deadline);
    s.left = SPARE_FILES;
    while (ok && s.pending.length > 0 && s.left > 0 && !qm__passed(s.deadline))
        (void) scan(&s, g_queue_pop_head(&s.pending), NULL); /* not needed */
    g_queue_clear(&s.pending);
    g_array_sort(found, newest_first);
    if (ok)
        *ret = g_steal_pointer(&found);
    return ok;
}

bool
qm__successor_is_in_use(const char *path, int64_t deadline)
{
    g_autoptr(qm_image_file) f = qm__image_file_open(path, true, deadline);

    return f != NULL && qm__image_file_is_locked(f);
}
