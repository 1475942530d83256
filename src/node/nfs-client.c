/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Publishes this node's NFS client owners, so that a survivor can end its
 * leases.  They stay published while nothing is mounted, because each change
 * runs Pacemaker's scheduler.
 */
#include "config.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "nfs-client.h"
#include "pacemaker/nfs-clients.h"
#include "storage/nfs-mount.h"

#define POLL    (5 * QM_S)
#define VERIFY  (300 * QM_S) /* the CIB may have been replaced */
#define AT_MOST (30 * QM_S)

static gpointer
run(gpointer node)
{
    g_auto(GStrv) published = NULL;
    int64_t verify_at = 0;

    for (;; g_usleep(POLL)) {
        g_autoptr(GPtrArray) mounts = qm__nfs_mounts(NULL);
        g_auto(GStrv) owners = mounts->len > 0 ? qm__nfs_own_owners() : NULL;
        g_autoptr(GError) why = NULL;

        if (owners == NULL || (published != NULL && !qm__passed(verify_at) &&
                               g_strv_equal((const char *const *) owners,
                                            (const char *const *) published)))
            continue;
        if (!qm__nfs_publish(node, owners, qm__deadline_in(AT_MOST), &why)) {
            qm__info("cannot publish this node's NFS client name: %s",
                     why->message);
            continue;
        }
        g_strfreev(published);
        published = g_steal_pointer(&owners);
        verify_at = qm__deadline_in(VERIFY);
    }
    return NULL;
}

void
qm__nfs_client_watch(const char *node)
{
    g_thread_unref(g_thread_new("qm-nfs", run, g_strdup(node)));
}
