/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "capacity.h"
#include "host-memory.h"

uint64_t
qm__meminfo(const char *name)
{
    g_autofree char *text = NULL;
    const char *at = g_file_get_contents("/proc/meminfo", &text, NULL, NULL)
                         ? strstr(text, name)
                         : NULL;

    return at != NULL ? g_ascii_strtoull(at + strlen(name), NULL, 10) / 1024
                      : 0;
}

uint64_t
qm__guest_memory_limit(const qm_cib_node *node)
{
    const char *set =
        node != NULL ? qm__attr(node->utilization, "memory") : NULL;
    int64_t chosen = set != NULL ? g_ascii_strtoll(set, NULL, 10) : 0;
    uint64_t total = qm__meminfo("MemTotal:");
    int64_t cpus, ram;

    if (total == 0)
        return UINT64_MAX;
    qm__capacity_of_host(0, total << 20, &cpus, &ram);
    return (uint64_t) MAX(ram + (int64_t) qm__meminfo("SwapTotal:"), chosen);
}
