/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Only a failure that a hold covers is cleared here.  Any other block is the
 * administrator's to resolve.
 */
#include "config.h"
#include <poll.h>
#include "base/cause.h"
#include "base/timeouts.h"
#include "cluster-retry.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/edit/stop-hold.h"
#include "pacemaker/rest.h"
#include "postponed-stop.h"

#define CALL    (20 * QM_S)
#define POLL_MS 200

static char *
query_reason(const qm_op_context *ctx, const char *resource)
{
    g_autoptr(qm_cib) cib = NULL;

    return qm__op_cib(ctx, &cib, NULL)
               ? g_strdup(qm__stop_hold_reason(cib, resource))
               : NULL;
}

bool
qm__is_postponed(const qm_op_context *ctx, const char *resource)
{
    g_autofree char *reason = query_reason(ctx, resource);

    return reason != NULL;
}

/* The failure may have been cleared since the caller saw it. */
bool
qm__block_is_brief(const qm_op_context *ctx, const char *resource)
{
    g_autofree char *reason = query_reason(ctx, resource);
    g_auto(qm_placement) at = {0};

    if (reason != NULL)
        return qm__cause_of_exit(reason) == QM_CAUSE_GIVES_WAY;
    qm__read_cache_flush();
    return qm__placement_poll(resource, "", &at, NULL, NULL) && !at.blocked;
}

bool
qm__refuse_blocked(const qm_op_context *ctx, const char *resource,
                   GError **error)
{
    g_autofree char *reason = query_reason(ctx, resource);

    return qm__refuse(error, "Pacemaker has blocked %s: %s", resource,
                      reason != NULL ? reason : "crm_mon -1rf shows why");
}

/* The CIB loses the failure a moment after crm_resource has returned.  From
 * then until its probe, a VM that still runs is listed as stopped. */
bool
qm__retry_postponed(const char *resource, int64_t deadline, GError **error)
{
    int64_t until = MIN(deadline, qm__deadline_in(CALL));
    bool blocked;

    if (!qm__resource_reprobe(resource, until, error))
        return false;
    do {
        g_auto(qm_placement) at = {0};

        if (!qm__placement_poll(resource, "", &at, NULL, error))
            return false;
        blocked = at.blocked;
    } while (blocked && !qm__passed(until) && poll(NULL, 0, POLL_MS) == 0);
    return qm__cluster_await_rest_of(resource, deadline, error);
}
