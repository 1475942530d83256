/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Probes and migrations have no fail count, so a failure-timeout counts from
 * the time that this node gives them.  If its clock is behind by more than
 * that, Pacemaker repeats them for ever instead of recovering the VM.
 */
#include "config.h"
#include "agent.h"
#include "base/log.h"
#include "base/runtime.h"
#include "pacemaker/cluster.h"
#include "pacemaker/fail-count.h"
#include "virt/vm.h"

#define QUERY_TIME (5 * QM_S)
#define PROBE_LOOP (10 * QM_S) /* between two probes that fail */

/* Notes a failure in the note @name.  Was the one before it at most @within µs
 * ago, and of the same QEMU, so that there has been no stop in between? */
static bool
fails_again(const qm_local *vm, const char *name, int64_t within)
{
    int64_t started = qm__vm_started(vm->uuid);
    int64_t age = qm__note_age(vm->uuid, name);

    if (started == 0)
        return false;
    (void) qm__note_stamp(vm->uuid, name, NULL); /* else it fails once more */
    return age < MIN(within, g_get_real_time() - started);
}

bool
qm__probe_keeps_failing(const qm_agent *a)
{
    g_auto(qm_local) vm = {0};

    if (!qm__local_read(a->params.vault, &vm, NULL) ||
        !fails_again(&vm, "probe-failed", PROBE_LOOP))
        return false;
    qm__warning("VM %s: Pacemaker has ignored its failed probe, so its next "
                "monitor reports the failure; check this node's clock",
                vm.name);
    return true;
}

/* A reported failure has a fail count, which the DC dates. */
void
qm__after_failed_migration(const qm_agent *a)
{
    g_auto(qm_local) vm = {0};
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(GError) why = NULL;
    qm_failure_report failure = {.resource = a->resource};

    if (!qm__local_read(a->params.vault, &vm, NULL) ||
        !fails_again(&vm, "migration-failed", INT64_MAX) ||
        !qm__cluster_open(qm__deadline_in(QUERY_TIME), &cluster, NULL))
        return;
    qm__warning("VM %s: Pacemaker has ignored its failed migration, so the VM "
                "is reported as failed; check this node's clock",
                vm.name);
    failure.node = qm__cluster_self(cluster)->name;
    if (!qm__failure_report(&failure, &why))
        qm__warning("VM %s: %s", vm.name, why->message);
    qm__failure_correct_count(&failure);
}
