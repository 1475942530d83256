/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Nodes look at different moments and see what the others said a moment ago.
 * What keeps them from saying "no" all at once: the first by name of those that
 * cannot does not rely on the others that cannot, and a new "no" waits for the
 * next survey, which sees what the others found.
 */
#include "config.h"
#include <string.h>
#include "uplinks.h"
#include "verdict.h"

static bool
is(const char *said, const char *value)
{
    return g_strcmp0(said, value) == 0;
}

static bool
has_carrier(const qm_told *told, const char *node, const char *resource)
{
    g_autofree char *problem = qm__uplinks_problem(told, node, resource);

    return problem == NULL;
}

/* May @self, with this @finding, leave the VM to that node? */
static bool
takes_it(const qm_told *told, const char *node, const char *self,
         const char *resource, qm_finding finding)
{
    const char *said = qm__told_get(told, node, QM_TOLD_ELIGIBLE, resource);
    /* Only then is silence a yes, and a "no" lifted if nobody else is left. */
    bool daemon = qm__told_has_daemon(told, node);
    int order = strcmp(node, self);

    if (order == 0 || !qm__told_is_online(told, node))
        return false;
    if (is(said, "here"))
        return finding == QM_FINDING_CERTAIN ||
               has_carrier(told, node, resource);
    return (said == NULL && daemon) || is(said, "doubt") ||
           (finding == QM_FINDING_CERTAIN && order < 0 &&
            (is(said, "last") || (is(said, "no") && daemon)));
}

static bool
is_left_to_others(const qm_told *told, const char *self, const char *resource,
                  qm_finding finding)
{
    const char *const *nodes = qm__told_nodes(told);

    for (guint i = 0; nodes[i] != NULL; i++)
        if (takes_it(told, nodes[i], self, resource, finding))
            return true;
    return false;
}

const char *
qm__verdict(const qm_told *told, const char *self, const char *resource,
            qm_finding finding)
{
    const char *before = qm__told_get(told, self, QM_TOLD_ELIGIBLE, resource);

    switch (finding) {
    case QM_FINDING_HERE:
        return "here";
    case QM_FINDING_NOTHING:
        return NULL;
    case QM_FINDING_DOUBT:
        return "doubt";
    case QM_FINDING_REHEARSAL:
        return "last";
    default:
        return (is(before, "last") || is(before, "no")) &&
                       is_left_to_others(told, self, resource, finding)
                   ? "no"
                   : "last";
    }
}

/* Has a start failed on another node that had expected it to? */
static bool
was_tried(const qm_told *told, const char *self, const char *resource)
{
    g_autofree char *start = g_strconcat(resource, "#start_0", NULL);

    QM_EACH_STRING (n, qm__told_nodes(told))
        if (strcmp(n, self) != 0 &&
            is(qm__told_get(told, n, QM_TOLD_ELIGIBLE, resource), "last") &&
            qm__told_get(told, n, "fail-count-", start) != NULL)
            return true;
    return false;
}

/* A second start that is certain to fail would show nothing new, and its fail
 * count would keep the VM off this node after a repair. */
const char *
qm__verdict_stranded(const qm_told *told, const char *self,
                     const char *resource, qm_finding finding)
{
    const char *verdict = qm__verdict(told, self, resource, finding);

    return is(verdict, "no") && (finding != QM_FINDING_CERTAIN ||
                                 !was_tried(told, self, resource))
               ? "last"
               : verdict;
}
