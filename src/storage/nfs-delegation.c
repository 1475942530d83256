/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A migration's destination opens the disks for writing only when the guest is
 * paused.  If the source has a delegation then, the server recalls it and
 * answers NFS4ERR_DELAY, and Linux sleeps for 100 ms before it tries again.  A
 * server grants none while another client has the file open for writing.
 *
 * Invariant: the file is neither written nor locked.
 */
#include "config.h"
#include <linux/magic.h>
#include "base/share.h"
#include "nfs-delegation.h"

struct qm_nfs_recall {
    qm_share *io;
    int fd;
};

qm_nfs_recall *
qm__nfs_recall(const char *path)
{
    qm_nfs_recall r = {.io = qm__share_new(path, QM_SHARE_BRIEFLY), .fd = -1};
    struct statfs fs;

    if (qm__share_statfs(r.io, path, &fs) == 0 && fs.f_type == NFS_SUPER_MAGIC)
        r.fd = qm__share_openat(r.io, AT_FDCWD, path,
                                O_RDWR | O_DIRECT | O_NONBLOCK, 0);
    if (r.fd >= 0)
        return g_memdup2(&r, sizeof r);
    qm__share_free(r.io);
    return NULL;
}

void
qm__nfs_recall_free(void *recall)
{
    qm_nfs_recall *r = recall;

    if (r == NULL)
        return;
    (void) qm__share_close(r->io, r->fd); /* nothing was written */
    qm__share_free(r->io);
    g_free(r);
}
