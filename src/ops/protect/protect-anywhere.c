/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reduces the working state of protect.c to what can be sent to another node.
 */
#include "config.h"
#include <string.h>
#include "base/each.h"
#include "base/timeouts.h"
#include "base/units.h"
#include "ops/handover/firmware-transfer.h"
#include "virt/vm-define.h"
#include "pacemaker/cib.h"
#include "convert.h"
#include "protect-anywhere.h"
#include "ops/lookup/remote-vault.h"
#include "base/strv.h"

static void
add_ties(GStrv *steps, const GPtrArray *ties)
{
    QM_EACH_IN (const qm_storage_dep, t, ties)
        qm__step_add(steps, "colocate it with %s, which provides the %s: %s%s",
                     t->id, t->text,
                     t->cloned
                         ? "started after it"
                         : "saved before that moves, and restored after it",
                     t->with || t->after ? "" : " (already configured)");
}

static GStrv
list_steps(const qm_protect_result *p)
{
    g_autofree char *speed = qm__speed(p->rate / 2, p->rate > 0 ? QM_S : 0);
    g_autofree char *handover = qm__handover_plan_text(&p->handover);
    GStrv steps = NULL;

    qm__step_add(&steps, "%s the vault %s", p->formatted ? "take" : "make",
                 p->url->text);
    if (p->record.state == QM_STATE_SAVED)
        qm__step_add(&steps, "resume from the memory that is saved there");
    if (handover != NULL)
        qm__step_add(&steps, "%s", handover);
    else if (p->defined & QM_DEFINED_ACTIVE)
        qm__step_add(&steps, p->request->restart ||
                                     qm__domxml_why_unsaved(p->dom) != NULL
                                 ? "shut the guest down"
                                 : "save the guest");
    if (qm__has_firmware_state(p->xml))
        qm__step_add(
            &steps, "keep its UEFI variables and its TPM's state in the vault");
    if (p->defined & QM_DEFINED_PERSISTENT)
        qm__step_add(&steps,
                     "remove its definition from libvirt (virsh undefine "
                     "--keep-nvram --keep-tpm)");
    if (p->plan->properties != NULL)
        qm__step_add(
            &steps,
            "let Pacemaker move and start several VMs at a time on busy "
            "nodes, too (load-threshold=%s)",
            QM_LOAD_THRESHOLD);
    if (p->plan->daemon)
        qm__step_add(&steps, "create the clone of the node daemon");
    if (p->before == NULL)
        qm__step_add(&steps, "create its resource, with timeouts for %s (%s)",
                     p->rate > 0 ? speed : "100 MB/s",
                     p->rate > 0 ? "half of what was measured"
                                 : "nothing is measured yet");
    qm__strv_extend(&steps, (const char *const *) p->changes);
    add_ties(&steps, p->plan->ties);
    if (qm__protect_boots(p))
        qm__step_add(&steps, "start the VM, which is off now");
    else if (p->request->stopped && (p->defined & QM_DEFINED_ACTIVE))
        qm__step_add(&steps, "leave the VM stopped, which runs now");
    return steps;
}

static void
summarize(const qm_protect_result *p, qm_protected *ret)
{
    *ret = (qm_protected){
        .vm = g_strdup(p->dom->name),
        .resource = g_strdup(p->plan->id),
        .off = p->off,
        .handover = p->handover,
        .vault_existed = p->formatted,
        .daemon_added = p->plan->daemon,
        .memory = p->dom->memory,
        .rate = p->rate,
        .vcpus = p->dom->vcpus,
        .start_timeout = p->plan->start,
        .stop_timeout = p->plan->stop,
        .replaced_config =
            p->before != NULL ? g_strdup(p->before->config) : NULL,
        .started = qm__protect_boots(p),
        .stopped = p->request->stopped && (p->defined & QM_DEFINED_ACTIVE),
        .steps = p->request->dry_run ? list_steps(p) : NULL,
        .xml = qm__vm_config_xml(p->plan, false),
        .crm = qm__vm_config_crm(p->plan),
        .pcs = qm__vm_config_pcs(p->plan)};
    memcpy(ret->uuid, p->dom->uuid, QM_UUID_LEN);
    if (p->before != NULL && g_strcmp0(p->before->provider, "heartbeat") != 0)
        ret->replaced_provider = g_strdup(p->before->provider);
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    g_auto(qm_protect_result) p = {0};
    qm_protected *ret = out;

    if (!qm__op_protect(ctx, in, &p, error)) {
        ret->checked = p.checked;
        return false;
    }
    if (p.completed == NULL) {
        summarize(&p, ret);
    } else {
        ret->completed = ret->vault_existed = true;
        ret->resource = g_strdup(p.completed);
        ret->vm = p.has_info ? g_strdup(p.info.name) : NULL;
        memcpy(ret->uuid, p.info.uuid, QM_UUID_LEN);
    }
    ret->vault = g_strdup(p.url->text);
    ret->node = g_strdup(p.node);
    return true;
}

