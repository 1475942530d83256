/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * With Pacemaker's default limits, a full node that shuts down launches more
 * saves than can finish, and is fenced after 20 minutes.  One quickmigd keeps
 * the three cluster properties at what the fullest node needs, unless the
 * administrator has set them.
 */
#include "config.h"
#include <string.h>
#include "base/log.h"
#include "pacemaker/edit/managed-property.h"
#include "pacemaker/rest.h"
#include "rating/evacuation-time.h"
#include "survey-publish.h"

#define GIGABIT         UINT64_C(125000000) /* bytes/s, if nothing is known */
#define ESCALATION_STEP 600                 /* s: so that it seldom changes */
#define CALL            (10 * QM_S)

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
    g_autoptr(qm_draft) draft = NULL;
    g_autoptr(GError) why = NULL;
    limits wanted = {0};

    if (!is_responsible(s))
        return;
    for (const char *const *n = qm__told_nodes(s->told); *n != NULL; n++) {
        g_auto(qm_node_load) l = {0};

        read_load(s, *n, &l);
        tighten(&wanted, &l);
    }
    for (size_t i = 0; i < QM_COPY_ACTIONS; i++)
        qm__managed_property_set(s->cib, &draft, qm__copy_actions[i].property,
                                 wanted.actions[i]);
    qm__managed_property_set(s->cib, &draft, QM_ESCALATION,
                             wanted.escalation_s);
    /* While VMs leave a node, it needs the limits that it had. */
    if (draft == NULL || qm__dc_state(qm__deadline_in(CALL)) != QM_DC_IDLE)
        return;
    if (qm__draft_commit_if(draft, s->cib->epoch, &why))
        qm__notice(
            "the fullest node needs %s=%u, %s=%u and " QM_ESCALATION
            "=%u (0: Pacemaker's default); updated those that you have not set",
            qm__copy_actions[0].property, wanted.actions[0],
            qm__copy_actions[1].property, wanted.actions[1],
            wanted.escalation_s);
    else
        qm__info("cannot update Pacemaker's limits yet: %s", why->message);
}
