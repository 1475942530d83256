/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/timeouts.h"
#include "evacuation-time.h"
#include "facts.h"
#include "pacemaker/edit/vm-size.h"
#include "pacemaker/model/published.h"

#define ACTIONS_PER_CPU 2 /* Pacemaker's default */

const qm_copy_action qm__copy_actions[QM_COPY_ACTIONS] = {
    {"stop", "node-action-limit", "are stopped"},
    {"migrate_to", "migration-limit", "are moved"},
};

void
qm__node_load_init(qm_node_load *l, const qm_cib *cib, const char *node)
{
    g_autoptr(qm_node_facts) facts =
        qm__facts_published(qm__cib_transient(cib, node, QM_TOLD_FACTS));

    *l = (qm_node_load){.name = node, .work = {INT64_MAX, INT64_MAX}};
    l->memory = g_array_new(FALSE, FALSE, sizeof(uint64_t));
    if (facts == NULL)
        return;
    l->rate = qm__rate_of_storage(UINT64_C(1000000) * facts->storage_mbs);
    l->link = UINT64_C(1000000) * facts->link_mbs;
    l->cpus = facts->cpus;
    l->busy = facts->load;
}

void
qm__node_load_clear(qm_node_load *l)
{
    g_clear_pointer(&l->memory, g_array_unref);
}

/* How long such an action copies before it gives up. */
static int64_t
work_of(const qm_cib *cib, const qm_cib_rsc *vm, const char *operation,
        int64_t teardown)
{
    const qm_cib_op *op = qm__rsc_op(vm, operation);
    int64_t ms = op != NULL ? qm__cib_op_timeout(cib, op) : -1;
    qm_timeouts t;

    if (ms <= 0)
        return INT64_MAX; /* doctor's check "operations" reports that */
    qm__timeouts_for(ms, 0, &t);
    qm__timeouts_reserve(&t, teardown);
    return t.work;
}

void
qm__node_load_add(qm_node_load *l, const qm_cib *cib, const char *resource,
                  uint64_t memory, int64_t teardown)
{
    const qm_cib_rsc *vm = qm__cib_primitive(cib, resource);
    guint at = 0;

    if (vm == NULL)
        return;
    while (at < l->memory->len &&
           g_array_index(l->memory, uint64_t, at) > memory)
        at++;
    g_array_insert_val(l->memory, at, memory);
    l->all += memory;
    for (size_t i = 0; i < QM_COPY_ACTIONS; i++)
        l->work[i] =
            MIN(l->work[i],
                work_of(cib, vm, qm__copy_actions[i].operation, teardown));
}

unsigned
qm__node_load_launched(const qm_node_load *l, unsigned limit)
{
    if (limit == 0)
        limit = l->cpus > 0 ? ACTIONS_PER_CPU * l->cpus : G_MAXUINT;
    return MIN(limit, l->memory->len);
}

int64_t
qm__node_load_time(const qm_node_load *l, unsigned n)
{
    uint64_t bytes = 0;

    for (guint i = 0; i < MIN(n, l->memory->len); i++)
        bytes += g_array_index(l->memory, uint64_t, i);
    return qm__transfer_time(bytes, l->rate);
}

unsigned
qm__node_load_fitting(const qm_node_load *l, size_t action, unsigned n)
{
    while (n > 1 && qm__node_load_time(l, n) > l->work[action])
        n--;
    return n;
}
