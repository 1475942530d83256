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
#include "facts.h"
#include "verdict.h"

static bool
is(const char *said, const char *value)
{
    return g_strcmp0(said, value) == 0;
}

/* Does the "no" of that node end when nobody else is left?  Such a version is
 * also silent where it could say "yes". */
static bool
yields(const qm_told *told, const char *node)
{
    return qm__facts_have(qm__told_get(told, node, QM_TOLD_FACTS, NULL),
                          QM_FEATURE_YIELDS);
}

/* May @self leave the VM to that node? */
static bool
takes_it(const qm_told *told, const char *node, const char *self,
         const char *resource)
{
    const char *said = qm__told_get(told, node, QM_TOLD_ELIGIBLE, resource);
    int order = strcmp(node, self);

    if (order == 0 || !qm__told_is_online(told, node))
        return false;
    return (said == NULL && yields(told, node)) || is(said, "here") ||
           is(said, "yes") || is(said, "doubt") ||
           (order < 0 &&
            (is(said, "last") || (is(said, "no") && yields(told, node))));
}

static bool
is_left_to_others(const qm_told *told, const char *self, const char *resource)
{
    const char *const *nodes = qm__told_nodes(told);

    for (guint i = 0; nodes[i] != NULL; i++)
        if (takes_it(told, nodes[i], self, resource))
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
    default:
        return (is(before, "last") || is(before, "no")) &&
                       is_left_to_others(told, self, resource)
                   ? "no"
                   : "last";
    }
}
