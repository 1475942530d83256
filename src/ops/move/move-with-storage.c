/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Moves a VM together with its storage.  There is no pre-copy: the destination
 * can read the vault only once it has the storage.  Where this node cannot read
 * the vault, Pacemaker's status counts: its start succeeds only if the guest
 * runs.
 */
#include "config.h"
#include <string.h>
#include "ops/cluster/cluster-retry.h"
#include "ops/diagnose/explain.h"
#include "move-with-storage.h"
#include "pacemaker/cib.h"
#include "pacemaker/simulate/effect.h"
#include "ops/lookup/remote-vault.h"
#include "ops/lookup/resource-defaults.h"
#include "ops/resource/resource-plan.h"
#include "ops/lookup/transfer-rate.h"

/* "fs_web, vg_web" */
static char *
storage_names(const GPtrArray *carriers)
{
    g_autoptr(GString) text = g_string_new(NULL);

    QM_EACH_IN (const qm_carrier, c, carriers)
        g_string_append_printf(text, "%s%s", text->len > 0 ? ", " : "", c->id);
    return g_string_free(g_steal_pointer(&text), FALSE);
}

/* There is no plan to show if this node cannot read the vault. */
static bool
confirm(const qm_mover *a, GError **error)
{
    g_autoptr(qm_remote_vault) remote = NULL;
    g_autofree char *question = NULL;

    if (a->request->confirm == NULL)
        return true;
    remote =
        qm__remote_vault_find(a->ctx, a->target->resource, a->target->vault);
    if (remote == NULL)
        return a->request->confirm(a->request->opaque, a->job.target_name,
                                   error);
    question =
        g_strdup_printf("Move %s to %s?", a->request->vm, a->job.target_name);
    return qm__op_confirm(a->ctx, question) == QM_ANSWER_YES ||
           qm__refuse(error, "not confirmed");
}

static int
time_limit(const qm_mover *a)
{
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(a->ctx, &cib, NULL))
        return qm__move_time(a->ctx->move_timeout, 0, 0);
    return qm__move_time(a->ctx->move_timeout,
                         qm__cib_vm_memory(cib, a->target->resource),
                         qm__slowest_rate(cib));
}

/* @ret_node NULL: it runs nowhere. */
static bool
poll_node(const qm_mover *a, char **ret_node, GError **error)
{
    g_auto(qm_placement) at = {0};

    if (!qm__placement_poll(a->target->resource, a->job.target_name, &at, NULL,
                            error))
        return false;
    *ret_node = at.nodes != NULL && !at.failed ? g_strdup(at.nodes[0]) : NULL;
    return true;
}

static bool
move_and_wait(qm_waves *w, qm_mover *a, char **ret_node, GError **error)
{
    g_autoptr(GPtrArray) alone = g_ptr_array_new();
    g_autofree char *node = NULL;
    bool idle;

    g_ptr_array_add(alone, a);
    if (!qm__wave_commit(w, alone, error))
        return false;
    idle = qm__await_idle(a->ctx, a->deadline, NULL);
    if (!poll_node(a, &node, error))
        return false;
    if (idle) {
        *ret_node = g_steal_pointer(&node);
        return true;
    }
    return qm__fail(
        error, qm__op_cancelled(a->ctx) ? QM_ERROR_CANCELLED : QM_ERROR_TIMEOUT,
        qm__op_cancelled(a->ctx) ? "%s: interrupted; Pacemaker finishes what "
                                   "it has begun, see crm_mon"
                                 : "%s has not arrived in time; see crm_mon",
        a->request->vm);
}

/* Reads downtime and size from the history. */
static void
measure(qm_vault *vault, qm_migration *ret)
{
    g_autoptr(GArray) entries = NULL;

    if (!qm_vault_read_history(vault, &entries, NULL))
        return;
    QM_EACH_ITEM (const qm_history, h, entries) {
        if (h->from != QM_STATE_RESTORING || h->to != QM_STATE_RUNNING)
            continue;
        ret->has_source = ret->has_target = true;
        ret->source.bytes = h->bytes;
        ret->target.pause_ms = (uint32_t) (h->pause_us / QM_MS);
    }
}

static bool
set_result(const qm_mover *a, const char *node, qm_move_result *ret,
           GError **error)
{
    bool moved = g_strcmp0(node, a->job.target_name) == 0;
    g_autoptr(qm_vault) vault = NULL;
    const char *name = a->request->vm;
    qm_migration m = {0};

    /* This node may not have the storage. */
    if (qm__vm_ref_open(a->ctx, a->target, 0, &vault, NULL)) {
        name = qm_vault_get_info(vault)->name;
        measure(vault, &m);
    }
    *ret = (qm_move_result){.outcome =
                                moved ? QM_MOVE_ARRIVED : QM_MOVE_NOT_ARRIVED,
                            .vm = g_strdup(name),
                            .node = g_strdup(node),
                            .total_us = qm__now() - a->began};
    if (moved) {
        ret->last = m;
        return true;
    }
    if (node == NULL)
        return qm__refuse_down(a->ctx, a->target, a->request->vm, error);
    return qm__move_refuse_unmoved(a, node, error);
}

bool
qm__move_with_storage(qm_waves *w, qm_mover *a, GError **error)
{
    g_autofree char *with = storage_names(a->carriers);
    const qm_effect *own =
        a->effects != NULL ? qm__effects_last(a->effects, a->target->resource)
                           : NULL;
    g_autofree char *node = NULL;

    a->began = qm__now();
    if (!confirm(a, error))
        return false;
    a->deadline = qm__deadline_in(time_limit(a) * QM_S);
    if (a->carriers->len > 0 && (own == NULL || own->reboot == NULL))
        qm__op_progress(a->ctx, "%s is saved, moves with %s, and resumes there",
                        a->request->vm, with);
    qm__op_begin_changes(a->ctx);
    return move_and_wait(w, a, &node, error) &&
           set_result(a, node, a->result, error);
}
