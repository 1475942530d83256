/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <glob.h>
#include "base/timeouts.h"
#include "nfs-failover.h"
#include "pacemaker/cib.h"
#include "pacemaker/nfs-clients.h"
#include "pacemaker/pool-config.h"
#include "storage/nfs-lease.h"

#define AT_MOST (2 * QM_S) /* for each server */

static void
free_forecast(void *data)
{
    qm_nfs_forecast *f = data;

    g_free(f->mount);
    g_free(f->cause);
    g_free(f->fix);
    g_free(f);
}

static bool
check_node(qm_nfs_server *server, const qm_nfs_client *c, qm_nfs_forecast *f,
           GError **error)
{
    bool known = false;

    if (c->twin != NULL)
        return qm__refuse(error, "%s and %s have the same NFS client name",
                          c->node, c->twin);
    for (char **owner = c->owners; !known && *owner != NULL; owner++)
        if (!qm__nfs_has_lease(server, *owner, &known, error))
            return false;
    if (known)
        return true;
    if (c->owners[0] == NULL) {
        f->fix = g_strdup_printf(
            "on %s, run a current quickmigd, mount with vers=4.2, and leave "
            "nfs.recover_lost_locks off",
            c->node);
        return qm__refuse(error, "%s has not published its NFS client name",
                          c->node);
    }
    f->fix = g_strdup_printf("mount it on %s; if its host name has changed "
                             "since, drain and reboot it",
                             c->node);
    return qm__refuse(error, "the server does not know %s as \"%s\"", c->node,
                      c->owners[0]);
}

/* NFS-Ganesha does not reveal a lease's credentials.  The kernel has this pipe
 * to rpc.gssd for each of its clients that uses Kerberos. */
static bool
check_own_credentials(GError **error)
{
    glob_t found;

    if (glob("{/run,/var/lib/nfs}/rpc_pipefs/nfs/clnt*/gssd", GLOB_BRACE, NULL,
             &found) != 0)
        return true;
    globfree(&found);
    return qm__fail(error, QM_ERROR_IO,
                    "this host uses Kerberos for NFS; with a keytab it does "
                    "so for its lease, even with sec=sys");
}

static bool
can_end(const qm_cib *cib, const qm_nfs_mount *mount, bool nodes,
        qm_nfs_forecast *f, GError **error)
{
    g_autoptr(GPtrArray) clients = qm__nfs_clients(cib);
    int64_t deadline = qm__deadline_in(AT_MOST);
    g_autoptr(qm_nfs_server) server = NULL;

    if (mount->obstacle == NULL && !qm__nfs_ending_enabled(cib))
        return qm__refuse(error, QM_NFS_SWITCH " is off");
    if (!qm__nfs_test_ending(mount, deadline, error) ||
        !qm__nfs_connect(mount, deadline, &server, error))
        return false;
    for (guint i = 0; nodes && i < clients->len; i++) {
        const qm_nfs_client *c = clients->pdata[i];

        if (c->online && !check_node(server, c, f, error))
            return false;
    }
    return check_own_credentials(error);
}

GPtrArray *
qm__nfs_forecasts(const qm_cib *cib, const GPtrArray *paths, bool nodes)
{
    GPtrArray *list = g_ptr_array_new_with_free_func(free_forecast);
    g_autoptr(GPtrArray) mounts = qm__nfs_mounts(paths);

    QM_EACH_IN (const qm_nfs_mount, mount, mounts) {
        qm_nfs_forecast *f = g_new0(qm_nfs_forecast, 1);
        g_autoptr(GError) why = NULL;

        f->mount = g_strdup(mount->dir);
        f->lease_s = mount->lease_s;
        if (!can_end(cib, mount, nodes, f, &why)) {
            f->cause = g_strdup(why->message);
            f->wait = mount->major < 4           ? QM_NFS_WAIT_RETURN
                      : why->code == QM_ERROR_IO ? QM_NFS_WAIT_UNKNOWN
                                                 : QM_NFS_WAIT_LEASE;
        }
        g_ptr_array_add(list, f);
    }
    return list;
}

bool
qm__op_nfs_forecasts(const qm_op_context *ctx, const char *address,
                     GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) paths = g_ptr_array_new(), pools = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(ctx, &cib, error))
        return false;
    pools = qm__pools_of(cib);
    QM_EACH_IN (const qm_pool, pool, pools)
        if (address == NULL || g_str_equal(address, pool->address))
            g_ptr_array_add(paths, pool->address);
    /* The daemons of a new pool's nodes may have only just started. */
    *ret = qm__nfs_forecasts(cib, paths, address == NULL);
    return true;
}

char *
qm__nfs_forecast_text(const qm_nfs_forecast *f)
{
    switch (f->wait) {
    case QM_NFS_WAIT_NONE:
        return g_strdup_printf("a failover ends the fenced node's NFS lease "
                               "instead of waiting %u s",
                               f->lease_s);
    case QM_NFS_WAIT_RETURN:
        return g_strdup(
            "with NFS 3, a failover waits until the failed node is back");
    default:
        return g_strdup_printf(
            "a failover %s about %u s for the failed node's NFS lease: %s",
            f->wait == QM_NFS_WAIT_LEASE ? "waits" : "may wait", f->lease_s,
            f->cause);
    }
}
