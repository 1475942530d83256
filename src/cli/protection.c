/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One description of a protected VM, printed three times.  A test applies the
 * commands to an empty CIB and compares.
 *
 * Location: a node that cannot run the VM (quickmig-eligible-RES is "no") is
 * out; among the others what quickmigd tells (src/rating/spread.h), so that
 * with no quickmigd anywhere the VM may run everywhere.  A stickiness above
 * the highest rating keeps it where it is.
 */
#include "config.h"
#include <string.h>
#include <quickmig/error.h>
#include "advice.h"
#include "base/timeouts.h"
#include "pacemaker/cib-given.h"
#include "pacemaker/cib-read.h"
#include "former.h"
#include "protection.h"
#include "ties.h"

#define MIB        UINT64_C(1048576)
#define STICKINESS 200 /* a rating is 0 to 100 */
#define DAEMON     "quickmigd"
#define CLONE      DAEMON "-clone"
#define PROPERTIES "cib-bootstrap-options" /* as everybody calls that set */

#define GIVEN_AT_MOST (20 * QM_S)

/* Advised by the agent's meta-data, seconds. */
#define START_TIMEOUT 180
#define STOP_TIMEOUT  300

void
cli_protection_free(cli_protection *p)
{
    if (p == NULL)
        return;
    g_free(p->id);
    g_free(p->vault);
    g_free(p->hypervisor);
    g_free(p->clone);
    g_free(p->properties);
    g_strfreev(p->allowed);
    g_strfreev(p->more);
    g_clear_pointer(&p->ties, g_ptr_array_unref);
    g_free(p);
}

/* --- what is there ------------------------------------------------------- */

/* What the agents are told.  NULL: the cluster has no nodes yet. */
static bool
read_given(xmlNode *cib, qm_given **ret, GError **error)
{
    xmlNode *node = NULL;
    g_autofree char *name = NULL, *text = NULL;

    do
        node = qm__cib_next(cib, node, "node");
    while (node != NULL && qm__walk_has(node, "type", "remote"));
    name = node != NULL ? qm__walk_get(node, "uname") : NULL;
    *ret = NULL;
    if (name == NULL)
        return true;
    text = qm__walk_text(cib->doc, cib);
    return qm__cib_given(text, name, qm__deadline_in(GIVEN_AT_MOST), ret,
                         error);
}

static bool
check_vault(xmlNode *cib, const char *vault, GError **error)
{
    g_autoptr(qm_given) given = NULL;
    xmlNode *n = NULL;

    if (!read_given(cib, &given, error))
        return false;
    while ((n = qm__cib_next(cib, n, "primitive")) != NULL) {
        g_autofree char *other = qm__walk_get(n, "id");
        g_autofree char *its =
            given != NULL
                ? g_strdup(qm__given_get(given, other, "vault"))
                : qm__cib_value(cib, n, "instance_attributes", "vault");

        if (qm__cib_is_a(cib, n, "ocf", "quickmig", "VirtualMachine") &&
            g_strcmp0(its, vault) == 0) {
            g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                        "resource %s has this vault already: it is protected",
                        other);
            return false;
        }
    }
    return true;
}

static bool
is_free(xmlNode *cib, const char *id)
{
    for (xmlNode *n = cib; n != NULL; n = qm__walk_next(cib, n))
        if (n->type == XML_ELEMENT_NODE && qm__walk_has(n, "id", id) &&
            !qm__walk_is(n, "node"))
            return false;
    return true;
}

static bool
check_free(xmlNode *cib, const char *id, GError **error)
{
    if (is_free(cib, id))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                "the cluster has something called %s already", id);
    return false;
}

/* Names that cannot be ids as they are may become the same one. */
static char *
choose_id(xmlNode *cib, const char *vm_name)
{
    char *id = cli_resource_id(vm_name);

    for (unsigned i = 2; strcmp(id, vm_name) != 0 && !is_free(cib, id); i++) {
        g_autofree char *first = cli_resource_id(vm_name);

        g_free(id);
        id = g_strdup_printf("%s-%u", first, i);
    }
    return id;
}

/* Is the cluster's default above every rating? */
static bool
default_is_sticky(xmlNode *cib)
{
    g_autofree char *value =
        qm__cib_default(cib, "rsc_defaults", "resource-stickiness");

    return value != NULL && (strstr(value, "INFINITY") == value ||
                             g_ascii_strtoll(value, NULL, 10) > STICKINESS / 2);
}

