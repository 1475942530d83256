/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <glib.h>
#include "fs-cache.h"

static void
revalidate_at(int dir, const char *name)
{
    struct statx ignored;

    /* The caller's next system call reports any error. */
    (void) statx(dir, name, AT_EMPTY_PATH | AT_STATX_FORCE_SYNC,
                 STATX_BASIC_STATS, &ignored);
}

void
qm__fs_revalidate_dir(int dir)
{
    revalidate_at(dir, "");
}

void
qm__fs_revalidate(const char *path)
{
    for (const char *end = path; *end != '\0';) {
        g_autofree char *prefix = NULL;

        end = strchrnul(end + 1, '/');
        prefix = g_strndup(path, (size_t) (end - path));
        revalidate_at(AT_FDCWD, prefix);
    }
}
