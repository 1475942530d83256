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
#include "elements.h"

/* What belongs to an agent. */
static const char *const own[] = {"instance_attributes", "operations"};
/* Meta attributes that protect sets. */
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

/* Ids are unique in a CIB. */
static void
rename_ids(xmlNode *root, bool before)
{
    for (xmlNode *n = root; n != NULL; n = qm__walk_next(root, n)) {
        g_autofree char *id =
            n->type == XML_ELEMENT_NODE ? qm__walk_get(n, "id") : NULL;
        g_autofree char *new = id != NULL &&before
                                   ? g_strconcat(QM_BEFORE_PREFIX, id, NULL)
                                   : NULL;

        if (new != NULL)
            qm__edit_set(n, "id", new, NULL);
        else if (id != NULL && g_str_has_prefix(id, QM_BEFORE_PREFIX))
            qm__edit_set(n, "id", id + strlen(QM_BEFORE_PREFIX), NULL);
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
        rename_ids(n, before);
        add(to, n);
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

/* Existing values are kept, except for @must (may be NULL). */
static void
copy_pairs(const xmlNode *from, xmlNode *to, const char *kind,
           const char *const *must)
{
    const xmlNode *list = qm__walk_child(from, kind);

    QM_EACH_CHILD (n, list, "nvpair") {
        g_autofree char *name = qm__walk_get(n, "name");
        g_autofree char *value = qm__walk_get(n, "value");

        if (qm__edit_pair(to, kind, name) == NULL ||
            (must != NULL && g_strv_contains(must, name)))
            set_pair(to, kind, name, value);
    }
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

/* Its agent's part, and the meta attributes that will be changed. */
static void
put_aside(xmlNode *cib, xmlNode *resource, const char *id)
{
    g_autofree char *before_id = g_strconcat(QM_BEFORE_PREFIX, id, NULL);
    g_autofree char *provider = qm__walk_get(resource, "provider");
    xmlNode *before = xmlNewNode(NULL, BAD_CAST "template");

    qm__walk_drop(find_before(cib, id));
    add(qm__walk_element(cib, NULL, "resources"), before);
    qm__edit_set(before, "id", before_id, "class", "ocf", "provider", provider,
                 "type", "VirtualDomain", NULL);
    for (const char *const *name = changed; *name != NULL; name++) {
        const xmlNode *pair = qm__edit_pair(resource, "meta_attributes", *name);
        g_autofree char *value =
            pair != NULL ? qm__walk_get(pair, "value") : NULL;

        if (value != NULL)
            set_pair(before, "meta_attributes", *name, value);
    }
    move_own(resource, before, true);
}

bool
qm__vd_replace(qm_draft *d, const qm_vm_config *plan, GError **error)
{
    static const char *const must[] = {"allow-migrate", "target-role", NULL};
    g_autofree char *text = qm__vm_config_xml(plan, false);
    xmlNode *cib = qm__draft_root(d);
    xmlNode *resource = find_resource(cib, plan->id, error), *root, *new;
    /* Pacemaker has one, for its own version. */
    xmlNode *properties = qm__walk_element(cib, NULL, "cluster_property_set");
    g_autoptr(xmlDoc) doc = NULL;

    if (resource == NULL ||
        !qm__walk_parse(text, "the new resource", &doc, error))
        return false;
    if (xmlHasProp(resource, BAD_CAST "template") != NULL)
        return qm__refuse(error,
                          "resource %s has its agent from a template: give it "
                          "one of its own first (crm configure edit %s)",
                          plan->id, plan->id);
    root = xmlDocGetRootElement(doc);
    new = qm__walk_find(root, "primitive", plan->id);
    put_aside(cib, resource, plan->id);
    qm__edit_set(resource, "provider", "quickmig", NULL);
    qm__edit_set(resource, "type", "VirtualMachine", NULL);
    for (xmlNode *n = new->children; n != NULL; n = n->next)
        if (is_own(n))
            add(resource, xmlDocCopyNode(n, cib->doc, 1));
    copy_pairs(new, resource, "meta_attributes", must);
    copy_pairs(new, resource, "utilization", NULL);
    if (plan->properties != NULL && properties != NULL)
        copy_pairs(qm__walk_child(root, "crm_config"), properties->parent,
                   "cluster_property_set", NULL);
    copy_section(root, cib, "resources", plan->id);
    copy_section(root, cib, "constraints", plan->id);
    return true;
}

bool
qm__vd_put_back(qm_draft *d, const char *id, GError **error)
{
    xmlNode *cib = qm__draft_root(d);
    xmlNode *resource = find_resource(cib, id, error), *next;
    xmlNode *before = find_before(cib, id);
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
    for (const char *const *name = changed; *name != NULL; name++)
        if (qm__edit_pair(before, "meta_attributes", *name) == NULL)
            qm__walk_drop(qm__edit_pair(resource, "meta_attributes", *name));
    copy_pairs(before, resource, "meta_attributes", changed);
    move_own(before, resource, false);
    provider = qm__walk_get(before, "provider");
    qm__edit_set(resource, "provider", provider, NULL);
    qm__edit_set(resource, "type", "VirtualDomain", NULL);
    qm__walk_drop(before);
    return true;
}
