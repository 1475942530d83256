/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <glib.h>
#include "fs-cache.h"

static int64_t
run_statx(const qm_io_call *call, void *name)
{
    struct statx ignored;

    return statx(call->fd, name, AT_EMPTY_PATH | AT_STATX_FORCE_SYNC,
                 STATX_BASIC_STATS, &ignored);
}

static void
revalidate_at(qm_share *s, int dir, const char *name)
{
    qm_io_call call = {.run = run_statx, .fd = dir, .length = strlen(name) + 1};

    /* The caller's next system call reports any error. */
    if (qm__share_mount(s) != NULL)
        (void) qm__share_call(s, &call, name, NULL);
}

void
qm__fs_revalidate_here(int fd)
{
    char itself[] = "";

    (void) run_statx(&(qm_io_call){.fd = fd}, itself); /* as above */
}

void
qm__fs_revalidate_fd(qm_share *s, int fd)
{
    revalidate_at(s, fd, "");
}

void
qm__fs_revalidate(qm_share *s, const char *path)
{
    for (const char *end = path; *end != '\0';) {
        g_autofree char *prefix = NULL;

        end = strchrnul(end + 1, '/');
        prefix = g_strndup(path, (size_t) (end - path));
        revalidate_at(s, AT_FDCWD, prefix);
    }
}