/* The clone's id; NULL: there is none. */
static char *
find_clone(xmlNode *cib)
{
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "primitive")) != NULL)
        if (qm__cib_is_a(cib, n, "ocf", "quickmig", "Node") &&
            n->parent != NULL && qm__walk_is(n->parent, "clone"))
            return qm__walk_get(n->parent, "id");
    return NULL;
}

/* Where load-threshold is missing; NULL: it is there, as somebody wants it. */
static char *
find_properties(xmlNode *cib)
{
    g_autofree char *value = qm__cib_property(cib, "load-threshold");
    xmlNode *set = qm__cib_next(cib, NULL, "cluster_property_set");

    if (value != NULL)
        return NULL;
    return set != NULL ? qm__walk_get(set, "id") : g_strdup(PROPERTIES);
}

/* Nodes that a constraint allows @clone on. */
static GStrv
nodes_of(xmlNode *cib, const char *clone)
{
    g_autoptr(GStrvBuilder) nodes = g_strv_builder_new();
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "rsc_location")) != NULL) {
        g_autofree char *node = qm__walk_get(n, "node");
        g_autofree char *score = qm__walk_get(n, "score");

        if (node != NULL && qm__walk_has(n, "rsc", clone) &&
            (score == NULL || score[0] != '-'))
            g_strv_builder_add(nodes, node);
    }
    return g_strv_builder_end(nodes);
}

/* With symmetric-cluster=false nothing runs where it is not allowed: a VM goes
 * where quickmigd does. */
static bool
find_allowed(xmlNode *cib, cli_protection *p, GError **error)
{
    g_autofree char *symmetric = qm__cib_property(cib, "symmetric-cluster");

    if (qm__cib_bool(symmetric, true))
        return true;
    p->allowed = nodes_of(cib, p->clone);
    if (p->allowed[0] != NULL)
        return true;
    g_set_error(
        error, QM_ERROR, QM_ERROR_REFUSED,
        "symmetric-cluster is false, and no constraint allows quickmigd on any "
        "node; VMs run where it does.  Nothing was changed.  First: %scrm "
        "configure location quickmigd-on-NODE %s 0: NODE   # for each node",
        p->daemon ? "crm configure primitive " DAEMON " ocf:quickmig:Node op "
                    "monitor interval=15s timeout=20s; crm configure "
                    "clone " CLONE " " DAEMON " meta interleave=true; "
                  : "",
        p->clone);
    return false;
}

void
cli_protection_set_rate(cli_protection *p, uint64_t rate)
{
    p->start = cli_transfer_timeout_at(p->memory, START_TIMEOUT, rate);
    p->stop = cli_transfer_timeout_at(p->memory, STOP_TIMEOUT, rate);
}

/* As Pacemaker's scheduler sees it. */
static bool
can_fence(xmlNode *cib)
{
    g_autofree char *watchdog = qm__cib_property(cib, "have-watchdog");
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "primitive")) != NULL)
        if (qm__cib_is_a(cib, n, "stonith", NULL, NULL))
            return true;
    return qm__cib_bool(watchdog, false);
}

bool
cli_protection_managed(xmlNode *cib, GError **error)
{
    g_autofree char *old = qm__cib_property(cib, "stonith-enabled");
    g_autofree char *new = qm__cib_property(cib, "fencing-enabled");

    if (!qm__cib_bool(new != NULL ? new : old, true) || can_fence(cib))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                "the cluster has no fence devices, so Pacemaker starts and "
                "stops nothing.  Nothing was changed.  Set up fencing first, "
                "or, to try things out: crm_attribute --type crm_config --name "
                "stonith-enabled --update false");
    return false;
}

bool
cli_protection_plan_for(xmlNode *cib, const char *id, const char *vault,
                        const char *hypervisor, unsigned vcpus, uint64_t memory,
                        bool stopped, cli_protection **ret, GError **error)
{
    g_autoptr(cli_protection) p = g_new0(cli_protection, 1);

    if (!check_vault(cib, vault, error))
        return false;
    p->id = g_strdup(id);
    p->vault = g_strdup(vault);
    p->hypervisor = g_strdup(hypervisor);
    p->vcpus = vcpus;
    p->memory = memory;
    cli_protection_set_rate(p, 0);
    p->stopped = stopped;
    p->stickiness = !default_is_sticky(cib);
    p->properties = find_properties(cib);
    p->clone = find_clone(cib);
    p->daemon = p->clone == NULL;
    if (p->daemon) {
        p->clone = g_strdup(CLONE);
        if (!check_free(cib, DAEMON, error) || !check_free(cib, CLONE, error))
            return false;
    }
    if (!find_allowed(cib, p, error))
        return false;
    *ret = g_steal_pointer(&p);
    return true;
}

