/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Tells Pacemaker which VMs would come to this node (rating/spread.h).  It
 * takes no vault and no libvirt, so that a node can say it before its first VM
 * starts: `quickmigd --spread`, when the cluster probes or starts the daemon.
 */
#include "config.h"
#include <unistd.h>
#include "base/daemon.h"
#include "base/key-file.h"
#include "base/log.h"
#include "base/runtime.h"
#include "config/param-value.h"
#include "pacemaker/placement.h"
#include "rating/spread.h"
#include "survey-publish.h"

#define AT_MOST (5 * QM_S) /* VMs may wait for it */

static void
tell(const survey *s, int self)
{
    const GPtrArray *users = s->plan->c->users;
    g_autofree unsigned *scores = g_new0(unsigned, users->len + 1);

    qm__spread_tell(s->plan, self, scores);
    for (guint i = 0; i < users->len; i++) {
        const char *id = ((qm_capacity_user *) users->pdata[i])->id;
        g_autofree char *value =
            scores[i] > 0 ? g_strdup_printf("%u", scores[i]) : NULL;

        survey_tell(s, QM_TOLD_RATING, id, value);
    }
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

/* Migrations read it from a file, which outlasts quickmigd: VMs may still be
 * leaving the node after its stop. */
static void
store_speed(const qm_given *given)
{
    const char *value = qm__given_setting(given, "migration_speed");
    g_autofree char *path =
        g_build_filename(qm__run_dir(), QM_NODE_SPEED_FILE, NULL);
    g_autofree char *speed = NULL, *stored = qm__node_speed();
    g_autoptr(GError) why = NULL;

    if (value == NULL || *value == '\0' ||
        !qm__parameter_parse(qm__parameter_find("migration_speed"), value,
                             &speed, &why))
        (void) unlink(path); /* it need not exist */
    else if (!qm__same(speed, stored) && qm__runtime_prepare(NULL, &why))
        (void) qm__store_text(path, speed, &why);
    if (why != NULL)
        qm__warning("migrations have no bandwidth limit: %s", why->message);
}

bool
survey_spread(survey *s, GError **error)
{
    g_autoptr(qm_status) state = NULL;
    int node;

    store_speed(s->given);
    if (!qm__placement_query(MIN(qm__deadline_in(AT_MOST), s->deadline), &state,
                             error))
        return false;
    check_rules(s->given);
    s->plan = qm__spread_read(s->cib, state, s->told, s->given);
    node = qm__spread_node(s->plan, s->self);
    if (node < 0)
        return true;
    survey_balance(s);
    tell(s, node);
    return true;
}
