/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/prctl.h>
#include <glib.h>
#include "title.h"

#define STAT_ARG_START 48 /* field of /proc/PID/stat, counted from 1 */

size_t
qm__title_size(void)
{
    g_autofree char *stat = NULL;
    char *p = g_file_get_contents("/proc/self/stat", &stat, NULL, NULL)
                  ? strrchr(stat, ')')
                  : NULL;
    uintptr_t start = (uintptr_t) program_invocation_name;

    for (int field = 2; p != NULL && field < STAT_ARG_START; field++)
        p = strchr(p + 1, ' ');
    if (p == NULL || g_ascii_strtoull(p, &p, 10) != start)
        return 0;
    return (size_t) (g_ascii_strtoull(p, NULL, 10) - start);
}

void
qm__title_set(size_t size, const char *name, const char *program,
              const char *argument)
{
    char *title = program_invocation_name, *slash;
    size_t used;

    (void) prctl(PR_SET_NAME, name);
    if (size == 0)
        return;
    memset(title, 0, size);
    used = g_strlcpy(title, program, size) + 1;
    if (used < size)
        (void) g_strlcpy(title + used, argument, size - used);
    slash = strrchr(title, '/');
    program_invocation_short_name = slash != NULL ? slash + 1 : title;
}