bool
cli_protection_plan(xmlNode *cib, const char *vm_name, const char *vault,
                    const char *hypervisor, unsigned vcpus, uint64_t memory,
                    bool stopped, cli_protection **ret, GError **error)
{
    g_autofree char *id = choose_id(cib, vm_name);

    return check_vault(cib, vault, error) && check_free(cib, id, error) &&
           cli_protection_plan_for(cib, id, vault, hypervisor, vcpus, memory,
                                   stopped, ret, error);
}

static uint64_t
mib(const cli_protection *p)
{
    return (p->memory + MIB - 1) / MIB;
}

/* --- XML ----------------------------------------------------------------- */

static void add(GString *out, const char *format, ...) G_GNUC_PRINTF(2, 3);

/* Values are escaped. */
static void
add(GString *out, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list ap;

    va_start(ap, format);
    text = g_markup_vprintf_escaped(format, ap);
    va_end(ap);
    g_string_append(out, text);
}

static void
add_pair(GString *out, const char *set, const char *name, const char *value)
{
    add(out, "<nvpair id=\"%s-%s\" name=\"%s\" value=\"%s\"/>", set, name, name,
        value);
}

static void
add_op(GString *out, const char *id, const char *name, const char *interval,
       unsigned timeout)
{
    add(out,
        "<op id=\"%s-%s-%s\" name=\"%s\" interval=\"%s\" timeout=\"%us\"/>", id,
        name, interval, name, interval, timeout);
}

static void
add_daemon(GString *out)
{
    add(out,
        "<clone id=\"%s\"><meta_attributes id=\"%s-meta_attributes\">"
        "<nvpair id=\"%s-interleave\" name=\"interleave\" value=\"true\"/>"
        "</meta_attributes><primitive id=\"%s\" class=\"ocf\" "
        "provider=\"quickmig\" type=\"Node\"><operations>",
        CLONE, CLONE, CLONE, DAEMON);
    add_op(out, DAEMON, "start", "0", 20);
    add_op(out, DAEMON, "stop", "0", 20);
    add_op(out, DAEMON, "monitor", "15s", 20);
    g_string_append(out, "</operations></primitive></clone>");
}

/* Storage that moves is stopped and started, and so is the VM on it: saved and
 * restored.  Pacemaker is not to look for a way around that. */
static bool
may_migrate(const cli_protection *p)
{
    return !p->bound && (p->ties == NULL || p->ties->len == 0);
}

static void
add_sets(const cli_protection *p, bool guarded, GString *out)
{
    g_autofree char *set = g_strconcat(p->id, "-instance_attributes", NULL);
    g_autofree char *meta = g_strconcat(p->id, "-meta_attributes", NULL);
    g_autofree char *use = g_strconcat(p->id, "-utilization", NULL);
    g_autofree char *cpu = g_strdup_printf("%u", p->vcpus);
    g_autofree char *memory = g_strdup_printf("%" G_GUINT64_FORMAT, mib(p));

    add(out, "<instance_attributes id=\"%s\">", set);
    add_pair(out, set, "vault", p->vault);
    if (p->hypervisor != NULL)
        add_pair(out, set, "hypervisor", p->hypervisor);
    if (p->unfenced)
        add_pair(out, set, "allow_unfenced", "true");
    if (p->reserve)
        add_pair(out, set, "reserve_disks", "true");
    if (p->bound)
        add_pair(out, set, "stop_action", "shutdown");
    for (char **more = p->more; more != NULL && *more != NULL; more += 2)
        add_pair(out, set, more[0], more[1]);
    add(out, "</instance_attributes><meta_attributes id=\"%s\">", meta);
    add_pair(out, meta, "allow-migrate", may_migrate(p) ? "true" : "false");
    if (p->stickiness)
        add_pair(out, meta, "resource-stickiness", G_STRINGIFY(STICKINESS));
    if (p->stopped)
        add_pair(out, meta, "target-role", "Stopped");
    if (guarded)
        add_pair(out, meta, "is-managed", "false");
    add(out, "</meta_attributes><utilization id=\"%s\">", use);
    add_pair(out, use, "cpu", cpu);
    add_pair(out, use, "memory", memory);
    g_string_append(out, "</utilization>");
}

