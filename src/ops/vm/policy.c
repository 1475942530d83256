/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * All constraints are preferences, so none keeps a VM from running after a
 * node has failed.  Their scores outweigh the stickiness that protect sets.
 * A mandatory order would restart a VM whenever its predecessor does.
 */
#include "config.h"
#include <string.h>
#include "base/strv.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/edit/draft.h"
#include "pacemaker/simulate/simulation.h"
#include "policy.h"
#include "ops/lookup/vm-report.h"
#include "ops/plan/planning.h"
#include "ops/plan/reboots.h"

#define HOME_SCORE  "500"
#define APART_SCORE "-2000"

typedef struct {
    const qm_policy_request *request;
    const char *resource;
    const qm_cib *cib;
    GStrv apart, after; /* resources */
} change;

/* The resource that @c keeps apart from @resource; or NULL. */
static const char *
partner(const qm_cib_constraint *c, const char *resource)
{
    if (c->type != QM_COLOCATION || c->id == NULL ||
        !g_str_has_prefix(c->id, QM_APART_PREFIX))
        return NULL;
    if (qm__same(c->rsc, resource))
        return c->with_rsc;
    return qm__same(c->with_rsc, resource) ? c->rsc : NULL;
}

static bool
orders(const qm_cib_constraint *c, const char *then)
{
    return c->type == QM_ORDER && c->id != NULL && c->first != NULL &&
           g_str_has_prefix(c->id, QM_ORDER_PREFIX) && qm__same(c->then, then);
}

/* "colocation ID: web with ip (INFINITY)"; NULL: it does not concern @r. */
static char *
describe(const qm_cib_constraint *c, const qm_cib_rsc *r)
{
    bool order = c->type == QM_ORDER;
    const char *a = order ? c->first : c->rsc,
               *b = order ? c->then : c->with_rsc;
    bool concerned = qm__rsc_within(r, a) || qm__rsc_within(r, b);
    g_autoptr(GString) sets = g_string_new(NULL);

    QM_EACH (ref, c->refs) {
        concerned |= qm__rsc_within(r, ref->id);
        g_string_append_printf(sets, "%s%s", ref->id, ref->next ? ", " : "");
    }
    if (!concerned || (!order && c->type != QM_COLOCATION))
        return NULL;
    if (c->refs == NULL)
        g_string_printf(sets, "%s %s %s", a, order ? "then" : "with", b);
    return g_strdup_printf("%s %s: %s (%s)", order ? "order" : "colocation",
                           c->id, sets->str, c->kind ?: c->score ?: order ? "Mandatory" : "0");
}

/* quickmig's own are either settings or a part of every VM. */
static GStrv
other_constraints(const qm_cib *cib, const qm_cib_rsc *r)
{
    GStrv list = NULL;

    if (r->group != NULL) {
        g_autofree char *text = g_strconcat("group ", r->group, NULL);

        qm__strv_append(&list, text);
    }
    QM_EACH (c, cib->constraints) {
        g_autofree char *text = describe(c, r);

        if (text != NULL && partner(c, r->id) == NULL && !orders(c, r->id) &&
            !g_str_has_prefix(c->id, "quickmigd-"))
            qm__strv_append(&list, text);
    }
    return list;
}

static void
read_policy(const qm_cib *cib, const char *resource, qm_policy *ret)
{
    g_autoptr(GStrvBuilder) apart = g_strv_builder_new();
    g_autoptr(GStrvBuilder) after = g_strv_builder_new();
    g_autofree char *home = g_strconcat(QM_HOME_PREFIX, resource, NULL);
    const qm_cib_rsc *r = qm__cib_primitive(cib, resource);

    ret->priority =
        r != NULL ? (int) qm__cib_score(qm__cib_meta(cib, r, "priority")) : 0;
    QM_EACH (c, cib->constraints) {
        if (qm__same(c->id, home))
            ret->home = g_strdup(c->node);
        if (partner(c, resource) != NULL)
            g_strv_builder_add(apart, partner(c, resource));
        if (orders(c, resource))
            g_strv_builder_add(after, c->first);
    }
    ret->constraints = r != NULL ? other_constraints(cib, r) : NULL;
    ret->after = g_strv_builder_end(after);
    ret->apart = g_strv_builder_end(apart);
}

