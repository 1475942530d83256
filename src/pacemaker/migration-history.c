/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Actions are ordered by the numbers of their transitions, which need no clock.
 *
 * Invariant: an entry is removed only if both nodes have a later one, or the
 * destination will be probed.  So Pacemaker learns nothing from it any more.
 */
#include "config.h"
#include <string.h>
#include "cib.h"
#include "history-entries.h"
#include "internal.h"
#include "migration-history.h"

/* A clock may also be set back later, so no entry is kept for long. */
#define KEPT_S 600

/* The fields of a transition-magic. */
enum { TRANSITION = 3, DC = 5, FIELDS };

/* How many transitions @a came after @b; negative: before, or unknown. */
static int64_t
distance(const qm_cib_action *a, const qm_cib_action *b)
{
    g_auto(GStrv) x = g_strsplit_set(a->magic ?: "", ":;", FIELDS);
    g_auto(GStrv) y = g_strsplit_set(b->magic ?: "", ":;", FIELDS);

    if (g_strv_length(x) < FIELDS || g_strv_length(y) < FIELDS ||
        strcmp(x[DC], y[DC]) != 0)
        return -1;
    return g_ascii_strtoll(x[TRANSITION], NULL, 10) -
           g_ascii_strtoll(y[TRANSITION], NULL, 10);
}

static bool
succeeded(const qm_cib_action *a, const char *operation)
{
    return qm__same(a->operation, operation) && a->status == QM_EXEC_DONE &&
           a->rc == 0;
}

static bool
is_migration(const qm_cib_action *a)
{
    return qm__same(a->operation, "migrate_to") &&
           qm__same(a->provider, "quickmig") && a->migrate_target != NULL;
}

/* What a node has done with the VM, compared with a migrate_to. */
typedef struct {
    bool any;
    bool completed; /* its own step of that migration */
    bool later;     /* in a later transition */
    bool newer;     /* by the timestamps */
    bool older;     /* by them, although it came afterwards */
} sequel;

static sequel
find_sequel(const qm_cib *cib, const char *node, const qm_cib_action *to,
            const char *step)
{
    sequel found = {0};

    QM_EACH (s, cib->states)
        QM_EACH (a, qm__same(s->name, node) ? s->history : NULL) {
            int64_t after;

            if (a == to || a->interval_ms != 0 ||
                !qm__same(a->resource, to->resource))
                continue;
            after = distance(a, to);
            found.any = true;
            found.completed |= after == 0 && succeeded(a, step);
            found.later |= after > 0;
            found.newer |= a->time_s > to->time_s;
            found.older |= after >= 0 && a->time_s < to->time_s;
        }
    return found;
}

static bool
is_finished(const qm_cib *cib, const char *node, const qm_cib_action *a,
            sequel *ret_destination)
{
    sequel source;

    if (!is_migration(a) || !succeeded(a, "migrate_to"))
        return false;
    source = find_sequel(cib, node, a, "stop");
    *ret_destination = find_sequel(cib, a->migrate_target, a, "migrate_from");
    return (source.completed || source.later) &&
           (ret_destination->completed || ret_destination->later ||
            !ret_destination->any);
}

static qm_migration_history
assess(const qm_cib *cib, const char *node, const qm_cib_action *a,
       int64_t now_s)
{
    sequel there;

    if (!is_finished(cib, node, a, &there))
        return is_migration(a) && a->time_s > now_s &&
                       (a->status == QM_EXEC_PENDING || a->rc == 0)
                   ? QM_HISTORY_SKEWED
                   : QM_HISTORY_FINE;
    if (there.older && !there.newer)
        return there.completed ? QM_HISTORY_STALE : QM_HISTORY_MISREAD;
    return ABS(now_s - a->time_s) > KEPT_S ? QM_HISTORY_STALE : QM_HISTORY_FINE;
}

qm_migration_history
qm__migration_history(const qm_cib *cib, int64_t now_s)
{
    qm_migration_history worst = QM_HISTORY_FINE;

    QM_EACH (s, cib->states)
        QM_EACH (a, s->history) {
            qm_migration_history state = assess(cib, s->name, a, now_s);

            worst = MAX(worst, state);
        }
    return worst;
}

static bool
is_removable(const qm_cib *cib, const char *node, const qm_cib_action *a)
{
    sequel unused;

    return is_finished(cib, node, a, &unused);
}

void
qm__finished_migrations_drop(const qm_cib *cib, qm_draft *d)
{
    qm__history_drop(cib, is_removable, d);
}

bool
qm__finished_migrations_remove(const qm_cib *cib, int64_t deadline,
                               GError **error)
{
    return qm__history_remove(cib, is_removable, deadline, error);
}

static bool
says_stopped(const qm_cib_action *a)
{
    return a != NULL && (succeeded(a, "stop") || (a->status == QM_EXEC_DONE &&
                                                  a->rc == QM_RC_NOT_RUNNING));
}

bool
qm__arrival_is_overlooked(const qm_cib *cib, const char *resource,
                          const char *node)
{
    const qm_cib_action *last = qm__cib_action(cib, resource, node, "last");

    if (!says_stopped(last))
        return false;
    QM_EACH (s, cib->states)
        QM_EACH (a, s->history)
            if (is_migration(a) && qm__same(a->resource, resource) &&
                qm__same(a->migrate_target, node) &&
                (a->status == QM_EXEC_PENDING || a->time_s >= last->time_s))
                return false;
    return true;
}