static void
add_vm(const cli_protection *p, bool guarded, GString *out)
{
    add(out,
        "<primitive id=\"%s\" class=\"ocf\" provider=\"quickmig\" "
        "type=\"VirtualMachine\">",
        p->id);
    add_sets(p, guarded, out);
    g_string_append(out, "<operations>");
    add_op(out, p->id, "start", "0", p->start);
    add_op(out, p->id, "stop", "0", p->stop);
    add_op(out, p->id, "monitor", "10s", 30);
    add_op(out, p->id, "migrate_to", "0", p->stop);
    add_op(out, p->id, "migrate_from", "0", p->start);
    g_string_append(out, "</operations></primitive>");
}

static void
add_location(const cli_protection *p, GString *out)
{
    const char *id = p->id;

    /* Pacemaker 3 takes one rule in a constraint, no more. */
    add(out,
        "<rsc_location id=\"quickmig-%s-never\" rsc=\"%s\">"
        "<rule id=\"quickmig-%s-eligible\" score=\"-INFINITY\">"
        "<expression id=\"quickmig-%s-eligible-is\" "
        "attribute=\"quickmig-eligible-%s\" operation=\"eq\" value=\"no\"/>"
        "</rule></rsc_location>",
        id, id, id, id, id);
    add(out,
        "<rsc_location id=\"quickmig-%s\" rsc=\"%s\">"
        "<rule id=\"quickmig-%s-rating\" "
        "score-attribute=\"quickmig-rating-%s\">"
        "<expression id=\"quickmig-%s-rating-is\" "
        "attribute=\"quickmig-rating-%s\" operation=\"defined\"/></rule>"
        "</rsc_location>",
        id, id, id, id, id, id);
    for (char **node = p->allowed; node != NULL && *node != NULL; node++)
        add(out,
            "<rsc_location id=\"quickmig-%s-on-%s\" rsc=\"%s\" node=\"%s\" "
            "score=\"0\"/>",
            id, *node, id, *node);
}

static void
add_orders(const cli_protection *p, GString *out)
{
    add(out,
        "<rsc_order id=\"%s-before-%s\" kind=\"Optional\" first=\"%s\" "
        "first-action=\"start\" then=\"%s\" then-action=\"start\" "
        "symmetrical=\"false\"/>",
        DAEMON, p->id, p->clone, p->id);
    add(out,
        "<rsc_order id=\"%s-after-%s\" kind=\"Mandatory\" first=\"%s\" "
        "first-action=\"stop\" then=\"%s\" then-action=\"stop\" "
        "symmetrical=\"false\"/>",
        DAEMON, p->id, p->id, p->clone);
}

char *
cli_protection_xml(const cli_protection *p, bool guarded)
{
    GString *out = g_string_new("<configuration>");

    if (p->properties != NULL) {
        add(out, "<crm_config><cluster_property_set id=\"%s\">", p->properties);
        add_pair(out, p->properties, "load-threshold", CLI_LOAD_THRESHOLD);
        g_string_append(out, "</cluster_property_set></crm_config>");
    }
    g_string_append(out, "<resources>");
    if (p->daemon)
        add_daemon(out);
    add_vm(p, guarded, out);
    g_string_append(out, "</resources><constraints>");
    add_location(p, out);
    add_orders(p, out);
    cli_ties_xml(p->ties, p->id, out);
    g_string_append(out, "</constraints></configuration>");
    return g_string_free(out, FALSE);
}

/* --- commands ------------------------------------------------------------ */

static char *
parameters(const cli_protection *p)
{
    g_autofree char *vault = cli_assignment("vault", p->vault);
    g_autofree char *hypervisor =
        p->hypervisor != NULL ? cli_assignment("hypervisor", p->hypervisor)
                              : NULL;
    g_autofree char *more = cli_former_text(p);

    return g_strconcat(vault, hypervisor != NULL ? " " : "",
                       hypervisor != NULL ? hypervisor : "",
                       p->unfenced ? " allow_unfenced=true" : "",
                       p->reserve ? " reserve_disks=true" : "",
                       p->bound ? " stop_action=shutdown" : "", more, NULL);
}

static char *
meta(const cli_protection *p)
{
    return g_strconcat(
        may_migrate(p) ? "allow-migrate=true" : "allow-migrate=false",
        p->stickiness ? " resource-stickiness=" G_STRINGIFY(STICKINESS) : "",
        p->stopped ? " target-role=Stopped" : "", NULL);
}

