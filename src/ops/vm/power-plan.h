/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_POWER_PLAN_H
#define QM_OPS_POWER_PLAN_H

/*
 * What the agent will do to a guest for a power command.
 */
#include "config/params.h"
#include "power-wait.h"

typedef struct {
    qm_stop action;
    bool by_cause; /* stop_action=auto */
    char *why;     /* it tries a shutdown before a save; NULL: it does not */
} qm_stop_plan;

static inline void
qm__stop_plan_clear(qm_stop_plan *plan)
{
    g_free(plan->why);
}
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_stop_plan, qm__stop_plan_clear)

/* For quickmig stop.  If the parameters cannot be read, it fails, and @plan is
 * that of the defaults. */
bool qm__power_plan_stop(const qm_power *p, qm_stop_plan *plan, GError **error);
/* Sets p->preview, for a VM that is not in the requested state. */
bool qm__power_preview(qm_power *p, GError **error);

#endif
