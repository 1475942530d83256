/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "vm-settings.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/strv.h"
#include "config/params.h"
#include "domain/domxml-internal.h"
#include "elements.h"
#include "pacemaker/backup-failure.h"

#define SETTINGS_VERSION "1"
#define RESOURCES                                                              \
    ".//@rsc | .//@with-rsc | .//@first | .//@then | .//resource_ref/@id"
#define REFERENCES_MAX 1000

/* See temporary.h and stop-hold.h. */
static const char temporary[] =
    "*/*[@id = concat(/*/@resource, '-reboot-shutdown') or "
    "@id = concat(/*/@resource, '-reboot-stopped') or "
    "@id = concat(/*/@resource, '-reboot-here') or "
    "@id = concat(/*/@resource, '-quickmig-stop')]";
static const char state[] =
    "primitive/*/nvpair[@name='vault' or @name='config' or "
    "@name='" QM_META_VAULT "' or @name='target-role' or "
    "@name='is-managed' or @name='maintenance' or @name='quickmig-stop' or "
    "@name='" QM_META_BACKUP_FAILED "' or @name='" QM_META_RESTORE_TEST "']";

/* --- from a cluster ------------------------------------------------------ */

static bool
names_vm(const qm_cib *cib, const char *id, const qm_cib_rsc *vm)
{
    QM_EACH (tag, cib->tags)
        QM_EACH (member, qm__same(tag->id, id) ? tag->refs : NULL)
            if (member->id != NULL && qm__rsc_within(vm, member->id))
                return true;
    return qm__rsc_within(vm, id) ||
           (vm->template != NULL && qm__same(vm->template->id, id));
}

static bool
concerns(const qm_cib *cib, const xmlNode *constraint, const qm_cib_rsc *vm)
{
    g_autoptr(GPtrArray) names = qm__xml_select(constraint, RESOURCES);
    g_autofree char *pattern = qm__walk_get(constraint, "rsc-pattern");

    QM_EACH_IN (const xmlNode, name, names) {
        g_autofree char *id = qm__walk_content(name);

        if (names_vm(cib, id, vm))
            return true;
    }
    return pattern != NULL &&
           g_regex_match_simple(pattern + (*pattern == '!'), vm->id, 0, 0) !=
               (*pattern == '!');
}

/* The primitive's own settings come first, and so take precedence. */
static void
merge_template(xmlNode *primitive, xmlNode *template)
{
    for (xmlNode *n = xmlFirstElementChild(template); n != NULL;
         n = xmlNextElementSibling(n))
        if (!qm__walk_is(n, "operations"))
            (void) qm__xml_copy(primitive, n);
    QM_EACH_CHILD (op, qm__walk_child(template, "operations"), "op") {
        g_autofree char *name = qm__walk_get(op, "name");
        xmlNode *own = qm__xml_ensure(primitive, "operations");

        if (qm__edit_child(own, "op", "name", name) == NULL)
            (void) qm__xml_copy(own, op);
    }
}

static void
resolve_references(xmlNode *root, xmlNode *cib)
{
    for (unsigned n = 0; n < REFERENCES_MAX; n++) {
        g_autoptr(GPtrArray) left = qm__xml_select(root, ".//*[@id-ref]");
        xmlNode *ref = left->len > 0 ? left->pdata[0] : NULL, *copy;
        g_autofree char *id = qm__walk_get(ref, "id-ref");
        g_autofree char *name = qm__walk_get(ref, "name");

        if (ref == NULL)
            return;
        copy = qm__xml_copy(ref->parent,
                            qm__walk_find(cib, (const char *) ref->name, id));
        if (copy != NULL && name != NULL)
            qm__xml_set(copy, "name", name);
        if (copy != NULL)
            (void) xmlAddPrevSibling(ref, copy);
        qm__walk_drop(ref);
    }
}

char *
qm__settings_export(const qm_cib *cib, const qm_cib_rsc *vm,
                    bool (*is_generated)(const char *constraint,
                                         const char *resource))
{
    g_autoptr(xmlDoc) doc = NULL, source = NULL;
    xmlNode *root = qm__xml_open(
        "<vm-settings version='" SETTINGS_VERSION "'/>", "", &doc, NULL);
    xmlNode *from = qm__xml_open(cib->text, "the CIB", &source, NULL);
    xmlNode *primitive =
        qm__xml_copy(root, qm__walk_find(from, "primitive", vm->id));
    xmlNode *constraints = qm__xml_add(root, "constraints");
    g_autoptr(GPtrArray) all =
        qm__xml_select(from, "configuration/constraints/*[@id]");
    g_autofree char *time = g_strdup_printf("%" PRIi64, g_get_real_time());

    qm__edit_set(root, "resource", vm->id, "time", time, NULL);
    if (vm->group != NULL)
        qm__xml_set(root, "group", vm->group);
    if (vm->template != NULL)
        merge_template(primitive,
                       qm__walk_find(from, "template", vm->template->id));
    QM_EACH_IN (xmlNode, constraint, all) {
        g_autofree char *id = qm__walk_get(constraint, "id");

        if (!is_generated(id, vm->id) && concerns(cib, constraint, vm))
            (void) qm__xml_copy(constraints, constraint);
    }
    QM_EACH (r, cib->primitives)
        if (r->vm)
            (void) qm__xml_add_with(root, "vm", "id", r->id, NULL);
    resolve_references(root, from);
    qm__xml_drop_all(root, temporary);
    qm__xml_drop_all(root, state);
    return qm__walk_text(doc, root);
}

