/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: what both agents have in common (meta attributes, utilization, the
 * place in a group, every constraint) stays in the resource, so that whatever
 * is changed there while quickmig runs the VM counts afterwards, too.
 */
#include "config.h"
#include <string.h>
#include "ops/op.h"
#include "pacemaker/cib-read.h"
#include "domain/domxml-text.h"
#include "virtual-domain.h"

#define PREFIX "before-"

/* What belongs to an agent. */
static const char *const own[] = {"instance_attributes", "operations"};
/* Meta attributes that protect sets. */
static const char *const changed[] = {"allow-migrate", "resource-stickiness",
                                      NULL};

void
qm__vd_free(qm_vd *vd)
{
    if (vd == NULL)
        return;
    g_free(vd->id);
    g_free(vd->config);
    g_free(vd->vm);
    g_free(vd);
}

/* --- finding ------------------------------------------------------------- */

char *
qm__vd_name_of(const char *config)
{
    g_autofree char *data = NULL, *xml = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *name;
    gsize length;

    if (!g_file_get_contents(config, &data, &length, NULL) ||
        !qm__domxml_decode(data, length, &xml, NULL) ||
        !qm__walk_parse(xml, config, &doc, NULL))
        return NULL;
    name = qm__walk_child(xmlDocGetRootElement(doc), "name");
    return qm__walk_content(name);
}

/* "/etc/libvirt/qemu/web.xml": web, as people have it. */
static char *
name_by_file(const char *config)
{
    char *name = g_path_get_basename(config);

    if (g_str_has_suffix(name, ".xml"))
        name[strlen(name) - strlen(".xml")] = '\0';
    return name;
}

static qm_vd *
read_vd(xmlNode *cib, const xmlNode *resource,
        char *(*name_of)(const char *config))
{
    qm_vd *vd = g_new0(qm_vd, 1);

    vd->id = qm__walk_get(resource, "id");
    vd->config = qm__cib_value(cib, resource, "instance_attributes", "config");
    if (vd->config == NULL)
        return vd;
    vd->vm = name_of != NULL ? name_of(vd->config) : NULL;
    if (vd->vm == NULL)
        vd->vm = name_by_file(vd->config);
    return vd;
}

qm_vd *
qm__vd_find(xmlNode *cib, const char *name,
            char *(*name_of)(const char *config))
{
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "primitive")) != NULL) {
        g_autoptr(qm_vd) vd = NULL;

        if (!qm__cib_is_a(cib, n, "ocf", "heartbeat", "VirtualDomain"))
            continue;
        vd = read_vd(cib, n, name_of);
        if (strcmp(vd->id, name) == 0 || g_strcmp0(vd->vm, name) == 0)
            return g_steal_pointer(&vd);
    }
    return NULL;
}

static xmlNode *
find_before(xmlNode *cib, const char *id)
{
    g_autofree char *name = g_strconcat(PREFIX, id, NULL);

    return qm__walk_find(cib, "template", name);
}

qm_vd *
qm__vd_before(xmlNode *cib, const char *id)
{
    xmlNode *before = find_before(cib, id);

    return before != NULL ? read_vd(cib, before, NULL) : NULL;
}

/* --- changing ------------------------------------------------------------ */

