/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One slow call says little about a server: it may be a large flush, or wait
 * for another client's delegation.  statfs() does neither, and is not cached.
 *
 * The probe's process locks /run/quickmig/probe-DEVICE until it has the answer.
 * The length of that lock is the time when it began, so one fcntl() reads both,
 * and nothing stale can remain.
 */
#include "config.h"
#include <fcntl.h>
#include <sys/vfs.h>
#include "fd.h"
#include "io-helper.h"
#include "mount-probe.h"
#include "runtime.h"

static int
open_lock(const qm_mount *mount, int flags)
{
    g_autofree char *path =
        g_strdup_printf("%s/probe-%s", qm__run_dir(), mount->device);

    return open(path, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
}

static int64_t
run_probe(const qm_io_call *call, void *dir)
{
    struct statfs fs;

    return statfs(dir, &fs);
}

/* Users other than root send none: their calls just time out. */
void
qm__mount_probe(const qm_mount *mount)
{
    struct flock lock = {.l_type = F_WRLCK, .l_len = g_get_monotonic_time()};
    g_auto(qm_fd) fd = qm__runtime_prepare(NULL, NULL)
                           ? open_lock(mount, O_RDWR | O_CREAT | O_NOFOLLOW)
                           : -1;

    if (fd < 0)
        return;
    if (fcntl(fd, F_OFD_SETLK, &lock) == 0)
        qm__io_detach(&(qm_io_call){.run = run_probe, .fd = fd}, mount->dir);
}

int64_t
qm__mount_silence(const qm_mount *mount)
{
    struct flock lock = {.l_type = F_RDLCK, .l_len = 1};
    g_auto(qm_fd) fd = open_lock(mount, O_RDONLY);
    bool pending;

    if (fd < 0)
        return 0;
    pending = fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    return pending ? g_get_monotonic_time() - lock.l_len : 0;
}
