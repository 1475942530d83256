/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What is found out on the way, often in a callback of the LUN, where nothing
 * can be done about it: it is kept here, and the loop acts on it.
 */
#include "config.h"
#include "base/fail.h"
#include "gate.h"
#include "base/timeouts.h"

#define WARN_EVERY (10 * QM_S) /* the same trouble in other words */

void
gate_set_reason(gate *g, const char *why)
{
    char *copy = g_strdup(why);

    g_free(g->reason);
    g->reason = copy;
}

/* One of another kind at once, the same in other words now and then. */
void
gate_note_trouble(gate *g, const char *what, const GError *error)
{
    bool same = g->reason != NULL && strcmp(g->reason, error->message) == 0;

    if (g->reason == NULL || error->code != g->warned_of ||
        (!same && qm__now() - g->warned_at >= WARN_EVERY)) {
        chatter_say(g->chatter, CHATTER_SESSION, QM_LOG_WARNING,
                    "disk %s: %s: %s", g->settings->disk, what, error->message);
        g->warned_at = qm__now();
        g->warned_of = error->code;
    }
    gate_set_reason(g, error->message);
}

void
gate_tell(gate *g, gate_news news, const GError *error)
{
    if (g->notify != NULL)
        g->notify(g->notify_opaque, news, error);
}

bool
gate_is_drained(const gate *g)
{
    return g->state == QM_GATE_DRAINED ||
           (g->state == QM_GATE_RECONNECTING && g->after == QM_GATE_DRAINED);
}

void
gate_must_fence(gate *g, const char *why)
{
    if (g->fence_reason == NULL)
        g->fence_reason = g_strdup(why);
}

/* One that another node holds tells it only to the next owner. */
bool
gate_may_write(const gate *g, const qm_lun *lun, GError **error)
{
    if (g->settings->read_only || !qm__lun_info(lun)->read_only)
        return true;
    return qm__fail(error, QM_ERROR_READ_ONLY,
                    "%s is write-protected at its target: make it writable, or "
                    "give the disk <readonly/>",
                    g->settings->url.text);
}
