/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each setting is a separate attribute set with a time rule, and overrides the
 * others.  An order constraint cannot have a rule, so those of a hold expire
 * when their resource is managed again.
 */
#include "config.h"
#include "base/fail.h"
#include "pacemaker/change.h"
#include "pacemaker/internal.h"
#include "temporary.h"
#include "elements.h"

/* Longer than a guest usually takes to shut down; a slower one is still started
 * again. */
#define LASTS_S 900
#define BRIEF_S 90

#define BEFORE_SHUTDOWN QM_HOLD_PREFIX "shutdown-"
#define AFTER_PROBES    QM_HOLD_PREFIX "probe-"

#define UNTIL "<date_expression id=\"%s-end\" operation=\"lt\" end=\"%s\"/>"

static const char *const suffixes[] = {"reboot-shutdown", "reboot-stopped",
                                       "reboot-here"};

static char *
id_of(const char *resource, size_t which)
{
    return g_strdup_printf("%s-%s", resource, suffixes[which]);
}

bool
qm__temporary_is_here(const qm_cib *cib, const char *resource)
{
    g_autofree char *id = id_of(resource, 2);

    return g_hash_table_contains(cib->ids, id);
}

/* Those of an earlier command, too. */
static void
drop(xmlNode *cib, const char *resource)
{
    static const char *const elements[] = {"instance_attributes",
                                           "meta_attributes", "rsc_location"};

    for (size_t i = 0; i < G_N_ELEMENTS(suffixes); i++) {
        g_autofree char *id = id_of(resource, i);

        qm__walk_drop(qm__walk_find(cib, elements[i], id));
    }
}

static bool
add(xmlNode *to, const char *text, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *copy;

    if (!qm__walk_parse(text, "a setting", &doc, error))
        return false;
    copy = xmlDocCopyNode(xmlDocGetRootElement(doc), to->doc, 1);
    return copy != NULL && xmlAddChild(to, copy) != NULL;
}

static bool
add_value(xmlNode *primitive, const char *element, const char *id,
          const char *name, const char *value, const char *end, GError **error)
{
    g_autofree char *text = g_markup_printf_escaped(
        "<%s id=\"%s\" score=\"1000000\"><rule id=\"%s-rule\" "
        "score=\"INFINITY\">" UNTIL "</rule><nvpair id=\"%s-value\" "
        "name=\"%s\" value=\"%s\"/></%s>",
        element, id, id, id, end, id, name, value, element);

    return add(primitive, text, error);
}

static bool
add_place(xmlNode *cib, const char *id, const char *resource, const char *node,
          const char *end, GError **error)
{
    g_autofree char *text = g_markup_printf_escaped(
        "<rsc_location id=\"%s\" rsc=\"%s\"><rule id=\"%s-rule\" "
        "score=\"INFINITY\" boolean-op=\"and\"><expression id=\"%s-node\" "
        "attribute=\"#uname\" operation=\"eq\" value=\"%s\"/>" UNTIL
        "</rule></rsc_location>",
        id, resource, id, id, node, id, end);
    xmlNode *constraints = qm__edit_section(cib, "constraints");

    return constraints != NULL && add(constraints, text, error);
}

bool
qm__temporary_edit(qm_draft *d, const char *resource, unsigned what,
                   const char *node, const char *end, GError **error)
{
    xmlNode *cib = qm__draft_root(d);
    xmlNode *primitive = qm__walk_find(cib, "primitive", resource);
    g_autofree char *shutdown = id_of(resource, 0);
    g_autofree char *stopped = id_of(resource, 1);
    g_autofree char *here = id_of(resource, 2);

    if (primitive == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "resource %s no longer exists", resource);
    drop(cib, resource);
    return ((what & (QM_TEMPORARY_SHUTDOWN | QM_TEMPORARY_POWEROFF)) == 0 ||
            add_value(primitive, "instance_attributes", shutdown, "stop_action",
                      what & QM_TEMPORARY_POWEROFF ? "poweroff" : "shutdown",
                      end, error)) &&
           ((what & QM_TEMPORARY_STOPPED) == 0 ||
            add_value(primitive, "meta_attributes", stopped, "target-role",
                      "Stopped", end, error)) &&
           ((what & QM_TEMPORARY_HERE) == 0 ||
            add_place(cib, here, resource, node, end, error));
}

static char *
time_in(int seconds)
{
    g_autoptr(GDateTime) now = g_date_time_new_now_utc();
    g_autoptr(GDateTime) end = g_date_time_add_seconds(now, seconds);

    return g_date_time_format(end, "%Y-%m-%dT%H:%M:%SZ");
}

static bool
prepare(const char *resource, unsigned what, const char *node, int64_t deadline,
        qm_draft **ret, GError **error)
{
    g_autofree char *until =
        time_in(what & QM_TEMPORARY_BRIEF ? BRIEF_S : LASTS_S);

    return qm__draft_load(deadline, NULL, ret, error) &&
           qm__temporary_edit(*ret, resource, what, node, until, error);
}

bool
qm__temporary_set(const char *resource, unsigned what, const char *node,
                  int64_t deadline, GError **error)
{
    g_autoptr(qm_draft) d = NULL;

    return prepare(resource, what, node, deadline, &d, error) &&
           qm__draft_commit(d, error);
}