bool
qm__policy_read(const qm_op_context *ctx, const char *resource, qm_policy *ret,
                GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(ctx, &cib, error))
        return false;
    read_policy(cib, resource, ret);
    return true;
}

static bool
contains_all(GStrv list, GStrv others)
{
    QM_EACH_STRING (other, others)
        if (!g_strv_contains((const char *const *) list, other))
            return false;
    return true;
}

static bool
is_same(const qm_policy *a, const qm_policy *b)
{
    return a->priority == b->priority && g_strcmp0(a->home, b->home) == 0 &&
           contains_all(a->apart, b->apart) &&
           contains_all(b->apart, a->apart) &&
           contains_all(a->after, b->after) && contains_all(b->after, a->after);
}

/* --- changing ------------------------------------------------------------ */

static void
edit_apart(qm_draft *d, const change *c)
{
    QM_EACH (old, c->cib->constraints)
        if (partner(old, c->resource) != NULL)
            qm__draft_drop_constraint(d, old->id);
    QM_EACH_STRING (other, c->apart) {
        g_autofree char *id =
            g_strconcat(QM_APART_PREFIX, c->resource, ".", other, NULL);

        qm__draft_colocate(d, id, c->resource, other, APART_SCORE);
    }
}

static void
edit_after(qm_draft *d, const change *c)
{
    QM_EACH (old, c->cib->constraints)
        if (orders(old, c->resource))
            qm__draft_drop_constraint(d, old->id);
    QM_EACH_STRING (first, c->after) {
        g_autofree char *id =
            g_strconcat(QM_ORDER_PREFIX, first, ".then.", c->resource, NULL);

        qm__draft_order(d, id, first, c->resource);
    }
}

static void
edit(qm_draft *d, const change *c)
{
    g_autofree char *id = g_strconcat(QM_HOME_PREFIX, c->resource, NULL);
    const char *home = c->request->home, *priority = c->request->priority;

    if (priority != NULL)
        qm__draft_set_meta(d, c->resource, "priority",
                           *priority != '\0' ? priority : NULL);
    if (home != NULL && *home != '\0')
        qm__draft_locate(d, id, c->resource, home, HOME_SCORE);
    else if (home != NULL)
        qm__draft_drop_constraint(d, id);
    if (c->request->apart != NULL)
        edit_apart(d, c);
    if (c->request->after != NULL)
        edit_after(d, c);
}

static bool
check_effects(const qm_op_context *ctx, const change *c, GPtrArray *effects,
              GError **error)
{
    g_autoptr(qm_simulation) s = NULL;

    if (!qm__simulation_new(c->cib, &s, error))
        return false;
    edit(qm__simulation_edit(s), c);
    if (!qm__simulation_run(s, error))
        return false;
    qm__effects_find_reboots(ctx, qm__simulation_effects(s), true);
    QM_EACH_IN (qm_effect, e, qm__simulation_effects(s)) {
        bool harmful = e->kind == QM_EFFECT_STOP ||
                       (!e->fence && (e->kind == QM_EFFECT_RESTART ||
                                      e->kind == QM_EFFECT_MOVE));
        g_autofree char *text = qm__effect_text(e);

        if (harmful && !c->request->force)
            return qm__refuse(
                error, "nothing was changed: %s; --force accepts that", text);
        e->impact = harmful ? QM_IMPACT_HARMFUL : QM_IMPACT_SIDE;
        if (e->kind != QM_EFFECT_OTHER)
            g_ptr_array_add(effects, g_atomic_rc_box_acquire(e));
    }
    return true;
}

/* "a, b," is a and b.  @text may be NULL. */
static GStrv
split_names(const char *text)
{
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();
    g_auto(GStrv) parts = g_strsplit(text != NULL ? text : "", ",", -1);

    QM_EACH_STRING (part, parts)
        if (*g_strstrip(part) != '\0')
            g_strv_builder_add(names, part);
    return g_strv_builder_end(names);
}

/* Replaces the names in @vms by those of their resources. */
static bool
find_resources(const qm_op_context *ctx, GStrv vms, GError **error)
{
    for (; *vms != NULL; vms++) {
        g_autoptr(qm_vm_ref) ref = NULL;

        if (!qm__vm_ref_find_resource(ctx, *vms, &ref, error))
            return false;
        g_free(*vms);
        *vms = g_steal_pointer(&ref->resource);
    }
    return true;
}

