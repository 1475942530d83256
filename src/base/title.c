/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/prctl.h>
#include <glib.h>
#include "proc.h"
#include "title.h"

size_t
qm__title_size(void)
{
    uint64_t start = (uintptr_t) program_invocation_name;
    uint64_t end = qm__proc_stat("self", QM_STAT_ARG_END);

    return end > start && qm__proc_stat("self", QM_STAT_ARG_START) == start
               ? (size_t) (end - start)
               : 0;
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
