/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A node that died has left locks on disk images which are files.  A file
 * server gives them back when the node's lease has run out, 90 s later with
 * NFS as it is usually set up; until then QEMU does not start.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>
#include "base/fail.h"
#include "engine/access/file/nfs-unblock.h"
#include "fencing-file.h"
#include "engine/engine-private.h"
#include "engine/give-way.h"
#include "base/share.h"
#include "engine/data/disk-state.h"

/* Bytes on which QEMU has a lock when it writes, and when it lets nobody else
 * do so.  Disks that are read only, or shared on purpose, have one of them. */
#define WRITES 101
#define ALONE  201

#define LOOK_AGAIN (500 * QM_MS)

static bool
has_lock(qm_share *s, int fd, off_t at)
{
    struct flock lock = {
        .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = at, .l_len = 1};

    return qm__share_lock(s, fd, F_OFD_GETLK, &lock) == 0 &&
           lock.l_type != F_UNLCK;
}

/* QEMU reports any error but a server that hangs. */
static bool
is_locked(const char *path, bool readers, int64_t deadline, bool *ret_locked,
          GError **error)
{
    g_autoptr(qm_share) s = qm__share_new_for_disk(path, deadline);
    int fd = qm__share_openat(s, AT_FDCWD, path, O_RDONLY | O_NONBLOCK, 0);

    *ret_locked = fd >= 0 && (readers || has_lock(s, fd, WRITES)) &&
                  has_lock(s, fd, ALONE);
    return (fd >= 0 && qm__share_close(s, fd) == 0) || errno != ETIMEDOUT ||
           qm__share_failed(s, "checking the locks of", path, error);
}

/* A backup of the stopped VM ends when it sees this start in the record. */
static bool
may_have_reader(qm_engine *e, const char *path)
{
    g_autoptr(GPtrArray) layers = NULL;

    if (e->sources->data.job == NULL ||
        !qm__engine_layers(e, NULL, &layers, NULL))
        return false;
    QM_EACH_IN (const qm_disk, l, layers)
        if (l->use == QM_USE_EXCLUSIVE && g_strcmp0(l->path, path) == 0)
            return true;
    return false;
}

static bool
await_file(qm_engine *e, const char *path, GError **error)
{
    int64_t began = qm__now();
    bool readers = may_have_reader(e, path), locked, waited = false;

    while (is_locked(path, readers, e->t.work, &locked, error)) {
        if (!locked) {
            if (waited)
                qm__engine_report(e, "disks", "%s is free after %" PRIi64 " s",
                                  path, (qm__now() - began) / QM_S);
            return true;
        }
        if (qm__remaining(e->t.work) < LOOK_AGAIN)
            return qm__fail(
                error, QM_ERROR_BUSY,
                "%s is still locked by a failed node or another process; "
                "shorten the file server's lease, or stop that process",
                path);
        if (!waited)
            qm__engine_report(e, "disks",
                              "%s is locked: waiting until its file server "
                              "releases a failed node's locks",
                              path);
        waited = true;
        if (qm__job_wait(e, LOOK_AGAIN, INT64_MAX, error) != QM_WAIT_DONE)
            return false;
    }
    return false;
}

bool
qm__engine_await_locks(qm_engine *e, bool boot, GError **error)
{
    g_autoptr(GPtrArray) paths = qm__engine_disk_paths(e, boot);

    for (guint i = 0; i < paths->len; i++)
        if (!await_file(e, paths->pdata[i], error))
            return false;
    return true;
}
