/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: only the mount table and links on local file systems are read, so
 * nothing here waits for a server.
 */
#include "config.h"
#include <string.h>
#include "each.h"
#include "mounts.h"

#define LINKS_MAX 40 /* as in the kernel */

static qm_fs_kind
kind_of(const char *type)
{
    static const char *const shared[] = {
        "nfs",  "nfs4",  "cifs",           "smb3",           "ceph",
        "gfs2", "ocfs2", "gpfs",           "lustre",         "beegfs",
        "afs",  "9p",    "fuse.glusterfs", "fuse.ceph-fuse", NULL};
    /* An access below an automount point waits for its server, too. */
    static const char *const opaque[] = {"fuse", "virtiofs", "autofs", NULL};

    if (g_strv_contains(shared, type))
        return QM_FS_SHARED;
    return g_strv_contains(opaque, type) || g_str_has_prefix(type, "fuse.")
               ? QM_FS_FUSE
               : QM_FS_LOCAL;
}

static void
clear_mount(gpointer data)
{
    qm_mount *m = data;

    g_free(m->dir);
    g_free(m->source);
    g_free(m->device);
}

void
qm__mount_unref(qm_mount *mount)
{
    if (mount != NULL)
        g_atomic_rc_box_release_full(mount, clear_mount);
}

/* ID PARENT DEVICE ROOT DIR OPTIONS... - TYPE SOURCE OPTIONS */
static void
add_line(GPtrArray *mounts, const char *line)
{
    const char *dash = strstr(line, " - ");
    g_auto(GStrv) head = g_strsplit(line, " ", 6);
    g_auto(GStrv) tail = g_strsplit(dash != NULL ? dash + 3 : "", " ", 3);
    qm_mount *m;

    if (g_strv_length(head) < 6 || g_strv_length(tail) < 2)
        return;
    m = g_atomic_rc_box_new0(qm_mount);
    m->device = g_strdup(head[2]);
    m->dir = g_strcompress(head[4]);
    m->source = g_strcompress(tail[1]);
    m->kind = kind_of(tail[0]);
    g_ptr_array_add(mounts, m);
}

GPtrArray *
qm__mounts_parse(const char *text)
{
    GPtrArray *mounts =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__mount_unref);
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);

    for (char **line = lines; *line != NULL; line++)
        add_line(mounts, *line);
    return mounts;
}

/* Without a free descriptor, the last table stands in: an empty one would make
 * a hung mount look local. */
GPtrArray *
qm__mounts_read(void)
{
    static GMutex mutex;
    static char *last;
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&mutex);
    char *text;

    if (g_file_get_contents("/proc/self/mountinfo", &text, NULL, NULL)) {
        g_free(last);
        last = text;
    }
    return qm__mounts_parse(last != NULL ? last : "");
}

/* "/" never matches: no process outlasts a root file system that hangs. */
qm_mount *
qm__mounts_find(const GPtrArray *mounts, const char *path)
{
    qm_mount *best = NULL;

    QM_EACH_IN (qm_mount, m, mounts) {
        size_t length = strlen(m->dir);

        if (length > 1 && strncmp(path, m->dir, length) == 0 &&
            (path[length] == '/' || path[length] == '\0') &&
            (best == NULL || length >= strlen(best->dir)))
            best = m;
    }
    return best != NULL && best->kind != QM_FS_LOCAL ? best : NULL;
}

/* NULL: there is no link before the first remote mount. */
static char *
follow_first_link(const GPtrArray *mounts, const char *path)
{
    for (const char *end = path; *end != '\0';) {
        g_autofree char *head = NULL, *link = NULL, *dir = NULL, *rest = NULL;

        end = strchrnul(end + 1, '/');
        head = g_strndup(path, (gsize) (end - path));
        if (qm__mounts_find(mounts, head) != NULL)
            break;
        link = g_file_read_link(head, NULL);
        if (link == NULL)
            continue;
        dir = g_path_get_dirname(head);
        rest = g_strconcat(link, end, NULL);
        return g_canonicalize_filename(rest, dir);
    }
    return NULL;
}

qm_mount *
qm__remote_mount(const char *path)
{
    g_autoptr(GPtrArray) mounts = qm__mounts_read();
    g_autofree char *real = g_canonicalize_filename(path, NULL);
    qm_mount *m;

    for (int i = 0; i < LINKS_MAX; i++) {
        char *next = follow_first_link(mounts, real);

        if (next == NULL)
            break;
        g_free(real);
        real = next;
    }
    m = qm__mounts_find(mounts, real);
    return m != NULL ? g_atomic_rc_box_acquire(m) : NULL;
}
