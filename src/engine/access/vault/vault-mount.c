/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A vault in a file system that Pacemaker mounts.
 * Invariant: below a mount point where nothing is mounted no vault is taken for
 * the VM's: it would be an old one.  Who may have the file system is decided by
 * Pacemaker and fencing, not here.
 *
 * The cluster's configuration is read for that by a start, a move and a probe;
 * a node's note tells the others.  Never for a vault on NFS or the like: that
 * is where it should be.
 */
#include "config.h"
#include "base/fail.h"
#include "base/url.h"
#include "pacemaker/carrier.h"
#include "pacemaker/cib.h"
#include "engine/engine-private.h"
#include "virt/state-file.h"
#include "vault/vault-storage.h"

#define LOOK_AGAIN (100 * QM_MS)

static bool
may_be_below(const qm_engine *e)
{
    const char *dir = qm__vault_directory(e->url);

    return dir != NULL && !qm__state_is_shared(dir);
}

bool
qm__engine_find_mount(qm_engine *e, GError **error)
{
    g_autoptr(GPtrArray) carriers = NULL;
    g_autoptr(qm_cib) cib = NULL;
    const qm_carrier *c;

    if (!may_be_below(e))
        return true;
    if (!qm__cib_load_without_vms(qm__engine_call(e, e->t.end), &cib, error))
        return false;
    carriers = qm__carriers(cib);
    c = qm__carrier_of_mount(carriers, qm__vault_path(e->url), true);
    if (c == NULL)
        return true;
    e->mount = g_strdup(c->what);
    e->mounted_by = g_strdup(c->own);
    e->mount_moves = !c->everywhere;
    return true;
}

bool
qm__engine_recall_mount(qm_engine *e, GError **error)
{
    g_auto(qm_local) note = {0};

    if (!may_be_below(e))
        return true;
    if (!qm__local_read(e->params.vault, &note, NULL))
        return qm__engine_find_mount(e, error);
    e->mount = g_steal_pointer(&note.mount);
    return true;
}

bool
qm__engine_need_mount(qm_engine *e, int64_t until, GError **error)
{
    do {
        e->unmounted = e->mount != NULL && !qm__is_mounted(e->mount, NULL);
        if (!e->unmounted)
            return true;
    } while (qm__poll_again(LOOK_AGAIN, until));
    if (e->mounted_by != NULL)
        return qm__fail(error, QM_ERROR_REFUSED,
                        "%s is not mounted here: resource %s has to be started "
                        "first, on the same node (order and colocation)",
                        e->mount, e->mounted_by);
    return qm__fail(error, QM_ERROR_REFUSED,
                    "%s, which holds its vault, is no longer mounted here",
                    e->mount);
}

static bool
has_carriers(qm_engine *e)
{
    g_autoptr(GPtrArray) carriers = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__cib_load_without_vms(qm__engine_call(e, e->t.end), &cib, NULL))
        return false;
    carriers = qm__carriers(cib);
    return carriers->len > 0;
}

bool
qm__engine_moves_along(qm_engine *e)
{
    g_autoptr(GPtrArray) carriers = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (e->resource == NULL || !qm__engine_need_xml(e, NULL) ||
        (!may_be_below(e) && qm__disks_all_gated(e)) || !has_carriers(e) ||
        !qm__cib_snapshot(qm__engine_call(e, e->t.end), &cib, NULL))
        return false;
    carriers = qm__carriers_of(cib, e->resource);
    return carriers->len > 0;
}
