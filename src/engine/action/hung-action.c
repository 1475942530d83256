/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: ending an action early costs no guest its memory.  Either
 * Pacemaker leaves the VM alone afterwards, or the stop that follows saves it,
 * with a timeout of its own.
 */
#include "config.h"
#include "base/daemon.h"
#include "engine/engine-private.h"
#include "engine/give-way.h"
#include "engine/outage/share-outage.h"
#include "hung-action.h"
#include "postpone.h"

/* quickmigd has to retry the work.  A VM that keeps crashing must not prevent
 * it for good. */
static bool
may_interrupt(qm_engine *e, const GError *why)
{
    qm_local vm;

    return qm__daemon_will_run() && qm__engine_is_repeatable(e) &&
           qm__cluster_open(qm__engine_call(e, e->t.end), &e->cluster, NULL) &&
           (why->code != QM_ERROR_CANCELLED ||
            (qm__engine_identify(e, &vm) &&
             qm__may_give_way_again(vm.uuid, vm.generation)));
}

/* BUSY rests on the action's silence, which is normal while it waits for a
 * worker. */
static bool
may_interrupt_migration(qm_engine *e, const GError *why)
{
    return why->code != QM_ERROR_BUSY && may_interrupt(e, why);
}

static bool
ends_because(const char *cause, GError **why)
{
    g_prefix_error(why, "%s, and ", cause);
    return true;
}

static bool
awaits_file_server(const qm_engine *e, GError **why)
{
    g_auto(qm_local) note = {0};
    g_autoptr(qm_mount) hung = NULL;
    g_autofree char *outage = NULL;

    if (qm__local_read(e->params.vault, &note, NULL))
        hung = qm__outage_of_disks(&note, e->params.vault);
    if (hung == NULL)
        return false;
    outage = qm__mount_outage_text(hung);
    return ends_because(outage, why);
}

static bool
awaits_libvirt(const qm_engine *e, GError **why)
{
    return !qm__engine_reaches_libvirt(e, qm__engine_call(e, e->t.end)) &&
           ends_because("libvirt does not answer", why);
}

/* A start that is merely slow may itself be a part of the failover. */
bool
qm__hung_start(qm_engine *e, GError **why)
{
    return awaits_file_server(e, why) ||
           (may_interrupt(e, *why) && awaits_libvirt(e, why));
}

bool
qm__hung_stop(qm_engine *e, GError **why)
{
    return may_interrupt(e, *why) && qm__stop_postpone_for_failover(e, why);
}

/* In a direct migration, libvirt continues without the agent. */
bool
qm__hung_migrate_to(qm_engine *e, GError **why)
{
    qm_local vm;

    return may_interrupt_migration(e, *why) && qm__engine_identify(e, &vm) &&
           !qm__switchover_is_ours(vm.uuid, vm.generation) &&
           (qm__engine_is_live(e, NULL)
                ? qm__engine_settle_move(e)
                : e->params.stop_action == QM_STOP_SAVE) &&
           ends_because("libvirt or the storage does not answer", why);
}

/* A guest that has arrived directly has no image to return to. */
bool
qm__hung_migrate_from(qm_engine *e, GError **why)
{
    return awaits_file_server(e, why) ||
           (!qm__params_transport(&e->params)->flag &&
            e->params.stop_action == QM_STOP_SAVE &&
            may_interrupt_migration(e, *why) &&
            ends_because("the restore has not finished", why));
}
