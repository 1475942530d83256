/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * With Pacemaker's default limits, a full node that shuts down launches more
 * saves than can finish, and is fenced after 20 minutes.  One quickmigd
 * calculates what the fullest node needs, and its reconciler sets that.
 */
#include "config.h"
#include <string.h>
#include "rating/evacuation-time.h"
#include "survey-publish.h"

#define GIGABIT         UINT64_C(125000000) /* bytes/s, if nothing is known */
#define ESCALATION_STEP 600                 /* s: so that it seldom changes */

/* 0: Pacemaker's default suffices. */
typedef struct {
    unsigned actions[QM_COPY_ACTIONS];
    unsigned escalation_s;
} limits;

static bool
is_responsible(const survey *s)
{
    for (const char *const *n = qm__told_nodes(s->told); *n != NULL; n++)
        if (qm__told_is_online(s->told, *n) && qm__told_has_daemon(s->told, *n))
            return strcmp(*n, s->self) == 0;
    return false;
}

static void
read_load(const survey *s, const char *node, qm_node_load *l)
{
    qm__node_load_init(l, s->cib, node);
    if (l->rate == 0)
        l->rate = l->link > 0 ? l->link : GIGABIT;
    QM_EACH_IN (const survey_vm, vm, s->vms) {
        g_autoptr(qm_config) config = NULL;

        if (vm->needs == NULL ||
            !qm__same(qm__told_where(s->told, vm->resource), node))
            continue;
        config = qm__given_config(s->given, vm->resource);
        if (qm__config_params(config)->stop_action == QM_STOP_SAVE)
            qm__node_load_add(l, s->cib, vm->resource, vm->needs->memory, 0);
    }
}

static void
tighten(limits *to, const qm_node_load *l)
{
    unsigned launched = qm__node_load_launched(l, 0);
    int64_t seconds = qm__node_load_time(l, l->memory->len) / QM_S * 3 / 2;

    for (size_t i = 0; i < QM_COPY_ACTIONS; i++) {
        unsigned fitting = qm__node_load_fitting(l, i, launched);

        if (fitting < launched &&
            (to->actions[i] == 0 || fitting < to->actions[i]))
            to->actions[i] = fitting;
    }
    if (seconds > QM_ESCALATION_DEFAULT)
        to->escalation_s =
            MAX(to->escalation_s,
                (unsigned) (seconds / ESCALATION_STEP + 1) * ESCALATION_STEP);
}

void
survey_limits(const survey *s)
{
    g_autofree char *text = NULL;
    limits wanted = {0};

    if (!is_responsible(s)) {
        survey_write(s->dir, QM_SURVEY_LIMITS, "", NULL);
        return;
    }
    for (const char *const *n = qm__told_nodes(s->told); *n != NULL; n++) {
        g_auto(qm_node_load) l = {0};

        read_load(s, *n, &l);
        tighten(&wanted, &l);
    }
    text = g_strdup_printf("%s %u\n%s %u\n" QM_ESCALATION " %u",
                           qm__copy_actions[0].property, wanted.actions[0],
                           qm__copy_actions[1].property, wanted.actions[1],
                           wanted.escalation_s);
    survey_write(s->dir, QM_SURVEY_LIMITS, "", text);
}
