/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "proc.h"

char *
qm__read_text(const char *format, ...)
{
    g_autofree char *path = NULL;
    char *text;
    va_list args;

    va_start(args, format);
    path = g_strdup_vprintf(format, args);
    va_end(args);
    return g_file_get_contents(path, &text, NULL, NULL) ? g_strstrip(text)
                                                        : NULL;
}

uint64_t
qm__read_labelled(const char *path, const char *label)
{
    g_autofree char *text = qm__read_text("%s", path);
    const char *at = text != NULL ? strstr(text, label) : NULL;

    return at != NULL ? g_ascii_strtoull(at + strlen(label), NULL, 10) : 0;
}

/* Field 2 is the command's name, which may contain anything. */
const char *
qm__stat_find(const char *stat, qm_stat_field field)
{
    const char *at = strrchr(stat, ')');

    for (unsigned i = 2; at != NULL && i < field; i++)
        at = strchr(at + 1, ' ');
    return at != NULL ? at + 1 : "";
}

uint64_t
qm__proc_stat(const char *pid, qm_stat_field field)
{
    g_autofree char *stat = qm__read_text("/proc/%s/stat", pid);

    return stat != NULL ? g_ascii_strtoull(qm__stat_find(stat, field), NULL, 10)
                        : 0;
}
