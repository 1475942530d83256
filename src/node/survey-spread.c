/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Tells Pacemaker which VMs would come to this node (rating/spread.h).  It
 * takes no vault and no libvirt, so that a node can say it before its first VM
 * starts: `quickmigd --spread`, when the cluster starts the daemon.
 */
#include "config.h"
#include <stdlib.h>
#include "base/log.h"
#include "pacemaker/cib.h"
#include "pacemaker/placement.h"
#include "node.h"
#include "rating/spread.h"
#include "survey.h"

#define AT_MOST (5 * QM_S) /* VMs may wait for it */

qm_attr_rate
survey_pace(const qm_told *told)
{
    return qm__attr_rate_new(g_strv_length((GStrv) qm__told_nodes(told)));
}

static bool
tell(const qm_spread *s, const qm_told *told, int self, qm_attr_rate *pace,
     int64_t deadline, GError **error)
{
    g_autofree unsigned *scores = g_new0(unsigned, s->c->users->len + 1);
    const char *node = ((qm_capacity_node *) s->c->nodes->pdata[self])->name;

    qm__spread_tell(s, self, scores);
    for (guint i = 0; i < s->c->users->len; i++) {
        const char *id = ((qm_capacity_user *) s->c->users->pdata[i])->id;
        const char *before = qm__told_get(told, node, QM_TOLD_RATING, id);
        g_autofree char *name = g_strconcat(QM_TOLD_RATING, id, NULL);
        g_autofree char *value =
            scores[i] > 0 ? g_strdup_printf("%u", scores[i]) : NULL;

        if (g_strcmp0(before, value) == 0)
            continue;
        if (!qm__attr_rate_allows(pace, deadline))
            break;
        pace->changes++;
        if (!qm__cluster_tell(name, value, deadline, error))
            return false;
    }
    return true;
}

static void
check_rules(const qm_given *given)
{
    g_autoptr(GError) why = NULL;
    qm_rating_rules rules;

    if (!qm__rating_rules_parse(qm__given_setting(given, "policy"),
                                qm__given_setting(given, "weights"), &rules,
                                &why))
        qm__warning("%s; the default is used", why->message);
}

bool
survey_spread(const qm_cib *cib, const qm_told *told, const qm_given *given,
              const char *self, qm_attr_rate *pace, int64_t deadline,
              qm_spread **ret_plan, GError **error)
{
    g_autoptr(qm_status) state = NULL;
    qm_spread *s;
    int node;

    if (!qm__placement_query(MIN(qm__deadline_in(AT_MOST), deadline), &state,
                             error))
        return false;
    check_rules(given);
    s = qm__spread_read(cib, state, told, given);
    *ret_plan = s;
    node = qm__spread_node(s, self);
    if (node < 0)
        return true;
    survey_balance(s, told, given, self);
    return tell(s, told, node, pace, deadline, error);
}

int
qm__spread_main(void)
{
    int64_t deadline = qm__deadline_in(AT_MOST);
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(qm_given) given = NULL;
    g_autoptr(qm_spread) plan = NULL;
    g_autoptr(GError) error = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (qm__cluster_open(deadline, &cluster, &error) &&
        qm__cluster_given(qm__cluster_self(cluster)->name, deadline, &cib,
                          &given, &error)) {
        g_autoptr(qm_told) told = qm__told_read(cib);
        qm_attr_rate pace = survey_pace(told);

        if (survey_spread(cib, told, given, qm__cluster_self(cluster)->name,
                          &pace, deadline, &plan, &error)) {
            if (pace.deferred)
                qm__warning(
                    "published only some of the failover destinations, because "
                    "the cluster is busy; the next survey publishes the rest");
            return pace.deferred ? EXIT_FAILURE : EXIT_SUCCESS;
        }
    }
    qm__warning("cannot publish the failover destinations: %s", error->message);
    return EXIT_FAILURE;
}