bool
qm__temporary_stop(const char *resource, const char *node, const char *name,
                   const char *value, int64_t deadline, GError **error)
{
    g_autofree char *id = id_of(resource, 1);
    g_autofree char *pair = g_markup_printf_escaped(
        "<nvpair id=\"%s-%s\" name=\"%s\" value=\"%s\"/>", id, name, name,
        value);
    g_autoptr(qm_draft) d = NULL;

    return prepare(resource, QM_TEMPORARY_STOPPED | QM_TEMPORARY_HERE, node,
                   deadline, &d, error) &&
           add(qm__walk_find(qm__draft_root(d), "meta_attributes", id), pair,
               error) &&
           qm__draft_commit(d, error);
}

/* --- order constraints of a hold ----------------------------------------- */

static void
order_after_stop(qm_draft *d, const char *id, const char *kind,
                 const char *first, const char *then, const char *action)
{
    qm__draft_drop_constraint(d, id);
    (void) qm__edit_add(qm__edit_section(qm__draft_root(d), "constraints"),
                        "rsc_order", "id", id, "kind", kind, "first", first,
                        "first-action", "stop", "then", then, "then-action",
                        action, "symmetrical", "false", NULL);
}

/* An unmanaged resource cannot stop, so quickmigd cannot either. */
void
qm__temporary_delay_shutdowns(qm_draft *d, const qm_cib *cib,
                              const char *resource)
{
    g_autofree char *id = g_strconcat(BEFORE_SHUTDOWN, resource, NULL);

    QM_EACH (r, cib->primitives)
        if (r->daemon && r->clone != NULL)
            order_after_stop(d, id, "Mandatory", resource, r->clone->id,
                             "stop");
}

/* Pacemaker orders whatever follows a resource's stop after its probes, too. */
void
qm__temporary_await_probes(qm_draft *d, const char *resource,
                           const qm_cib_rsc *other)
{
    static const char *const actions[] = {"stop", "start", "demote", "promote"};
    const char *then = other->clone != NULL ? other->clone->id : other->id;

    for (size_t i = 0; i < (other->clone != NULL ? 4U : 2U); i++) {
        g_autofree char *id = g_strdup_printf(AFTER_PROBES "%s-then-%s-%s",
                                              resource, actions[i], then);

        order_after_stop(d, id, "Optional", resource, then, actions[i]);
    }
}

static bool
is_order(const qm_cib_constraint *c, const char *prefix)
{
    return c->id != NULL && c->first != NULL && g_str_has_prefix(c->id, prefix);
}

bool
qm__temporary_end_orders(const char *resource, bool all, int64_t deadline,
                         GError **error)
{
    g_autoptr(GPtrArray) ids = g_ptr_array_new();
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__cib_snapshot(deadline, &cib, error))
        return false;
    QM_EACH (c, cib->constraints)
        if (is_order(c, all ? QM_HOLD_PREFIX : AFTER_PROBES) &&
            qm__same(c->first, resource))
            g_ptr_array_add(ids, (gpointer) c->id);
    return qm__cib_remove_all("/cib/configuration/constraints/rsc_order", "@id",
                              ids, deadline, error);
}

static bool
is_managed(const qm_cib *cib, const char *id)
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, id);

    return r != NULL && qm__cib_bool(qm__attr(r->meta, "is-managed"), true) &&
           !qm__cib_bool(qm__attr(r->meta, "maintenance"), false);
}

/* --- leftovers ----------------------------------------------------------- */

bool
qm__is_kept(const qm_cib_rsc *r)
{
    return qm__same(qm__attr(r->meta, QM_STOP_REQUEST), QM_KEEP_REQUEST);
}

GPtrArray *
qm__temporary_list(const qm_cib *cib)
{
    GPtrArray *ids = g_ptr_array_new_with_free_func(g_free);

    QM_EACH (c, cib->constraints)
        if (is_order(c, QM_HOLD_PREFIX) && is_managed(cib, c->first))
            g_ptr_array_add(ids, g_strdup(c->id));
    QM_EACH (r, cib->primitives) {
        if (qm__is_kept(r) && !qm__cib_is_stopped(cib, r))
            g_ptr_array_add(ids, g_strdup(r->id));
        for (size_t i = 0; r->vm && i < G_N_ELEMENTS(suffixes); i++) {
            g_autofree char *id = id_of(r->id, i);

            if (g_hash_table_contains(cib->ids, id))
                g_ptr_array_add(ids, g_steal_pointer(&id));
        }
    }
    return ids;
}

/* The CIB manager checks times and roles, so one that was just renewed stays.
 */
bool
qm__temporary_remove_expired(const GPtrArray *ids, int64_t deadline,
                             GError **error)
{
    g_autoptr(GDateTime) now = g_date_time_new_now_utc();
    g_autofree char *path = g_date_time_format(
        now,
        "/cib/configuration//*[self::rsc_order or "
        "@name='" QM_STOP_REQUEST "' and @value='" QM_KEEP_REQUEST "' and "
        "not(../../*/nvpair[@name='target-role' and @value='Stopped']) or "
        "translate(rule/date_expression/@end, '-T:Z', '') < %Y%m%d%H%M%S]");

    return qm__cib_remove_all(path, "(@id | self::nvpair/../../@id)", ids,
                              deadline, error);
}
