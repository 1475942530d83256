/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each setting is a separate attribute set with a time rule, and overrides the
 * others.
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

#define CALM   "quickmig-calm"
#define CALM_S 60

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
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_draft) d = NULL;

    if (!qm__cib_load(deadline, &cib, error))
        return false;
    d = qm__draft_new(cib);
    if (!qm__temporary_edit(d, resource, what, node, until, error))
        return false;
    *ret = g_steal_pointer(&d);
    return true;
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

bool
qm__temporary_unmanage_all(GError **error)
{
    g_autofree char *text = time_in(CALM_S);
    g_autofree char *xml = g_strdup_printf(
        "<configuration><rsc_defaults><meta_attributes id=\"" CALM "\" "
        "score=\"1000000\"><rule id=\"" CALM "-rule\" score=\"INFINITY\">"
        "<date_expression id=\"" CALM "-end\" operation=\"lt\" end=\"%s\"/>"
        "</rule><nvpair id=\"" CALM "-is-managed\" name=\"is-managed\" "
        "value=\"false\"/></meta_attributes></rsc_defaults></configuration>",
        text);

    return qm__cib_apply(xml, error);
}

bool
qm__temporary_all_unmanaged(const qm_cib *cib)
{
    return g_hash_table_contains(cib->ids, CALM);
}

bool
qm__temporary_manage_all(GError **error)
{
    return qm__cib_remove("meta_attributes", CALM, error);
}

GPtrArray *
qm__temporary_list(const qm_cib *cib)
{
    GPtrArray *ids = g_ptr_array_new_with_free_func(g_free);

    if (qm__temporary_all_unmanaged(cib))
        g_ptr_array_add(ids, g_strdup(CALM));
    QM_EACH (r, cib->primitives) {
        for (size_t i = 0; r->vm && i < G_N_ELEMENTS(suffixes); i++) {
            g_autofree char *id = id_of(r->id, i);

            if (g_hash_table_contains(cib->ids, id))
                g_ptr_array_add(ids, g_steal_pointer(&id));
        }
    }
    return ids;
}

/* The CIB manager compares the times, so one that was just renewed stays. */
bool
qm__temporary_remove_expired(const GPtrArray *ids, int64_t deadline,
                             GError **error)
{
    g_autoptr(GDateTime) now = g_date_time_new_now_utc();
    g_autofree char *path = g_date_time_format(
        now, "/cib/configuration//*[translate(rule/date_expression/@end, "
             "'-T:Z', '') < %Y%m%d%H%M%S]");

    return qm__cib_remove_all(path, "@id", ids, deadline, error);
}