/* Does @c order the start of @then directly after that of @first? */
static bool
precedes(const qm_cib_constraint *c, const qm_cib_rsc *first,
         const qm_cib_rsc *then)
{
    if (c->type != QM_ORDER || qm__same(c->first_action, "stop") ||
        qm__same(c->then_action, "stop"))
        return false;
    QM_EACH (a, c->refs)
        QM_EACH (b, qm__rsc_within(first, a->id) ? a->next : NULL)
            if (qm__rsc_within(then, b->id) &&
                (a->set != b->set || a->sequential))
                return true;
    return qm__rsc_within(first, c->first) && qm__rsc_within(then, c->then);
}

/* Adds @first, and all that start after it, to @found. */
static void
find_successors(const qm_cib *cib, const qm_cib_rsc *first, GHashTable *found)
{
    if (first == NULL || !g_hash_table_add(found, (gpointer) first->id))
        return;
    QM_EACH (then, cib->primitives) {
        bool follows = then->earlier == first;

        QM_EACH (c, cib->constraints)
            follows = follows || precedes(c, first, then);
        if (follows)
            find_successors(cib, then, found);
    }
}

/* Pacemaker accepts a cycle, and then starts none of its members. */
static bool
check_order(const qm_cib *cib, const change *c, GError **error)
{
    g_autoptr(GHashTable) later = g_hash_table_new(g_str_hash, g_str_equal);

    find_successors(cib, qm__cib_primitive(cib, c->resource), later);
    QM_EACH_STRING (first, c->after)
        if (g_hash_table_contains(later, first))
            return qm__refuse(
                error,
                "%s cannot start after %s: the start order would be a cycle",
                c->resource, first);
    return true;
}

static bool
check_request(const qm_op_context *ctx, const qm_cib *cib, const change *c,
              GError **error)
{
    const char *priority = c->request->priority, *home = c->request->home;

    if (priority != NULL && *priority != '\0' &&
        !g_ascii_string_to_signed(priority, 10, -1000000, 1000000, NULL, NULL))
        return qm__fail_usage(error, "set: the priority must be a whole number "
                                     "from -1000000 to 1000000");
    if (home != NULL && *home != '\0' && qm__cib_node(cib, home) == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "the cluster has no node %s",
                        home);
    if (!find_resources(ctx, c->apart, error) ||
        !find_resources(ctx, c->after, error))
        return false;
    if (g_strv_contains((const char *const *) c->apart, c->resource))
        return qm__refuse(error, "%s cannot be kept apart from itself",
                          c->request->vm);
    return check_order(cib, c, error);
}

bool
qm__op_set_policy(const qm_op_context *ctx, const qm_policy_request *request,
                  qm_policy_result *ret, GError **error)
{
    g_auto(GStrv) apart = split_names(request->apart);
    g_auto(GStrv) after = split_names(request->after);
    g_auto(qm_policy) before = {0};
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(qm_draft) d = NULL;
    change c = {.request = request, .apart = apart, .after = after};
    g_autoptr(qm_cib) cib = NULL, edited = NULL;

    if (!qm__vm_ref_find_resource(ctx, request->vm, &ref, error) ||
        !qm__draft_load(qm__op_deadline(ctx), &cib, &d, error))
        return false;
    c.resource = ref->resource;
    if (!check_request(ctx, cib, &c, error))
        return false;
    c.cib = cib;
    edit(d, &c);
    edited = qm__draft_model(d);
    read_policy(cib, c.resource, &before);
    read_policy(edited, c.resource, &ret->policy);
    ret->changed = !is_same(&before, &ret->policy);
    ret->effects = qm__effects_new();
    if (!ret->changed)
        return true;
    if (!check_effects(ctx, &c, ret->effects, error))
        return false;
    qm__effects_announce(ctx, ret->effects, request->dry_run);
    return request->dry_run || qm__draft_commit(d, error);
}

void
qm__policy_result_clear(qm_policy_result *result)
{
    qm__policy_clear(&result->policy);
    g_clear_pointer(&result->effects, g_ptr_array_unref);
}

void
qm__policy_clear(qm_policy *policy)
{
    g_free(policy->home);
    g_strfreev(policy->apart);
    g_strfreev(policy->after);
    g_strfreev(policy->constraints);
}