const qm_remote_op qm__remote_protect = {
    .name = "protect",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_protect_request, vm),
                         QM_FIELD(TEXT, qm_protect_request, vault),
                         QM_FIELD(TEXT, qm_protect_request, pool),
                         QM_FIELD(TEXT, qm_protect_request, health_check),
                         QM_FIELD(TEXT, qm_protect_request, migration_uri),
                         QM_FIELD(TEXT, qm_protect_request, stop_action),
                         QM_FIELD(PLAIN, qm_protect_request, preflight),
                         QM_FIELD(PLAIN, qm_protect_request, force),
                         QM_FIELD(PLAIN, qm_protect_request, restart),
                         QM_FIELD(PLAIN, qm_protect_request, stopped),
                         QM_FIELD(PLAIN, qm_protect_request, dry_run)),
    .result = QM_FIELDS(
        QM_FIELD(TEXT, qm_protected, vm), QM_FIELD(PLAIN, qm_protected, uuid),
        QM_FIELD(TEXT, qm_protected, resource),
        QM_FIELD(TEXT, qm_protected, vault), QM_FIELD(TEXT, qm_protected, node),
        QM_FIELD(PLAIN, qm_protected, completed),
        QM_FIELD(PLAIN, qm_protected, off), QM_FIELDS_HANDOVER(qm_protected),
        QM_FIELD(PLAIN, qm_protected, vault_existed),
        QM_FIELD(PLAIN, qm_protected, daemon_added),
        QM_FIELD(PLAIN, qm_protected, memory),
        QM_FIELD(PLAIN, qm_protected, rate),
        QM_FIELD(PLAIN, qm_protected, vcpus),
        QM_FIELD(PLAIN, qm_protected, start_timeout),
        QM_FIELD(PLAIN, qm_protected, stop_timeout),
        QM_FIELD(TEXT, qm_protected, replaced_config),
        QM_FIELD(TEXT, qm_protected, replaced_provider),
        QM_FIELD(PLAIN, qm_protected, checked),
        QM_FIELD(PLAIN, qm_protected, started),
        QM_FIELD(PLAIN, qm_protected, stopped),
        QM_FIELD(LIST, qm_protected, steps), QM_FIELD(TEXT, qm_protected, xml),
        QM_FIELD(TEXT, qm_protected, crm), QM_FIELD(TEXT, qm_protected, pcs)),
    .request_size = sizeof(qm_protect_request),
    .result_size = sizeof(qm_protected),
};

/* NULL: this one.  Whatever fails here fails again in the operation. */
static char *
find_node(const qm_op_context *ctx, const qm_protect_request *request)
{
    g_autoptr(qm_remote_vault) away = NULL;
    g_autoptr(qm_vd) before = NULL;
    g_autoptr(qm_cib) cib = NULL;

    /* Those are files of this node. */
    if (request->xml != NULL || ctx->secret_file != NULL ||
        !qm__op_cib(ctx, &cib, NULL))
        return NULL;
    before = qm__vd_find(cib, request->vm, qm__vd_name_of);
    if (before != NULL)
        return qm__convert_node(ctx, cib, before);
    if (request->vault != NULL)
        away = qm__remote_vault_find(ctx, NULL, request->vault);
    return away != NULL && !away->cloned ? g_strdup(away->node) : NULL;
}

bool
qm__op_protect_anywhere(const qm_op_context *ctx,
                        const qm_protect_request *request, qm_protected *ret,
                        GError **error)
{
    g_autofree char *node = find_node(ctx, request);

    return qm__remote_run_on(ctx, &qm__remote_protect, node, request, ret,
                             error);
}
