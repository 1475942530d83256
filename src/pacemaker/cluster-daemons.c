/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Is every node's attribute manager there?  Pacemaker 2.1.5 may not start it
 * again after it has ended.  The node looks healthy then, but it can neither
 * leave the cluster nor tell what starts and moves have to know of it.  Those
 * that run are in a process group of corosync's, which any node can see.
 */
#include "config.h"
#include <string.h>
#include <corosync/cpg.h>
#include "base/bounded.h"
#include "base/fail.h"
#include "internal.h"

#define GROUP "attrd" /* Pacemaker counts the NUL, too */

typedef struct {
    struct cpg_address members[CPG_MEMBERS_MAX];
    int count;
} managers;

static bool
load(void *box, GError **error)
{
    struct cpg_name group = {.length = sizeof GROUP, .value = GROUP};
    cpg_callbacks_t callbacks = {NULL, NULL};
    managers *m = box;
    cpg_handle_t handle;
    cs_error_t rc = cpg_initialize(&handle, &callbacks);

    if (rc == CS_OK) {
        rc = cpg_membership_get(handle, &group, m->members, &m->count);
        (void) cpg_finalize(handle); /* only read */
    }
    if (rc != CS_OK)
        return qm__fail(error, QM_ERROR_IO,
                        "corosync: cannot list Pacemaker's daemons: %s",
                        cs_strerror(rc));
    return true;
}

bool
qm__cluster_attribute_managers(int64_t deadline, GArray **ret_nodes,
                               GError **error)
{
    managers *m = g_atomic_rc_box_new0(managers);
    bool ok = qm__bounded("querying corosync for Pacemaker's daemons", load, m,
                          NULL, deadline, error);

    if (ok) {
        *ret_nodes = g_array_new(FALSE, FALSE, sizeof(uint32_t));
        for (int i = 0; i < m->count && i < CPG_MEMBERS_MAX; i++)
            g_array_append_val(*ret_nodes, m->members[i].nodeid);
    }
    g_atomic_rc_box_release(m);
    return ok;
}
