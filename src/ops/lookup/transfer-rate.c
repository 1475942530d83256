/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Migration rates, and the timeouts that follow from them.  The slowest node
 * counts, since any node may have to save this VM.
 */
#include "config.h"
#include "resource-defaults.h"
#include "base/daemon.h"
#include "base/timeouts.h"
#include "engine/state/queue.h"
#include "domain/needs.h"
#include "pacemaker/cib.h"
#include "rating/facts.h"
#include "transfer-rate.h"
#include "pacemaker/model/published.h"

uint64_t
qm__slowest_rate(const qm_cib *cib)
{
    uint64_t slowest = 0;

    QM_EACH (n, cib->states) {
        const char *text = qm__cib_transient(cib, n->name, QM_TOLD_FACTS);
        g_autoptr(qm_node_facts) facts = NULL;
        uint64_t rate;

        if (text == NULL || !qm__facts_from_json(text, &facts, NULL))
            continue;
        rate = UINT64_C(1000000) * facts->storage_mbs;
        if (rate > 0 && (slowest == 0 || rate < slowest))
            slowest = rate;
    }
    return slowest;
}

uint64_t
qm__vault_rate(qm_vault *vault)
{
    g_autoptr(GArray) entries = NULL;
    uint64_t rate = 0;

    if (!qm_vault_read_history(vault, &entries, NULL))
        return 0;
    QM_EACH_ITEM (const qm_history, h, entries)
        if (h->to == QM_STATE_SAVED && h->bytes > 0 && h->duration_us > 0)
            rate =
                (uint64_t) ((double) h->bytes * QM_S / (double) h->duration_us);
    return rate;
}

int
qm__vault_move_time(const qm_op_context *ctx, qm_vault *vault)
{
    g_autoptr(qm_needs) needs = NULL;
    g_autofree char *xml = NULL;

    if (!qm_vault_read_xml(vault, &xml, NULL) ||
        !qm__needs_parse(xml, &needs, NULL))
        return qm__move_time(ctx->move_timeout, 0, 0);
    return qm__move_time(ctx->move_timeout, needs->memory,
                         qm__vault_rate(vault));
}

/* Other nodes are taken to have this one's limit. */
uint64_t
qm__lowest_speed(const qm_params *params)
{
    g_autofree char *node = qm__node_speed();

    return qm__params_speed(params, node, QM_TURNS);
}

/* A live migration keeps to its limit for at least a third of its time. */
unsigned
qm__limited_time(uint64_t memory, uint64_t speed)
{
    return speed > 0 ? (unsigned) MIN(3 * (memory / speed), QM_TIMEOUT_MAX) : 0;
}

uint64_t
qm__cib_vm_memory(const qm_cib *cib, const char *id)
{
    const qm_cib_rsc *resource = qm__cib_primitive(cib, id);
    const char *mib =
        resource != NULL ? qm__rsc_utilization(resource, "memory") : NULL;

    return mib != NULL ? g_ascii_strtoull(mib, NULL, 10) * 1024 * 1024 : 0;
}

uint64_t
qm__configured_memory(const qm_op_context *ctx, const char *resource)
{
    g_autoptr(qm_cib) cib = NULL;

    return qm__op_cib(ctx, &cib, NULL) ? qm__cib_vm_memory(cib, resource) : 0;
}
