/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a node says of itself once, when quickmigd starts: what it has for
 * guests.
 *
 *   quickmig-capacity   permanent (CIB): what quickmig wrote as utilization,
 *                       "cpu=N memory=N".  A utilization that differs from it
 *                       is an administrator's, and is left alone.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "change.h"
#include "internal.h"

#define ATTRIBUTE_CAPACITY "quickmig-capacity"

char *
qm__capacity_value(int64_t cpu, int64_t memory)
{
    return g_strdup_printf("cpu=%" PRIi64 " memory=%" PRIi64, cpu, memory);
}

/* Both or none: one that somebody has set makes both his.  They are written one
 * after the other, processors, memory, and last what was written: whoever was
 * interrupted there has left some of @now beside what was there before. */
bool
qm__capacity_is_ours(const char *cpu, const char *memory, const char *ours,
                     const char *now)
{
    const char *before = ours != NULL ? strchr(ours, ' ') : NULL;
    g_autofree char *is =
        g_strdup_printf("cpu=%s memory=%s", cpu != NULL ? cpu : "none",
                        memory != NULL ? memory : "none");
    g_autofree char *begun =
        g_strdup_printf("%.*s%s", (int) strcspn(now, " "), now,
                        before != NULL ? before : " memory=none");

    if (cpu == NULL)
        return memory == NULL;
    return g_strcmp0(is, ours) == 0 || strcmp(is, now) == 0 ||
           strcmp(is, begun) == 0;
}

bool
qm__cluster_publish_capacity(const char *node, int64_t cpu, int64_t memory,
                             int64_t deadline, GError **error)
{
    g_autofree char *value = qm__capacity_value(cpu, memory);
    g_autofree char *cpu_text = g_strdup_printf("%" PRIi64, cpu);
    g_autofree char *memory_text = g_strdup_printf("%" PRIi64, memory);
    const char *now_cpu = NULL, *now_memory = NULL, *ours = NULL;
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_node *configured;

    if (!qm__cib_snapshot(deadline, &cib, error))
        return false;
    configured = qm__cib_node(cib, node);
    if (configured != NULL) {
        now_cpu = qm__attr(configured->utilization, "cpu");
        now_memory = qm__attr(configured->utilization, "memory");
        ours = qm__attr(configured->attributes, ATTRIBUTE_CAPACITY);
    }
    if (!qm__capacity_is_ours(now_cpu, now_memory, ours, value) ||
        (now_cpu != NULL && g_strcmp0(ours, value) == 0))
        return true;
    return qm__node_set_utilization(node, "cpu", cpu_text, deadline, error) &&
           qm__node_set_utilization(node, "memory", memory_text, deadline,
                                    error) &&
           qm__node_set_attribute(node, ATTRIBUTE_CAPACITY, value, deadline,
                                  error);
}
