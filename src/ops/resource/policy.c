/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Both constraints are preferences, so neither keeps a VM from running after a
 * node has failed.  Their scores outweigh the stickiness that protect sets.
 */
#include "config.h"
#include <string.h>
#include "pacemaker/change.h"
#include "pacemaker/cib-read.h"
#include "pacemaker/cib.h"
#include "pacemaker/placement-edit.h"
#include "pacemaker/simulation.h"
#include "policy.h"
#include "ops/status/vm-report.h"

#define HOME_SCORE  "500"
#define APART_SCORE "-2000"

typedef struct {
    const qm_policy_request *request;
    const char *resource;
    GStrv apart; /* resources */
} change;

static xmlNode *
find_home(xmlNode *cib, const char *resource)
{
    g_autofree char *id = g_strconcat(QM_HOME_PREFIX, resource, NULL);

    return qm__edit_child(qm__edit_section(cib, "constraints"), "rsc_location",
                          "id", id);
}

/* The resource that @n keeps apart from @resource; NULL: it is another element.
 */
static char *
partner(const xmlNode *n, const char *resource)
{
    g_autofree char *id =
        qm__walk_is(n, "rsc_colocation") ? qm__walk_get(n, "id") : NULL;

    if (id == NULL || !g_str_has_prefix(id, QM_APART_PREFIX))
        return NULL;
    if (qm__walk_has(n, "rsc", resource))
        return qm__walk_get(n, "with-rsc");
    return qm__walk_has(n, "with-rsc", resource) ? qm__walk_get(n, "rsc")
                                                 : NULL;
}

bool
qm__policy_read(const qm_op_context *ctx, const char *resource, qm_policy *ret,
                GError **error)
{
    g_autoptr(GStrvBuilder) apart = g_strv_builder_new();
    g_autofree char *priority = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *cib, *n;

    if (!qm__cib_load(qm__op_deadline(ctx), &doc, &cib, error))
        return false;
    if ((n = qm__walk_find(cib, "primitive", resource)) != NULL)
        priority = qm__cib_meta(cib, n, "priority");
    ret->priority = (int) qm__cib_score(priority);
    if ((n = find_home(cib, resource)) != NULL)
        ret->home = qm__walk_get(n, "node");
    for (n = NULL; (n = qm__cib_next(cib, n, "rsc_colocation")) != NULL;) {
        g_autofree char *other = partner(n, resource);

        if (other != NULL)
            g_strv_builder_add(apart, other);
    }
    ret->apart = g_strv_builder_end(apart);
    return true;
}

/* --- changing ------------------------------------------------------------ */

static void
edit_priority(xmlNode *primitive, const char *resource, const char *value)
{
    g_autofree char *set_id = g_strconcat(resource, "-meta_attributes", NULL);
    g_autofree char *id = g_strconcat(set_id, "-priority", NULL);
    xmlNode *set = qm__walk_child(primitive, "meta_attributes");

    for (xmlNode *n = set; n != NULL; n = n->next)
        if (qm__walk_is(n, "meta_attributes"))
            qm__walk_drop(qm__edit_child(n, "nvpair", "name", "priority"));
    if (*value == '\0')
        return;
    if (set == NULL)
        set = qm__edit_add(primitive, "meta_attributes", "id", set_id, NULL);
    (void) qm__edit_add(set, "nvpair", "id", id, "name", "priority", "value",
                        value, NULL);
}

static void
edit_apart(xmlNode *constraints, const change *c)
{
    for (xmlNode *n = constraints->children, *next; n != NULL; n = next) {
        g_autofree char *other = partner(n, c->resource);

        next = n->next;
        if (other != NULL)
            qm__walk_drop(n);
    }
    for (char **other = c->apart; *other != NULL; other++) {
        g_autofree char *id =
            g_strconcat(QM_APART_PREFIX, c->resource, ".", *other, NULL);

        if (qm__edit_child(constraints, "rsc_colocation", "id", id) == NULL)
            (void) qm__edit_add(constraints, "rsc_colocation", "id", id, "rsc",
                                c->resource, "with-rsc", *other, "score",
                                APART_SCORE, NULL);
    }
}

