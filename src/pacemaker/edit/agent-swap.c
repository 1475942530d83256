/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: what both agents have in common (meta attributes, utilization, the
 * place in a group, every constraint) stays in the resource, so that whatever
 * is changed there while quickmig runs the VM counts afterwards, too.
 */
#include "config.h"
#include <string.h>
#include "agent-swap.h"
#include "base/refuse.h"
#include "inherit.h"

#define TEMPLATE                                                               \
    "quickmig-template" /* meta attribute: what it was made from               \
                         */

/* What belongs to an agent. */
static const char *const own[] = {"instance_attributes", "operations"};
/* Meta attributes that protect may set. */
static const char *const changed[] = {"allow-migrate", "resource-stickiness",
                                      NULL};

static xmlNode *
find_before(xmlNode *cib, const char *id)
{
    g_autofree char *name = g_strconcat(QM_BEFORE_PREFIX, id, NULL);

    return qm__walk_find(cib, "template", name);
}

static void
add(xmlNode *parent, xmlNode *child)
{
    if (child == NULL || xmlAddChild(parent, child) == NULL)
        g_error("out of memory");
}

/* Ids are unique in a CIB.  Other resources may refer to a set. */
static void
rename_id(xmlNode *element, const char *from, const char *to)
{
    xmlNode *cib = xmlDocGetRootElement(element->doc);
    xmlNode *all = qm__walk_child(cib, "configuration");

    qm__edit_set(element, "id", to, NULL);
    QM_EACH_ELEMENT (n, all, (const char *) element->name)
        if (qm__walk_has(n, "id-ref", from))
            qm__edit_set(n, "id-ref", to, NULL);
}

static void
rename_ids(xmlNode *root, bool before)
{
    for (xmlNode *n = root; n != NULL; n = qm__walk_next(root, n)) {
        g_autofree char *id =
            n->type == XML_ELEMENT_NODE ? qm__walk_get(n, "id") : NULL;
        g_autofree char *new = g_strconcat(QM_BEFORE_PREFIX, id, NULL);

        if (id != NULL && before)
            rename_id(n, id, new);
        else if (id != NULL && g_str_has_prefix(id, QM_BEFORE_PREFIX))
            rename_id(n, id, id + strlen(QM_BEFORE_PREFIX));
    }
}

static bool
is_own(const xmlNode *n)
{
    for (size_t i = 0; i < G_N_ELEMENTS(own); i++)
        if (qm__walk_is(n, own[i]))
            return true;
    return false;
}

/* Moves the agent-specific elements from one resource to another. */
static void
move_own(xmlNode *from, xmlNode *to, bool before)
{
    xmlNode *next;

    for (xmlNode *n = from->children; n != NULL; n = next) {
        next = n->next;
        if (!is_own(n))
            continue;
        xmlUnlinkNode(n);
        add(to, n);
        rename_ids(n, before);
    }
}

static xmlNode *
add_child(xmlNode *parent, const char *element, const char *suffix)
{
    g_autofree char *base = qm__walk_get(parent, "id");
    g_autofree char *id = g_strconcat(base, "-", suffix, NULL);

    return qm__edit_add(parent, element, "id", id, NULL);
}

/* In the first set of this @kind, which is made where there is none. */
static void
set_pair(xmlNode *resource, const char *kind, const char *name,
         const char *value)
{
    xmlNode *set = qm__walk_child(resource, kind);
    xmlNode *pair = qm__edit_pair(resource, kind, name);

    if (set == NULL)
        set = add_child(resource, kind, kind);
    if (pair == NULL)
        pair = add_child(set, "nvpair", name);
    qm__edit_set(pair, "name", name, "value", value, NULL);
}

/* @name of @from's first set of this @kind; it is removed if that lacks it. */
static void
copy_pair(const xmlNode *from, xmlNode *to, const char *kind, const char *name)
{
    const xmlNode *pair = qm__edit_pair(from, kind, name);
    g_autofree char *value = pair != NULL ? qm__walk_get(pair, "value") : NULL;

    if (value != NULL)
        set_pair(to, kind, name, value);
    else
        qm__walk_drop(qm__edit_pair(to, kind, name));
}

/* Elements of @section, in place of those that are there with their ids. */
static void
copy_section(const xmlNode *from, xmlNode *cib, const char *section,
             const char *but)
{
    const xmlNode *list = qm__walk_child(from, section);
    xmlNode *to = qm__walk_element(cib, NULL, section);

    QM_EACH (n, list != NULL ? list->children : NULL) {
        g_autofree char *id = qm__walk_get(n, "id");

        if (strcmp(id, but) == 0)
            continue;
        qm__walk_drop(qm__walk_find(to, (const char *) n->name, id));
        add(to, xmlDocCopyNode(n, cib->doc, 1));
    }
}

