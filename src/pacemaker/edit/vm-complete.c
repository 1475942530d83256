/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: nothing is added for which Pacemaker restarts a VM.  So the
 * vault's address is a meta attribute, and the other parameters are reloadable.
 */
#include "config.h"
#include <string.h>
#include "config/params.h"
#include "domain/domxml-internal.h"
#include "elements.h"
#include "pacemaker/model/published.h"
#include "vm-complete.h"

typedef struct {
    qm_draft *d;
    const qm_cib *cib;
    const qm_cib_rsc *vm;
    xmlNode *root, *primitive; /* of the draft */
    xmlNode *wanted;           /* the <configuration> that protect creates */
    GString *added;
} completion;

/* --- what is there ------------------------------------------------------- */

bool
qm__vm_is_left_alone(const qm_cib *cib, const qm_cib_rsc *vm)
{
    return !qm__cib_bool(qm__cib_meta(cib, vm, QM_META_COMPLETE), true);
}

static const qm_cib_rsc *
find_daemon(const qm_cib *cib)
{
    QM_EACH (r, cib->primitives)
        if (r->daemon && r->clone != NULL)
            return r;
    return NULL;
}

/* Under any ID. */
static bool
has_location(const qm_cib *cib, const qm_cib_rsc *vm, const char *prefix)
{
    g_autofree char *name = g_strconcat(prefix, vm->id, NULL);

    QM_EACH (c, cib->constraints)
        QM_EACH (rule, c->rules)
            QM_EACH (e, rule->expressions)
                if (qm__same(e->attribute, name))
                    return true;
    return false;
}

/* In an opt-in cluster, a rating would allow the VM on further nodes. */
static bool
lacks_rating(const qm_cib *cib, const qm_cib_rsc *vm)
{
    return qm__cib_flag(cib, "symmetric-cluster", true) &&
           !has_location(cib, vm, QM_TOLD_RATING);
}

/* Any order of the two: a second one could form a loop with it. */
static bool
has_order(const qm_cib *cib, const qm_cib_rsc *vm, const qm_cib_rsc *daemon)
{
    QM_EACH (c, daemon != NULL ? cib->constraints : NULL)
        if ((qm__rsc_within(vm, c->first) && qm__rsc_within(daemon, c->then)) ||
            (qm__rsc_within(daemon, c->first) && qm__rsc_within(vm, c->then)))
            return true;
    return false;
}

qm_vm_completeness
qm__vm_completeness(const qm_cib *cib, const qm_cib_rsc *vm)
{
    if (qm__rsc_param(vm, "vault") == NULL &&
        qm__rsc_param(vm, "config") != NULL)
        return QM_VM_BARE;
    if (qm__vm_is_left_alone(cib, vm))
        return QM_VM_COMPLETE;
    if (qm__rsc_op(vm, "monitor") == NULL ||
        qm__cib_meta(cib, vm, "allow-migrate") == NULL)
        return QM_VM_BARE;
    return has_order(cib, vm, find_daemon(cib)) && !lacks_rating(cib, vm) &&
                   has_location(cib, vm, QM_TOLD_ELIGIBLE)
               ? QM_VM_COMPLETE
               : QM_VM_PARTIAL;
}

/* A default under a rule counts, unless the rule is about another agent or
 * another operation than @op. */
static char *
default_of(const completion *c, const char *section, const char *name,
           const char *op)
{
    g_autofree char *path = g_strdup_printf(
        "configuration/%s/meta_attributes[not(rule[not(@boolean-op='or')]/"
        "*[self::rsc_expression[@class!='ocf' or @provider!='quickmig' or "
        "@type!='VirtualMachine'] or self::op_expression[@name!='%s']])]/"
        "nvpair[@name='%s']/@value",
        section, op, name);
    g_autoptr(GPtrArray) found = qm__xml_select(c->root, path);

    return found->len > 0 ? qm__walk_content(found->pdata[0]) : NULL;
}

/* --- adding -------------------------------------------------------------- */

static void
list(completion *c, const char *what, const char *value)
{
    g_string_append_printf(c->added, "%s%s%s", c->added->len > 0 ? ", " : "",
                           what, value != NULL ? value : "");
}

/* IDs that the cluster has get a suffix. */
static void
insert(completion *c, xmlNode *parent, xmlNode *element)
{
    g_autoptr(GPtrArray) named =
        qm__xml_select(element, "descendant-or-self::*[@id]");

    QM_EACH_IN (xmlNode, n, named) {
        g_autofree char *stem = qm__walk_get(n, "id"), *id = g_strdup(stem);

        for (unsigned k = 2; g_hash_table_contains(c->cib->ids, id); k++) {
            g_free(id);
            id = g_strdup_printf("%s-%u", stem, k);
        }
        qm__xml_set(n, "id", id);
    }
    (void) qm__xml_copy(parent, element);
}

static xmlNode *
planned(const completion *c, const char *part)
{
    return qm__walk_child(qm__walk_find(c->wanted, "primitive", c->vm->id),
                          part);
}

static void
add_params(completion *c, unsigned flags)
{
    QM_EACH_CHILD (n, planned(c, "instance_attributes"), "nvpair") {
        g_autofree char *name = qm__walk_get(n, "name");
        g_autofree char *value = qm__walk_get(n, "value");
        g_autofree char *label = g_strconcat(name, "=", NULL);

        if (qm__rsc_param(c->vm, name) != NULL ||
            !(flags & (qm__same(name, "vault") ? QM_COMPLETE_VAULT
                                               : QM_COMPLETE_PARAMS)))
            continue;
        if (qm__same(name, "vault"))
            qm__draft_set_meta(c->d, c->vm->id, QM_META_VAULT, value);
        else
            qm__draft_set_param(c->d, c->vm->id, name, value);
        list(c, label, value);
    }
}

