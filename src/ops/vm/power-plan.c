/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A stop and its preview use the same plan, so that they cannot disagree.
 */
#include "config.h"
#include "base/timeouts.h"
#include "disk/fingerprint.h"
#include "engine/state/stop-request.h"
#include "ops/remote/vault-contents.h"
#include "pacemaker/cib.h"
#include "power-plan.h"
#include "vault/vm-disks.h"
#include "virt/disk-host.h"

#define BOOTS_NEXT "its next start would be a cold boot"

/* The first disk whose change could go unnoticed; NULL: none, or unknown.  The
 * start checks that again. */
static char *
find_blind_disk(const qm_power *p)
{
    qm_disk_host host =
        qm__disk_host(p->target->hypervisor, qm__op_deadline(p->ctx));
    g_auto(qm_vault_contents) contents = {0};
    g_autoptr(qm_source_note) note = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    g_autoptr(qm_vault) vault = NULL;

    if (p->known && qm__vm_ref_open(p->ctx, p->target, 0, &vault, NULL))
        (void) qm__source_note_read(vault, &note, NULL); /* else the XML's */
    if (!qm__op_vault_contents(p->ctx, p->target, QM_CONTENTS_XML, &contents,
                               NULL) ||
        !qm__vm_disks(contents.xml, note, QM_DISKS_PLUGGED, &layers, NULL))
        return NULL;
    qm__disk_complete_chains(layers, &host);
    QM_EACH_IN (const qm_disk, l, layers)
        if (l->use != QM_USE_SHARED && !qm__disk_shows_writes(l, &host))
            return g_strdup(l->target);
    return NULL;
}

bool
qm__power_plan_stop(const qm_power *p, qm_stop_plan *plan, GError **error)
{
    g_autoptr(qm_config) config = NULL;
    g_autofree char *disk = NULL;
    bool known =
        qm__cluster_config(p->id, qm__op_deadline(p->ctx), &config, error);
    const qm_params *params = qm__config_params(config);

    plan->action = params->stop_action;
    plan->by_cause = params->stop_by_cause;
    if (plan->by_cause && known && p->changed)
        disk = find_blind_disk(p);
    if (disk != NULL && !qm__stop_always_saves(qm__op_deadline(p->ctx)))
        plan->why = g_strdup_printf("because a change of disk %s could go "
                                    "unnoticed while its memory is saved",
                                    disk);
    return known;
}

/* --- previews: each follows "VM would" ------------------------------------ */

static const char *
preview_start(const qm_power *p)
{
    g_autoptr(qm_config) config = NULL;

    if (!p->known)
        return "resume from its saved memory if it has any, or else be booted";
    if (p->record.state == QM_STATE_OFF || p->record.state == QM_STATE_RUNNING)
        return "be booted: it has no saved memory";
    if (qm__cluster_config(p->id, qm__op_deadline(p->ctx), &config, NULL) &&
        qm__config_params(config)->on_restore_failure == QM_FAILURE_BOOT)
        return "resume from its saved memory, or be booted if that fails";
    return "resume from its saved memory";
}

/* The limit is that of engine/action/stop-shutdown.c. */
static char *
preview_shutdown(const qm_power *p, bool saved, GError **error)
{
    g_autoptr(qm_config) config = NULL;
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r;
    unsigned seconds;
    qm_timeouts t;

    if (!qm__cluster_config(p->id, qm__op_deadline(p->ctx), &config, error) ||
        !qm__op_cib(p->ctx, &cib, error))
        return NULL;
    r = qm__cib_primitive(cib, p->id);
    qm__timeouts_for(
        qm__cib_op_timeout(cib, r != NULL ? qm__rsc_op(r, "stop") : NULL), 0,
        &t);
    seconds = qm__config_params(config)->shutdown_timeout_s;
    return g_strdup_printf(
        "%sbe shut down, or powered off if that takes more than %u s; %s",
        saved ? "resume, and then " : "",
        MIN(seconds > 0 ? seconds : G_MAXUINT, (unsigned) (t.fallback / QM_S)),
        p->request->action == QM_POWER_REBOOT
            ? "then it would be booted on the same node"
            : BOOTS_NEXT);
}

bool
qm__power_preview(qm_power *p, GError **error)
{
    qm_power_action action = p->request->action;
    bool saved = p->known && p->record.state == QM_STATE_SAVED;
    g_auto(qm_stop_plan)
        plan = {.action = action == QM_POWER_POWEROFF ? QM_STOP_POWEROFF
                                                      : QM_STOP_SHUTDOWN};

    if (action == QM_POWER_STOP && !qm__power_plan_stop(p, &plan, error))
        return false;
    if (action == QM_POWER_START)
        p->preview = g_strdup(preview_start(p));
    else if (plan.why != NULL)
        p->preview = g_strdup_printf("be shut down, %s; it would be saved only "
                                     "if the guest does not react",
                                     plan.why);
    else if (plan.action == QM_STOP_SAVE)
        p->preview = g_strdup("be saved and stopped; its next start would "
                              "resume from that memory");
    else if (plan.action == QM_STOP_SHUTDOWN)
        p->preview = preview_shutdown(p, saved, error);
    else
        p->preview = g_strdup(saved ? "lose its saved memory; " BOOTS_NEXT
                                    : "be powered off at once, and lose what "
                                      "it has not written to its disks");
    return p->preview != NULL;
}