static xmlNode *
find_resource(xmlNode *cib, const char *id, GError **error)
{
    xmlNode *resource = qm__walk_find(cib, "primitive", id);

    if (resource == NULL)
        (void) qm__refuse(error, "resource %s is gone", id);
    return resource;
}

/* Its agent's part, and the meta attributes that may be changed. */
static xmlNode *
put_aside(xmlNode *cib, xmlNode *resource, const char *id)
{
    g_autofree char *before_id = g_strconcat(QM_BEFORE_PREFIX, id, NULL);
    g_autofree char *template = qm__walk_get(resource, "template");
    g_autofree char *provider = NULL;
    xmlNode *before;

    qm__inherit_template(resource);
    provider = qm__walk_get(resource, "provider");
    qm__walk_drop(find_before(cib, id));
    before = qm__edit_add(qm__edit_section(cib, "resources"), "template", "id",
                          before_id, "class", "ocf", "provider", provider,
                          "type", "VirtualDomain", NULL);
    QM_EACH_STRING (name, changed)
        copy_pair(resource, before, "meta_attributes", name);
    if (template != NULL)
        set_pair(before, "meta_attributes", TEMPLATE, template);
    move_own(resource, before, true);
    return before;
}

static bool
is_recurring(const xmlNode *op)
{
    g_autofree char *interval = qm__walk_get(op, "interval");

    return interval != NULL && qm__cib_time(interval) != 0;
}

/* The site's counterpart of the planned @op; NULL: none. */
static xmlNode *
find_operation(const xmlNode *operations, const xmlNode *op)
{
    g_autofree char *name = qm__walk_get(op, "name");

    QM_EACH_CHILD (n, operations, "op")
        if (qm__walk_has(n, "name", name) &&
            !qm__walk_has(n, "role", "Stopped") &&
            (is_recurring(n) || !is_recurring(op)))
            return n;
    return NULL;
}

/* The site's operations, but for those that only VirtualDomain has. */
static xmlNode *
keep_operations(xmlNode *resource, xmlNode *before, const xmlNode *planned)
{
    xmlNode *old = qm__walk_child(before, "operations"), *operations, *next;

    if (old != NULL) {
        add(resource, xmlDocCopyNode(old, resource->doc, 1));
        rename_ids(resource->last, false);
    }
    operations = qm__inherit_operations(resource);
    for (xmlNode *n = qm__walk_child(operations, "op"); n != NULL; n = next) {
        g_autofree char *name = qm__walk_get(n, "name");

        next = qm__walk_sibling(n->next, "op");
        if (qm__edit_child(planned, "op", "name", name) == NULL)
            qm__walk_drop(n);
    }
    return operations;
}

static void
add_operations(xmlNode *resource, xmlNode *before, const xmlNode *planned)
{
    xmlNode *operations = keep_operations(resource, before, planned);

    QM_EACH_CHILD (op, planned, "op")
        if (find_operation(operations, op) == NULL) {
            add(operations, xmlDocCopyNode(op, resource->doc, 1));
            (void) xmlUnsetProp(operations->last, BAD_CAST "timeout");
        }
    qm__inherit_defaults(resource, before);
    QM_EACH_CHILD (op, planned, "op") {
        xmlNode *kept = find_operation(operations, op);
        g_autofree char *timeout = qm__walk_get(op, "timeout");

        if (qm__walk_has(kept, "timeout", NULL) &&
            qm__edit_pair(kept, "meta_attributes", "timeout") == NULL &&
            !qm__inherit_has_timeout(resource, kept))
            qm__edit_set(kept, "timeout", timeout, NULL);
    }
}

/* Where the cluster places by utilization, a new attribute could move or stop
 * the VM.  @before lists those that are added. */
static void
add_attributes(const qm_cib *cib, const xmlNode *planned, xmlNode *resource,
               xmlNode *before)
{
    static const char *const sizes[] = {"cpu", "memory"};
    g_autofree char *id = qm__walk_get(resource, "id");

    QM_EACH_CHILD (n, qm__walk_child(planned, "meta_attributes"), "nvpair") {
        g_autofree char *name = qm__walk_get(n, "name");

        if (strcmp(name, "target-role") == 0 ||
            !qm__inherit_has_meta(resource, name))
            copy_pair(planned, resource, "meta_attributes", name);
    }
    for (size_t i = 0; i < G_N_ELEMENTS(sizes); i++)
        if (!qm__cib_counts_capacity(cib) &&
            qm__rsc_utilization(qm__cib_primitive(cib, id), sizes[i]) == NULL) {
            copy_pair(planned, resource, "utilization", sizes[i]);
            copy_pair(planned, before, "utilization", sizes[i]);
        }
}

