/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Tells the cluster, once, what does not change while this host is up: its
 * capacity and its key.  On a thread of its own, because Pacemaker may take its
 * time, or be started later than quickmigd, and moves do not wait for this.
 */
#include "config.h"
#include <sys/sysinfo.h>
#include "rating/capacity.h"
#include "pacemaker/cluster.h"
#include "base/log.h"
#include "node.h"
#include "ops/remote/channel.h"
#include "base/timeouts.h"

#define AT_MOST (60 * QM_S)
#define AGAIN   (30 * QM_S)

static bool
publish_capacity(const char *node, GError **error)
{
    struct sysinfo info;
    int64_t cpu, memory;

    if (sysinfo(&info) != 0)
        return true; /* never seen; then nobody knows */
    qm__capacity_of_host((unsigned) get_nprocs(),
                         (uint64_t) info.totalram * info.mem_unit, &cpu,
                         &memory);
    return qm__cluster_publish_capacity(node, cpu, memory,
                                        qm__deadline_in(AT_MOST), error);
}

static gpointer
run(gpointer data)
{
    g_autofree char *node = data;
    g_autoptr(GError) why = NULL;

    while (!publish_capacity(node, &why) ||
           !qm__channel_publish_key(node, qm__deadline_in(AT_MOST), &why)) {
        qm__info("%s; trying again", why->message);
        g_clear_error(&why);
        g_usleep((gulong) AGAIN);
    }
    return NULL;
}

void
qm__publish_host(const char *node)
{
    GThread *thread = g_thread_try_new("qm-publish", run, g_strdup(node), NULL);

    if (thread != NULL)
        g_thread_unref(thread); /* ends by itself, or with the daemon */
}
