/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * How a failed action is reported to Pacemaker.
 */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include "agent.h"
#include "base/log.h"
#include "base/plain.h"
#include "base/reason.h"
#include "pacemaker/cluster.h"

#define TELL_TIME (2 * QM_S) /* for the whole reason */

/* What a failure means to Pacemaker. */
static ocf_code
code_of(const qm_agent *a, const GError *error)
{
    if (!a->action->may_ban)
        return OCF_ERR_GENERIC; /* 5 and 6 would stop it everywhere */
    /* From a probe, 5 also means that the VM does not run here. */
    if (g_error_matches(error, QM_ERROR, QM_ERROR_FORMAT))
        return a->action->run == qm__do_monitor && a->probe &&
                       (a->engine == NULL || qm__engine_started_here(a->engine))
                   ? OCF_ERR_GENERIC
                   : OCF_ERR_INSTALLED;
    if (a->action->run == qm__do_validate &&
        g_error_matches(error, QM_ERROR, QM_ERROR_UNSUPPORTED))
        return OCF_ERR_CONFIGURED;
    return OCF_ERR_GENERIC;
}

/* Pacemaker shows the line with this prefix as the reason of the failure, as
 * much as fits; "quickmig status" and "quickmig doctor" show all of it. */
void
qm__agent_reason(const qm_agent *a, const char *reason)
{
    g_autofree char *line = qm__one_line(g_strdup(reason));
    g_autofree char *shown = qm__short_reason(line);
    g_autoptr(GError) why = NULL;

    (void) fprintf(stderr, "ocf-exit-reason:%s\n", shown);
    if (strlen(line) > QM_REASON_SHOWN && a->engine != NULL &&
        qm__engine_has(a->engine, QM_ENGINE_HAS_CLUSTER) &&
        !qm__cluster_tell_failure(a->resource, line, qm__deadline_in(TELL_TIME),
                                  &why))
        qm__info("%s", why->message);
}

ocf_code
qm__agent_failed(const qm_agent *a, const GError *error)
{
    qm__error("%s of %s failed: %s", a->action->name, a->resource,
              error->message);
    qm__agent_reason(a, error->message);
    return code_of(a, error);
}
