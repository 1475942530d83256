/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * To the scheduler, a stop and a start are the same for every VM.  Whether the
 * guest survives them depends on the agent's stop (engine/action/stop.c).  Only
 * VMs that are stopped and started are looked up, so migrations cost nothing.
 */
#include "config.h"
#include "forecast.h"
#include "pacemaker/cib.h"
#include "reboots.h"

/* A stop that cannot save the guest shuts it down.  Unknown counts as saved. */
static char *
why_unsaved(const qm_op_context *ctx, const char *resource, bool query_qemu)
{
    qm_move_survey l;
    const char *why = NULL;
    char *text = NULL;

    if (qm__move_survey_read(ctx, resource, false, &l, NULL)) {
        if (query_qemu)
            qm__move_survey_query_qemu(ctx, &l);
        why = qm__domxml_why_unsaved(l.dom) ?: l.blocker;
        if (why == NULL && l.info.image_capacity < l.dom->memory)
            why = "the vault has too little space";
    }
    if (why != NULL)
        text = g_strconcat("its memory cannot be saved: ", why, NULL);
    qm__move_survey_clear(&l);
    return text;
}

/* NULL: the guest keeps its memory. */
static char *
why_rebooted(const qm_op_context *ctx, const char *resource, bool query_qemu)
{
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r;

    if (!qm__op_cib(ctx, &cib, NULL) ||
        (r = qm__cib_primitive(cib, resource)) == NULL)
        return NULL;
    if (!r->vm) /* VirtualDomain saves a guest only into such a directory */
        return qm__rsc_param(r, "snapshot") == NULL
                   ? g_strdup_printf("%s does not save it", r->type)
                   : NULL;
    if (!qm__vm_ref_find(ctx, resource, &ref, NULL))
        return NULL;
    if (qm__vm_params(ref)->stop_action == QM_STOP_SAVE)
        return why_unsaved(ctx, resource, query_qemu);
    return g_strconcat(
        "stop_action=", qm__config_value(ref->config, "stop_action"), NULL);
}

void
qm__effects_find_reboots(const qm_op_context *ctx, const GPtrArray *effects,
                         bool query_qemu)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();
    g_autoptr(GHashTable) stopped = g_hash_table_new(g_str_hash, g_str_equal);
    g_autoptr(GHashTable) reasons =
        g_hash_table_new_full(g_str_hash, g_str_equal, NULL, g_free);

    QM_EACH_IN (qm_effect, e, effects) {
        if (!e->vm || e->reboot != NULL)
            continue;
        if (e->kind == QM_EFFECT_STOP)
            (void) g_hash_table_add(stopped, e->resource);
        if (e->kind != QM_EFFECT_MOVE && e->kind != QM_EFFECT_RESTART &&
            (e->kind != QM_EFFECT_START ||
             !g_hash_table_contains(stopped, e->resource)))
            continue;
        if (!g_hash_table_contains(reasons, e->resource))
            g_hash_table_insert(reasons, e->resource,
                                why_rebooted(ctx, e->resource, query_qemu));
        e->reboot = g_strdup(g_hash_table_lookup(reasons, e->resource));
    }
}
