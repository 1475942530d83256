/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "base/timeouts.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "elements.h"
#include "pacemaker/simulate/simulation.h"
#include "vm-size.h"

#define MIB          UINT64_C(1048576)
#define SLOW_STORAGE 100000000 /* bytes a second, lower bound assumed */
#define BASE_TIMEOUT 60        /* seconds: login, takeover, shutdown */

unsigned
qm__transfer_timeout(uint64_t memory, unsigned advised)
{
    return qm__transfer_timeout_at(memory, advised, 0);
}

uint64_t
qm__rate_of_storage(uint64_t measured)
{
    return measured >= SLOW_STORAGE / 4 ? measured : 0;
}

/* Half of it: moves may share the storage. */
static uint64_t
counted_rate(uint64_t rate)
{
    uint64_t known = qm__rate_of_storage(rate);

    return known > 0 ? known / 2 : SLOW_STORAGE;
}

static unsigned
timeout_for(uint64_t seconds, unsigned least)
{
    seconds = (BASE_TIMEOUT + seconds + 9) / 10 * 10;
    return (unsigned) CLAMP(seconds, least, QM_TIMEOUT_MAX);
}

/* The agent keeps a fifth of an action's time for its fallback. */
unsigned
qm__transfer_timeout_at(uint64_t memory, unsigned advised, uint64_t rate)
{
    return timeout_for(memory / (counted_rate(rate) / 5 * 4) + 1, advised);
}

/* On slow storage that fifth covers the teardown, because the fallback takes a
 * minute of it at most.  The teardown gets no more than half of an action. */
unsigned
qm__stop_timeout_at(uint64_t memory, int64_t teardown, unsigned advised,
                    uint64_t rate)
{
    uint64_t end = (uint64_t) (teardown / QM_S);

    return timeout_for(end + MAX(end, memory / counted_rate(rate)),
                       qm__transfer_timeout_at(memory, advised, rate));
}

static bool
edit_utilization(const xmlNode *primitive, const char *name, uint64_t from,
                 uint64_t to)
{
    xmlNode *pair = qm__edit_pair(primitive, "utilization", name);
    g_autofree char *old = g_strdup_printf("%" G_GUINT64_FORMAT, from);
    g_autofree char *new = g_strdup_printf("%" G_GUINT64_FORMAT, to);

    if (from == to || pair == NULL || !qm__walk_has(pair, "value", old))
        return false;
    qm__edit_set(pair, "value", new, NULL);
    return true;
}

static bool
edit_timeout(const xmlNode *primitive, const char *name, unsigned advised,
             qm_vm_size from, qm_vm_size to)
{
    xmlNode *op = qm__edit_child(qm__walk_child(primitive, "operations"), "op",
                                 "name", name);
    unsigned old = qm__transfer_timeout(from.memory, advised);
    unsigned new = qm__transfer_timeout(to.memory, advised);
    g_autofree char *now = op != NULL ? qm__walk_get(op, "timeout") : NULL;
    g_autofree char *text = g_strdup_printf("%us", new);

    if (old == new || now == NULL || qm__cib_time(now) != (int64_t) old * 1000)
        return false;
    qm__edit_set(op, "timeout", text, NULL);
    return true;
}

bool
qm__size_edit(qm_draft *d, const char *resource, qm_vm_size from, qm_vm_size to)
{
    const xmlNode *p = qm__walk_find(qm__draft_root(d), "primitive", resource);
    bool changed = false;

    if (p == NULL)
        return false;
    changed |= edit_utilization(p, "cpu", from.vcpus, to.vcpus);
    changed |= edit_utilization(p, "memory", (from.memory + MIB - 1) / MIB,
                                (to.memory + MIB - 1) / MIB);
    changed |= edit_timeout(p, "start", QM_START_TIMEOUT, from, to);
    changed |= edit_timeout(p, "migrate_from", QM_START_TIMEOUT, from, to);
    changed |= edit_timeout(p, "stop", QM_STOP_TIMEOUT, from, to);
    changed |= edit_timeout(p, "migrate_to", QM_STOP_TIMEOUT, from, to);
    return changed;
}

/* With a placement strategy, a node over its capacity loses resources. */
static bool
check_effects(const qm_cib *cib, const char *resource, qm_vm_size from,
              qm_vm_size to, GError **error)
{
    g_autoptr(qm_simulation) s = NULL;

    if (!qm__simulation_new(cib, &s, error))
        return false;
    (void) qm__size_edit(qm__simulation_edit(s), resource, from, to);
    if (!qm__simulation_run(s, error))
        return false;
    QM_EACH_IN (const qm_effect, e, qm__simulation_effects(s)) {
        g_autofree char *text = NULL;

        if (e->kind != QM_EFFECT_STOP && e->kind != QM_EFFECT_RESTART &&
            e->kind != QM_EFFECT_MOVE)
            continue;
        text = qm__effect_text(e);
        return qm__fail(error, QM_ERROR_REFUSED, "%s", text);
    }
    return true;
}

bool
qm__size_follow(const char *resource, qm_vm_size from, qm_vm_size to,
                int64_t deadline, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_draft) d = NULL;

    if (!qm__draft_load(deadline, &cib, &d, error))
        return false;
    if (!qm__size_edit(d, resource, from, to))
        return true;
    return (!qm__cib_counts_capacity(cib) ||
            check_effects(cib, resource, from, to, error)) &&
           qm__draft_commit(d, error);
}
