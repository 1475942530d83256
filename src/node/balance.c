/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The load of the nodes evened out without anybody asking: off unless the
 * daemon's resource says balance=yes.  One node does it, in a process of its
 * own; only what has been uneven for some minutes is, and not soon after the
 * last time, so that VMs do not wander about.
 */
#include "config.h"
#include <sys/stat.h>
#include <glib/gstdio.h>
#include "base/log.h"
#include "base/timeouts.h"
#include "node.h"
#include "node/reconcile/reconcile.h"
#include "rating/balance.h"
#include "survey-publish.h"

#define UNEVEN (5 * 60 * QM_S)  /* for so long */
#define PAUSE  (30 * 60 * QM_S) /* after the last time */

/* A file's age, µs; -1: it is not there. */
static int64_t
age_of(const char *path)
{
    GStatBuf st;

    return g_stat(path, &st) == 0
               ? MAX(g_get_real_time() - st.st_mtim.tv_sec * QM_S, 0)
               : -1;
}

static void
touch(const char *path)
{
    g_autoptr(GError) why = NULL;

    if (!g_file_set_contents(path, "", 0, &why))
        qm__info("%s", why->message);
}

/* The first one that can do it. */
static bool
is_my_turn(const qm_spread *s, const qm_told *told, const char *self)
{
    QM_EACH_IN (const qm_capacity_node, n, s->c->nodes)
        if (n->usable && qm__told_get(told, n->name, QM_TOLD_FACTS, NULL))
            return g_strcmp0(n->name, self) == 0;
    return false;
}

void
survey_balance(const survey *s)
{
    g_autofree char *uneven = survey_file(s->dir, "uneven", "");
    g_autofree char *done = survey_file(s->dir, "balanced", "");
    const char *setting = qm__given_setting(s->given, "balance");
    g_autoptr(qm_balance) plan = NULL;
    int64_t since = age_of(uneven), last = age_of(done);

    if (qm__cib_bool(setting, false) && is_my_turn(s->plan, s->told, s->self))
        plan = qm__balance_plan(s->plan, NULL);
    if (plan == NULL || plan->shifts->len == 0) {
        (void) g_unlink(uneven); /* most often it is not there */
        return;
    }
    if (since < 0)
        touch(uneven);
    if (since < UNEVEN || (last >= 0 && last < PAUSE))
        return;
    touch(done);
    (void) g_unlink(uneven); /* at worst it goes on counting */
    qm__notice("the nodes' load is uneven: moving up to %u VMs",
               plan->shifts->len);
    qm__migrations_request(QM_BALANCING);
}