char *
cli_protection_crm(const cli_protection *p)
{
    GString *out = g_string_new(NULL);
    g_autofree char *params = parameters(p), *metas = meta(p);
    const char *id = p->id;

    if (p->properties != NULL)
        g_string_append(
            out,
            "crm configure property load-threshold=" CLI_LOAD_THRESHOLD "\n");
    if (p->daemon)
        g_string_append(out, "crm configure primitive " DAEMON
                             " ocf:quickmig:Node \\\n"
                             "    op start timeout=20s interval=0 \\\n"
                             "    op stop timeout=20s interval=0 \\\n"
                             "    op monitor timeout=20s interval=15s\n"
                             "crm configure clone " CLONE " " DAEMON
                             " meta interleave=true\n");
    g_string_append_printf(
        out,
        "crm configure primitive %s ocf:quickmig:VirtualMachine \\\n"
        "    params %s \\\n"
        "    op start timeout=%us interval=0 \\\n"
        "    op stop timeout=%us interval=0 \\\n"
        "    op monitor timeout=30s interval=10s \\\n"
        "    op migrate_to timeout=%us interval=0 \\\n"
        "    op migrate_from timeout=%us interval=0 \\\n"
        "    meta %s \\\n"
        "    utilization cpu=%u memory=%" G_GUINT64_FORMAT "\n",
        id, params, p->start, p->stop, p->stop, p->start, metas, p->vcpus,
        mib(p));
    g_string_append_printf(
        out,
        "crm configure location quickmig-%s-never %s \\\n"
        "    rule -inf: quickmig-eligible-%s eq no\n"
        "crm configure location quickmig-%s %s \\\n"
        "    rule quickmig-rating-%s: defined quickmig-rating-%s\n",
        id, id, id, id, id, id, id);
    for (char **node = p->allowed; node != NULL && *node != NULL; node++)
        g_string_append_printf(
            out, "crm configure location quickmig-%s-on-%s %s 0: %s\n", id,
            *node, id, *node);
    g_string_append_printf(out,
                           "crm configure order " DAEMON "-before-%s \\\n"
                           "    Optional: %s:start %s:start symmetrical=false\n"
                           "crm configure order " DAEMON "-after-%s \\\n"
                           "    Mandatory: %s:stop %s:stop symmetrical=false\n",
                           id, p->clone, id, id, id, p->clone);
    cli_ties_crm(p->ties, id, out);
    return g_string_free(out, FALSE);
}

char *
cli_protection_pcs(const cli_protection *p)
{
    GString *out = g_string_new(NULL);
    g_autofree char *params = parameters(p), *metas = meta(p);
    const char *id = p->id;

    if (p->properties != NULL)
        g_string_append(
            out, "pcs property set load-threshold=" CLI_LOAD_THRESHOLD "\n");
    if (p->daemon)
        g_string_append(out,
                        "pcs resource create " DAEMON " ocf:quickmig:Node \\\n"
                        "    op start timeout=20s stop timeout=20s \\\n"
                        "    monitor interval=15s timeout=20s \\\n"
                        "    clone " CLONE " interleave=true\n");
    g_string_append_printf(
        out,
        "pcs resource create %s ocf:quickmig:VirtualMachine \\\n"
        "    %s \\\n"
        "    op start timeout=%us stop timeout=%us \\\n"
        "    monitor interval=10s timeout=30s \\\n"
        "    migrate_to timeout=%us migrate_from timeout=%us \\\n"
        "    meta %s\n"
        "pcs resource utilization %s cpu=%u memory=%" G_GUINT64_FORMAT "\n",
        id, params, p->start, p->stop, p->stop, p->start, metas, id, p->vcpus,
        mib(p));
    g_string_append_printf(
        out,
        "pcs constraint location %s rule constraint-id=quickmig-%s-never \\\n"
        "    score=-INFINITY quickmig-eligible-%s eq no\n"
        "pcs constraint location %s rule constraint-id=quickmig-%s \\\n"
        "    score-attribute=quickmig-rating-%s defined quickmig-rating-%s\n",
        id, id, id, id, id, id, id);
    for (char **node = p->allowed; node != NULL && *node != NULL; node++)
        g_string_append_printf(
            out, "pcs constraint location add quickmig-%s-on-%s %s %s 0\n", id,
            *node, id, *node);
    g_string_append_printf(
        out,
        "pcs constraint order start %s then start %s \\\n"
        "    kind=Optional symmetrical=false id=" DAEMON "-before-%s\n"
        "pcs constraint order stop %s then stop %s \\\n"
        "    kind=Mandatory symmetrical=false id=" DAEMON "-after-%s\n",
        p->clone, id, id, id, p->clone, id);
    cli_ties_pcs(p->ties, id, out);
    return g_string_free(out, FALSE);
}