static void
edit(xmlNode *cib, const change *c)
{
    g_autofree char *id = g_strconcat(QM_HOME_PREFIX, c->resource, NULL);
    xmlNode *constraints = qm__edit_section(cib, "constraints");
    xmlNode *primitive = qm__walk_find(cib, "primitive", c->resource);
    const char *home = c->request->home;

    if (c->request->priority != NULL && primitive != NULL)
        edit_priority(primitive, c->resource, c->request->priority);
    if (home != NULL)
        qm__walk_drop(find_home(cib, c->resource));
    if (home != NULL && *home != '\0')
        (void) qm__edit_add(constraints, "rsc_location", "id", id, "rsc",
                            c->resource, "node", home, "score", HOME_SCORE,
                            NULL);
    if (c->request->apart != NULL)
        edit_apart(constraints, c);
}

static bool
check_effects(const qm_op_context *ctx, const char *cib, const change *c,
              GError **error)
{
    g_autoptr(qm_simulation) s = NULL;
    const GPtrArray *effects;

    if (!qm__simulation_new(cib, &s, error))
        return false;
    edit(qm__simulation_edit(s), c);
    if (!qm__simulation_run(s, error))
        return false;
    effects = qm__simulation_effects(s);
    for (guint i = 0; i < effects->len; i++) {
        const qm_effect *e = effects->pdata[i];
        g_autofree char *text = qm__effect_text(e);

        if (!c->request->force &&
            (e->kind == QM_EFFECT_STOP || e->kind == QM_EFFECT_RESTART ||
             e->kind == QM_EFFECT_MOVE))
            return qm__refuse(
                error, "nothing was changed: %s; --force accepts that", text);
        if (e->kind != QM_EFFECT_OTHER)
            qm__op_progress(ctx, "%s", text);
    }
    return true;
}

static bool
find_resource(const qm_op_context *ctx, const char *vm, char **ret,
              GError **error)
{
    g_autoptr(qm_vm_ref) ref = NULL;

    if (!qm__vm_ref_find(ctx, vm, &ref, error))
        return false;
    *ret = g_steal_pointer(&ref->resource);
    return *ret != NULL ||
           qm__refuse(error, "%s is not a resource of this cluster", vm);
}

static bool
check_request(const qm_op_context *ctx, xmlNode *cib, const change *c,
              GError **error)
{
    const char *priority = c->request->priority, *home = c->request->home;

    if (priority != NULL && *priority != '\0' &&
        !g_ascii_string_to_signed(priority, 10, -1000000, 1000000, NULL,
                                  NULL)) {
        g_set_error(error, QM_USAGE_ERROR, 0,
                    "set: the priority must be a whole number");
        return false;
    }
    if (home != NULL && *home != '\0' && qm__cib_node(cib, home) == NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "the cluster has no node %s", home);
        return false;
    }
    for (char **other = c->apart; *other != NULL; other++) {
        g_autofree char *resource = NULL;

        if (!find_resource(ctx, *other, &resource, error))
            return false;
        if (strcmp(resource, c->resource) == 0)
            return qm__refuse(error, "%s cannot be kept apart from itself",
                              *other);
        g_free(*other);
        *other = g_steal_pointer(&resource);
    }
    return true;
}

bool
qm__op_set_policy(const qm_op_context *ctx, const qm_policy_request *request,
                  qm_policy *ret, GError **error)
{
    g_auto(GStrv) apart =
        g_strsplit(request->apart != NULL ? request->apart : "", ",", -1);
    g_autofree char *resource = NULL, *before = NULL, *after = NULL;
    change c = {.request = request, .apart = apart};
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *cib;

    if (!find_resource(ctx, request->vm, &resource, error) ||
        !qm__cib_load(qm__op_deadline(ctx), &doc, &cib, error))
        return false;
    c.resource = resource;
    if (!check_request(ctx, cib, &c, error))
        return false;
    before = qm__walk_text(doc, cib);
    edit(cib, &c);
    after = qm__walk_text(doc, cib);
    return (strcmp(before, after) == 0 ||
            (check_effects(ctx, before, &c, error) &&
             qm__cib_patch(before, after, error))) &&
           qm__policy_read(ctx, resource, ret, error);
}

void
qm__policy_clear(qm_policy *policy)
{
    g_free(policy->home);
    g_strfreev(policy->apart);
}
