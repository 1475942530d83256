/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A guest is saved only for what cannot wait until the cluster can migrate it:
 * gates, and a TPM whose state libvirt would delete.
 */
#include "config.h"
#include <string.h>
#include "base/runtime.h"
#include "base/timeouts.h"
#include "base/units.h"
#include "domain/edit/tpm.h"
#include "engine/guest/permit.h"
#include "handover-plan.h"
#include "virt/vm-busy.h"
#include "virt/vm-load.h"

#define ASSUMED_RATE 100000000     /* bytes/s, as for the timeouts */
#define RESTART_TIME (2 * QM_S)    /* of QEMU, with the gates */
#define RESERVE_TIME (200 * QM_MS) /* for one attached LUN */

/* Without a working copy the domain is transient. */
static bool
may_enter(const qm_op_context *ctx, const char *live, bool dry_run)
{
    g_autofree char *kept = NULL;
    bool keeps_tpm = qm__tpm_keep_text(live, &kept, NULL) && kept == NULL;

    return (dry_run && keeps_tpm) ||
           qm__hook_activate(ctx->connect, live, qm__op_deadline(ctx)) ||
           keeps_tpm;
}

/* The definition may have lost a disk that QEMU still has. */
static bool
has_gates(const qm_domxml *dom, const char *live)
{
    g_autofree char *dir = g_build_filename(qm__run_dir(), "gate/", NULL);

    return dom->disks->len > 0 || strstr(live, dir) != NULL;
}

/* The restore cannot overlap the save on one node. */
static uint64_t
restart_pause(const qm_op_context *ctx, const qm_handover_guest *g)
{
    uint64_t used = qm__vm_touched_memory(g->vm);
    int64_t copy = qm__transfer_time(MIN(used, g->dom->memory),
                                     g->rate > 0 ? g->rate : ASSUMED_RATE);
    g_autofree char *why = NULL;
    bool live = qm__vm_check_live(g->vm, g_strcmp0(g->dom->type, "kvm") != 0,
                                  qm__op_deadline(ctx), &why, NULL) &&
                why == NULL;

    return (uint64_t) (RESTART_TIME + (live ? copy : 2 * copy));
}

bool
qm__handover_plan(const qm_op_context *ctx, const qm_handover_guest *g,
                  qm_handover_plan *ret, GError **error)
{
    g_autofree char *live = NULL;

    if (!qm__vm_live_xml(g->vm, qm__op_deadline(ctx), &live, error))
        return false;
    ret->in_place =
        (g->state == QM_STATE_OFF || g->state == QM_STATE_RUNNING) &&
        !has_gates(g->dom, live) &&
        (g->leaves || may_enter(ctx, live, g->dry_run));
    if (ret->in_place && g->reserves)
        ret->expected_pause_us = (uint64_t) RESERVE_TIME * g->dom->devices->len;
    else if (!ret->in_place && qm__domxml_why_unsaved(g->dom) == NULL)
        ret->expected_pause_us = restart_pause(ctx, g);
    return true;
}

void
qm__handover_plan_new_qemu(const qm_op_context *ctx, const qm_handover_guest *g,
                           bool migrates, qm_handover_plan *plan)
{
    plan->new_qemu = migrates ? QM_NEW_QEMU_BY_MIGRATION : QM_NEW_QEMU_BY_SAVE;
    plan->save_pause_us = restart_pause(ctx, g);
    if (!migrates)
        plan->expected_pause_us += plan->save_pause_us;
}

char *
qm__handover_plan_text(const qm_handover_plan *plan)
{
    bool migrates = plan->new_qemu == QM_NEW_QEMU_BY_MIGRATION;
    g_autofree char *pause =
        qm__duration(migrates ? plan->save_pause_us : plan->expected_pause_us);

    if (migrates)
        return g_strdup_printf(
            "migrate the guest to another node and back, so that I/O errors "
            "pause it (if no node takes it: save and resume it here, with a "
            "pause of about %s)",
            pause);
    if (plan->new_qemu == QM_NEW_QEMU_BY_SAVE)
        return g_strdup_printf(
            "pause the guest for about %s, to resume it in a new QEMU in which "
            "I/O errors pause it; it cannot migrate now",
            pause);
    if (plan->expected_pause_us == 0)
        return plan->in_place
                   ? g_strdup("keep the guest's QEMU running, without a pause")
                   : NULL;
    return g_strdup_printf("pause the guest for about %s, to %s", pause,
                           plan->in_place
                               ? "change the reservations of its LUNs"
                               : "save it and resume it in a new QEMU");
}

void
qm__handover_announce(const qm_op_context *ctx, const qm_handover_plan *plan)
{
    g_autofree char *text = qm__handover_plan_text(plan);

    qm__op_progress(
        ctx, "This will %s.  If this command is interrupted, repeat it",
        text != NULL ? text : "hand the guest over through its vault");
}