static void
set(xmlNode *n, const char *name, const char *value)
{
    if (xmlSetProp(n, BAD_CAST name, BAD_CAST value) == NULL)
        g_error("out of memory");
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
        g_autofree char *new =
            id != NULL &&before ? g_strconcat(PREFIX, id, NULL) : NULL;

        if (new != NULL)
            set(n, "id", new);
        else if (id != NULL && g_str_has_prefix(id, PREFIX))
            set(n, "id", id + strlen(PREFIX));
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
find_pair(const xmlNode *set_of, const char *name)
{
    for (xmlNode *n = set_of != NULL ? set_of->children : NULL; n != NULL;
         n = n->next)
        if (qm__walk_is(n, "nvpair") && qm__walk_has(n, "name", name))
            return n;
    return NULL;
}

/* In the first set of this @kind, which is made where there is none. */
static void
set_pair(xmlNode *resource, const char *kind, const char *name,
         const char *value)
{
    xmlNode *list = qm__walk_child(resource, kind), *pair;
    g_autofree char *id = qm__walk_get(resource, "id");
    g_autofree char *set_id = NULL, *pair_id = NULL;

    if (list == NULL) {
        set_id = g_strconcat(id, "-", kind, NULL);
        list = xmlNewChild(resource, NULL, BAD_CAST kind, NULL);
        set(list, "id", set_id);
    } else {
        set_id = qm__walk_get(list, "id");
    }
    pair = find_pair(list, name);
    if (pair == NULL) {
        pair_id = g_strconcat(set_id, "-", name, NULL);
        pair = xmlNewChild(list, NULL, BAD_CAST "nvpair", NULL);
        set(pair, "id", pair_id);
        set(pair, "name", name);
    }
    set(pair, "value", value);
}

/* Existing values are kept, except for @must (may be NULL). */
static void
copy_pairs(const xmlNode *from, xmlNode *to, const char *kind,
           const char *const *must)
{
    const xmlNode *list = qm__walk_child(from, kind);

    for (const xmlNode *n = list != NULL ? list->children : NULL; n != NULL;
         n = n->next) {
        g_autofree char *name = qm__walk_get(n, "name");
        g_autofree char *value = qm__walk_get(n, "value");

        if (find_pair(qm__walk_child(to, kind), name) == NULL ||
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
    xmlNode *to = qm__cib_next(cib, NULL, section);

    for (xmlNode *n = list != NULL ? list->children : NULL; n != NULL;
         n = n->next) {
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

/* --- there and back ------------------------------------------------------ */

/* Its agent's part, and the meta attributes that will be changed. */
static void
put_aside(xmlNode *cib, xmlNode *resource, const char *id)
{
    g_autofree char *before_id = g_strconcat(PREFIX, id, NULL);
    xmlNode *before = xmlNewNode(NULL, BAD_CAST "template");
    const xmlNode *meta = qm__walk_child(resource, "meta_attributes");

    qm__walk_drop(find_before(cib, id));
    add(qm__cib_next(cib, NULL, "resources"), before);
    set(before, "id", before_id);
    set(before, "class", "ocf");
    set(before, "provider", "heartbeat");
    set(before, "type", "VirtualDomain");
    for (const char *const *name = changed; *name != NULL; name++) {
        const xmlNode *pair = find_pair(meta, *name);
        g_autofree char *value =
            pair != NULL ? qm__walk_get(pair, "value") : NULL;

        if (value != NULL)
            set_pair(before, "meta_attributes", *name, value);
    }
    move_own(resource, before, true);
}

bool
qm__vd_replace(xmlNode *cib, const qm_vm_config *plan, GError **error)
{
    static const char *const must[] = {"allow-migrate", "target-role", NULL};
    g_autofree char *text = qm__vm_config_xml(plan, false);
    xmlNode *resource = find_resource(cib, plan->id, error), *root, *new;
    /* Pacemaker has one, for its own version. */
    xmlNode *properties = qm__cib_next(cib, NULL, "cluster_property_set");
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
    set(resource, "provider", "quickmig");
    set(resource, "type", "VirtualMachine");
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

/* Those that protect has made; people's wishes where it shall run stay. */
static void
drop_constraints(xmlNode *cib, const char *id)
{
    g_auto(GStrv) ours = NULL, foreign = NULL;
    xmlNode *list = qm__cib_next(cib, NULL, "constraints"), *next;

    qm__resource_constraints(cib, id, &ours, &foreign);
    for (xmlNode *n = list != NULL ? list->children : NULL; n != NULL;
         n = next) {
        g_autofree char *name =
            n->type == XML_ELEMENT_NODE ? qm__walk_get(n, "id") : NULL;

        next = n->next;
        if (name != NULL && !g_str_has_prefix(name, "cli-") &&
            g_strv_contains((const char *const *) ours, name))
            qm__walk_drop(n);
    }
}

bool
qm__vd_restore(xmlNode *cib, const char *id, GError **error)
{
    xmlNode *resource = find_resource(cib, id, error), *next;
    xmlNode *before = find_before(cib, id);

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
        if (find_pair(qm__walk_child(before, "meta_attributes"), *name) == NULL)
            qm__walk_drop(
                find_pair(qm__walk_child(resource, "meta_attributes"), *name));
    copy_pairs(before, resource, "meta_attributes", changed);
    move_own(before, resource, false);
    set(resource, "provider", "heartbeat");
    set(resource, "type", "VirtualDomain");
    qm__walk_drop(before);
    drop_constraints(cib, id);
    return true;
}