qm_cib *
qm__vd_flatten(const qm_cib *cib, const char *id)
{
    g_autoptr(qm_draft) d = qm__draft_new(cib);
    xmlNode *resource = qm__walk_find(qm__draft_root(d), "primitive", id);

    if (resource != NULL)
        qm__inherit_template(resource);
    return qm__draft_model(d);
}

bool
qm__vd_replace(qm_draft *d, const qm_vm_config *plan, GError **error)
{
    g_autofree char *text = qm__vm_config_xml(plan, false);
    g_autoptr(qm_cib) model = qm__draft_model(d);
    xmlNode *cib = qm__draft_root(d), *root, *new, *before;
    xmlNode *resource = find_resource(cib, plan->id, error);
    /* Pacemaker has one, for its own version. */
    xmlNode *properties = qm__walk_element(cib, NULL, "cluster_property_set");
    g_autoptr(xmlDoc) doc = NULL;

    if (resource == NULL ||
        !qm__walk_parse(text, "the new resource", &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    new = qm__walk_find(root, "primitive", plan->id);
    before = put_aside(cib, resource, plan->id);
    qm__edit_set(resource, "provider", "quickmig", "type", "VirtualMachine",
                 NULL);
    add(resource, xmlDocCopyNode(qm__walk_child(new, "instance_attributes"),
                                 cib->doc, 1));
    add_operations(resource, before, qm__walk_child(new, "operations"));
    add_attributes(model, new, resource, before);
    if (plan->properties != NULL && properties != NULL)
        copy_pair(qm__walk_child(root, "crm_config"), properties->parent,
                  "cluster_property_set", "load-threshold");
    copy_section(root, cib, "resources", plan->id);
    copy_section(root, cib, "constraints", plan->id);
    return true;
}

static void
drop_empty_sets(xmlNode *resource)
{
    xmlNode *next;

    for (xmlNode *n = xmlFirstElementChild(resource); n != NULL; n = next) {
        next = xmlNextElementSibling(n);
        if (xmlChildElementCount(n) == 0 && qm__walk_has(n, "id-ref", NULL))
            qm__walk_drop(n);
    }
}

/* NULL: none. */
static char *
template_of(const xmlNode *before)
{
    const xmlNode *pair = qm__edit_pair(before, "meta_attributes", TEMPLATE);

    return pair != NULL ? qm__walk_get(pair, "value") : NULL;
}

void
qm__vd_forget(qm_draft *d, const char *id)
{
    xmlNode *before = find_before(qm__draft_root(d), id);
    g_autofree char *template = template_of(before);

    if (template != NULL)
        qm__inherit_leave(qm__draft_root(d), id, template);
    qm__walk_drop(before);
}

bool
qm__vd_put_back(qm_draft *d, const char *id, GError **error)
{
    xmlNode *cib = qm__draft_root(d);
    xmlNode *resource = find_resource(cib, id, error), *next;
    xmlNode *before = find_before(cib, id);
    g_autofree char *template = template_of(before);
    g_autofree char *provider = NULL;

    if (resource == NULL)
        return false;
    if (before == NULL)
        return qm__refuse(
            error, "the previous configuration of resource %s is unknown", id);
    for (xmlNode *n = resource->children; n != NULL; n = next) {
        next = n->next;
        if (is_own(n))
            qm__walk_drop(n);
    }
    QM_EACH_STRING (name, changed)
        copy_pair(before, resource, "meta_attributes", name);
    QM_EACH_CHILD (n, qm__walk_child(before, "utilization"), "nvpair") {
        g_autofree char *name = qm__walk_get(n, "name");

        qm__walk_drop(qm__edit_pair(resource, "utilization", name));
    }
    move_own(before, resource, false);
    provider = qm__walk_get(before, "provider");
    qm__edit_set(resource, "provider", provider, NULL);
    qm__edit_set(resource, "type", "VirtualDomain", NULL);
    qm__inherit_undo(resource, template);
    drop_empty_sets(resource);
    qm__walk_drop(before);
    return true;
}
