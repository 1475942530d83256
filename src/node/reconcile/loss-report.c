/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * How nodes agree on a failover after a loss of storage.  Each has a private
 * attribute with these words:
 *
 *   lost:VM=TIME   the guest has lost a disk; TIME is the node's uptime in s
 *   reach:VM=TIME  this node could take it over; TIME is copied from the above
 *   fence          this node intends to have itself fenced
 *
 * The copied time dates an answer without synchronized clocks.
 *
 * While all reports are empty, they are read once a minute.  A message
 * announces the first word of one.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/each.h"
#include "hints/hints.h"
#include "pacemaker/cluster-attributes.h"
#include "pacemaker/failover.h"
#include "pass.h"

#define ATTRIBUTE "quickmig-storage-loss"
#define EMPTY     "v1" /* the first word */
#define FENCE     " fence"
#define VALID_S   30

/* 0: the report has no such word. */
static uint64_t
time_of(const char *report, const char *kind, const char *resource)
{
    g_autofree char *word = g_strdup_printf(" %s:%s=", kind, resource);
    const char *found = report != NULL ? strstr(report, word) : NULL;

    return found != NULL ? g_ascii_strtoull(found + strlen(word), NULL, 10) : 0;
}

/* NULL: it is this node, is offline, or has nothing to report. */
static const char *
report_of_peer(const qm_pass *p, const qm_node_state *n)
{
    const char *report = g_hash_table_lookup(p->reports, n->name);

    return n->online && !qm__same(n->name, p->self.name) &&
                   !qm__same(report, EMPTY)
               ? report
               : NULL;
}

static uint64_t
time_of_loss(const qm_pass *p, const char *resource)
{
    uint64_t time = 0;

    QM_EACH (n, p->cib->states)
        if (time == 0 && report_of_peer(p, n) != NULL)
            time = time_of(report_of_peer(p, n), "lost", resource);
    return time;
}

static bool
announces_fencing(const char *report)
{
    return report != NULL && g_str_has_suffix(report, FENCE);
}

static gboolean
has_words(gpointer node, gpointer report, gpointer unused)
{
    return strchr(report, ' ') != NULL;
}

bool
qm__loss_reports_exist(void)
{
    g_autoptr(GHashTable) reports = NULL;

    return qm__cluster_get_told(ATTRIBUTE, qm__deadline_in(QM_PASS_CALL),
                                &reports, NULL) &&
           g_hash_table_find(reports, has_words, NULL) != NULL;
}

bool
qm__loss_reports_read(qm_pass *p, GError **error)
{
    if (!qm__cluster_get_told(ATTRIBUTE, qm__deadline_in(QM_PASS_CALL),
                              &p->reports, error))
        return false;
    QM_EACH_IN (qm_vm_view, vm, p->node.vms)
        vm->lost_elsewhere = time_of_loss(p, vm->resource) != 0;
    QM_EACH (n, p->cib->states)
        if (announces_fencing(report_of_peer(p, n)) &&
            p->node.rival != QM_RIVAL_FIRST)
            p->node.rival = strcmp(n->name, p->self.name) < 0 ? QM_RIVAL_FIRST
                                                              : QM_RIVAL_YIELDS;
    if (qm__own_fencing_is_requested(p->cib, p->self.name))
        p->node.fence = QM_FENCE_REQUESTED;
    else if (announces_fencing(g_hash_table_lookup(p->reports, p->self.name)))
        p->node.fence = QM_FENCE_ANNOUNCED;
    return true;
}

bool
qm__loss_report_confirms(const qm_pass *p, const char *node,
                         const char *resource)
{
    uint64_t time =
        time_of(g_hash_table_lookup(p->reports, node), "reach", resource);
    uint64_t now = (uint64_t) (p->node.now / QM_S);

    return time != 0 && time <= now && now - time <= VALID_S;
}

bool
qm__loss_report_publish(const qm_pass *p, GError **error)
{
    const char *before = g_hash_table_lookup(p->reports, p->self.name) ?: EMPTY;
    g_autoptr(GString) report = g_string_new(EMPTY);

    QM_EACH_IN (const qm_vm_view, vm, p->node.vms) {
        if (qm__is_lost_here(vm, p->node.now))
            g_string_append_printf(report, " lost:%s=%" PRIi64, vm->resource,
                                   p->node.now / QM_S);
        else if (qm__can_take_over(vm, p->node.now))
            g_string_append_printf(report, " reach:%s=%" PRIu64, vm->resource,
                                   time_of_loss(p, vm->resource));
    }
    if (p->node.fence != QM_FENCE_NO)
        g_string_append(report, FENCE);
    if (strcmp(report->str, before) == 0)
        return true;
    if (!qm__cluster_tell_private(ATTRIBUTE, report->str,
                                  qm__deadline_in(QM_PASS_CALL), error))
        return false;
    if (strcmp(before, EMPTY) == 0)
        qm__hints_loss();
    return true;
}

bool
qm__loss_report_withdraw(int64_t deadline, GError **error)
{
    return qm__cluster_tell_private(ATTRIBUTE, EMPTY, deadline, error);
}