void
qm__settings_keep_secret(char **xml, const char *secret)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root = *xml != NULL && secret != NULL
                        ? qm__xml_open(*xml, "", &doc, NULL)
                        : NULL;
    xmlNode *set;

    if (root == NULL ||
        qm__xml_matches(root, QM_SETTINGS_VALUE("image_secret")))
        return;
    set = qm__xml_add_with(qm__walk_child(root, "primitive"),
                           "instance_attributes", "id", "inherited", NULL);
    (void) qm__xml_add_with(set, "nvpair", "id", "inherited-image_secret",
                            "name", "image_secret", "value", secret, NULL);
    g_free(*xml);
    *xml = qm__walk_text(doc, root);
}

/* --- to another one ------------------------------------------------------ */

static gboolean
rename_map_entry(const GMatchInfo *match, GString *out, void *opaque)
{
    const qm_renames *renames = opaque;
    g_auto(GStrv) old = g_match_info_fetch_all(match);
    const char *node = qm__strv_value(renames->nodes, old[1]);
    const char *network = qm__strv_value(renames->networks, old[2]);

    g_string_append_printf(out, "%s:%s=", node != NULL ? node : old[1],
                           network != NULL ? network : old[2]);
    return FALSE;
}

static void
rename_network_maps(xmlNode *root, const qm_renames *renames)
{
    g_autoptr(GPtrArray) pairs =
        qm__xml_select(root, ".//nvpair[@name='network_map'][@value]");
    g_autoptr(GRegex) entry = g_regex_new("([^\\s:]+):([^\\s=]+)=", 0, 0, NULL);

    QM_EACH_IN (xmlNode, pair, pairs) {
        g_autofree char *old = qm__walk_get(pair, "value");
        g_autofree char *new = g_regex_replace_eval(
            entry, old, -1, 0, 0, rename_map_entry, (void *) renames, NULL);

        qm__xml_set(pair, "value", new);
    }
}

bool
qm__settings_rename(const char *xml, const qm_renames *renames, char **ret,
                    GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root = qm__xml_open(xml, "its cluster settings", &doc, error);

    if (root == NULL)
        return false;
    if (!qm__xml_matches(root, "/vm-settings[@version='" SETTINGS_VERSION
                               "']/primitive"))
        return qm__fail(
            error, QM_ERROR_FORMAT,
            "its cluster settings were written by a newer quickmig");
    qm__xml_rename(root, QM_SETTINGS_NODES, renames->nodes);
    qm__xml_rename(root, RESOURCES " | constraints/*/@id", renames->resources);
    rename_network_maps(root, renames);
    *ret = qm__walk_text(doc, root);
    return true;
}

/* IDs that the cluster has get a suffix. */
static void
insert(qm_draft *d, xmlNode *parent, xmlNode *element)
{
    g_autoptr(GPtrArray) named = qm__xml_select(
        element, "descendant-or-self::*[@id][not(self::resource_ref)]");
    g_auto(GStrv) used =
        qm__walk_select(qm__draft_root(d)->doc, "/*/configuration//@id");

    QM_EACH_IN (xmlNode, n, named) {
        g_autofree char *stem = qm__walk_get(n, "id"), *id = g_strdup(stem);

        for (unsigned k = 2; qm__strv_has(used, id); k++) {
            g_free(id);
            id = g_strdup_printf("%s-%u", stem, k);
        }
        qm__strv_append(&used, id);
        qm__xml_set(n, "id", id);
    }
    (void) qm__xml_copy(parent, element);
}

void
qm__settings_apply(qm_draft *d, const char *xml, const qm_cib_rsc *vm)
{
    static const char *const kept[] = {"vault", "allow_unfenced",
                                       "reserve_disks"};
    xmlNode *primitive = qm__walk_find(qm__draft_root(d), "primitive", vm->id);
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(GPtrArray) parts =
        qm__xml_select(qm__xml_open(xml, "", &doc, NULL), "primitive/*");

    qm__xml_drop_all(primitive, "*");
    QM_EACH_IN (xmlNode, part, parts)
        insert(d, primitive, part);
    for (size_t i = 0; i < G_N_ELEMENTS(kept); i++)
        qm__draft_set_param(d, vm->id, kept[i], qm__rsc_param(vm, kept[i]));
    /* Its new vault is already encrypted with this one. */
    if (qm__rsc_param(vm, "image_secret") != NULL)
        qm__draft_set_param(d, vm->id, "image_secret",
                            qm__rsc_param(vm, "image_secret"));
    qm__draft_set_meta(d, vm->id, "target-role",
                       qm__attr(vm->meta, "target-role"));
    if (!qm__cib_bool(qm__attr(vm->meta, "allow-migrate"), true) ||
        !qm__xml_matches(primitive, "*/nvpair[@name='allow-migrate']"))
        qm__draft_set_meta(d, vm->id, "allow-migrate",
                           qm__attr(vm->meta, "allow-migrate"));
}

static bool
can_add(const xmlNode *constraint, const qm_cib *cib)
{
    g_autoptr(GPtrArray) names = qm__xml_select(constraint, RESOURCES);
    g_autofree char *own = qm__walk_get(constraint, "id");

    QM_EACH_IN (const xmlNode, name, names) {
        g_autofree char *id = qm__walk_content(name);

        if (!g_hash_table_contains(cib->ids, id))
            return false;
    }
    return !g_hash_table_contains(cib->ids, own);
}

void
qm__settings_constrain(qm_draft *d, const char *xml, const qm_cib *cib)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(GPtrArray) all =
        qm__xml_select(qm__xml_open(xml, "", &doc, NULL), "constraints/*[@id]");

    QM_EACH_IN (xmlNode, constraint, all)
        if (can_add(constraint, cib))
            insert(d, qm__edit_section(qm__draft_root(d), "constraints"),
                   constraint);
}