static void
add_meta(completion *c)
{
    QM_EACH_CHILD (n, planned(c, "meta_attributes"), "nvpair") {
        g_autofree char *name = qm__walk_get(n, "name");
        g_autofree char *value = qm__walk_get(n, "value");
        g_autofree char *usual = default_of(c, "rsc_defaults", name, "");
        g_autofree char *label = g_strconcat(name, "=", NULL);

        if (usual != NULL || qm__cib_meta(c->cib, c->vm, name) != NULL)
            continue;
        qm__draft_set_meta(c->d, c->vm->id, name, value);
        list(c, label, value);
    }
}

static void
add_utilization(completion *c)
{
    if (c->vm->utilization != NULL ||
        (c->vm->template != NULL && c->vm->template->utilization != NULL))
        return;
    insert(c, c->primitive, planned(c, "utilization"));
    list(c, "utilization", NULL);
}

/* A probe's timeout is no monitor. */
static xmlNode *
find_op(xmlNode *resource, const char *name)
{
    QM_EACH_CHILD (op, qm__walk_child(resource, "operations"), "op") {
        g_autofree char *interval = qm__walk_get(op, "interval");

        if (qm__walk_has(op, "name", name) &&
            (!qm__same(name, "monitor") ||
             (interval != NULL && qm__cib_time(interval) != 0)))
            return op;
    }
    return NULL;
}

static bool
has_timeout(const xmlNode *op)
{
    return qm__xml_matches(op, "@timeout | meta_attributes/*[@name='timeout']");
}

static void
add_op(completion *c, xmlNode *op)
{
    g_autofree char *name = qm__walk_get(op, "name");
    g_autofree char *id = qm__walk_get(op, "id");
    g_autofree char *timeout = qm__walk_get(op, "timeout");
    g_autofree char *usual = default_of(c, "op_defaults", "timeout", name);
    xmlNode *own = find_op(c->primitive, name);
    xmlNode *inherited =
        c->vm->template != NULL
            ? find_op(qm__walk_find(c->root, "template", c->vm->template->id),
                      name)
            : NULL;

    if (own != NULL || inherited != NULL) {
        if (usual != NULL || has_timeout(own != NULL ? own : inherited))
            return;
        if (own != NULL) {
            qm__xml_set(own, "timeout", timeout);
            list(c, "a timeout for ", name);
            return;
        }
        /* The template may serve VMs of other sizes. */
        op = qm__xml_copy(c->wanted, inherited);
        qm__xml_set(op, "timeout", timeout);
        qm__xml_set(op, "id", id);
    } else if (usual != NULL) {
        if (!qm__same(name, "monitor"))
            return;
        (void) xmlUnsetProp(op, BAD_CAST "timeout");
    }
    insert(c, qm__xml_ensure(c->primitive, "operations"), op);
    list(c, "op ", name);
}

static void
add_ops(completion *c)
{
    /* Those of another resource are not ours to change. */
    if (!qm__xml_matches(c->primitive, "operations/@id-ref"))
        QM_EACH_CHILD (op, planned(c, "operations"), "op")
            add_op(c, op);
}

static bool
lacks(const completion *c, const xmlNode *constraint, const char *id)
{
    if (g_hash_table_contains(c->cib->ids, id))
        return false;
    if (g_str_has_prefix(id, QM_DAEMON_ID "-after-"))
        return !has_order(c->cib, c->vm, find_daemon(c->cib));
    if (!qm__walk_is(constraint, "rsc_location"))
        return true; /* the plan has only the missing storage constraints */
    return qm__xml_matches(constraint, "rule/@score-attribute")
               ? lacks_rating(c->cib, c->vm)
               : !has_location(c->cib, c->vm, QM_TOLD_ELIGIBLE);
}

static void
add_constraints(completion *c)
{
    QM_EACH (n, qm__walk_child(c->wanted, "constraints")->children) {
        g_autofree char *id = qm__walk_get(n, "id");

        if (!lacks(c, n, id))
            continue;
        insert(c, qm__edit_section(c->root, "constraints"), n);
        list(c, "constraint ", id);
    }
}

static void
add_cluster(completion *c, const qm_vm_config *plan)
{
    if (plan->daemon) {
        insert(c, qm__edit_section(c->root, "resources"),
               qm__walk_find(c->wanted, "clone", plan->clone));
        list(c, plan->clone, NULL);
    }
    if (plan->properties != NULL) {
        qm__draft_set_property(c->d, plan->properties, "load-threshold",
                               QM_LOAD_THRESHOLD);
        list(c, "load-threshold=", QM_LOAD_THRESHOLD);
    }
}

char *
qm__vm_complete(qm_draft *d, const qm_cib *cib, const qm_vm_config *plan,
                unsigned flags)
{
    g_autofree char *text = qm__vm_config_xml(plan, false);
    g_autoptr(xmlDoc) doc = NULL;
    completion c = {.d = d,
                    .cib = cib,
                    .vm = qm__cib_primitive(cib, plan->id),
                    .root = qm__draft_root(d),
                    .primitive =
                        qm__walk_find(qm__draft_root(d), "primitive", plan->id),
                    .wanted = qm__xml_open(text, "the resource", &doc, NULL)};

    if (c.vm == NULL || c.wanted == NULL)
        return NULL;
    c.added = g_string_new(NULL);
    add_params(&c, flags);
    if (!qm__vm_is_left_alone(cib, c.vm)) {
        add_ops(&c);
        add_meta(&c);
        if (flags & QM_COMPLETE_UTILIZATION)
            add_utilization(&c);
        add_cluster(&c, plan);
        add_constraints(&c);
    }
    return g_string_free(c.added, c.added->len == 0);
}
