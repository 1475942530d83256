/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Checks of the cluster as a whole: fencing, quorum, nodes, constraints, room.
 */
#include "config.h"
#include <string.h>
#include "rating/capacity.h"
#include "doctor.h"
#include "pacemaker/edit/vm-config.h"
#include "pacemaker/failover.h"
#include "ops/diagnose/blocker.h"

#define CLUSTER     "cluster"
#define SLOW_TO_SEE 30000 /* ms: a dead node should be noticed sooner */
#define TOO_FAST    1000  /* ms: a busy node is taken for dead */

/* systemd restarts it, and it adopts the other daemons. */
#define KILL_PACEMAKERD "systemctl kill --kill-who=main --signal=KILL pacemaker"

/* pacemakerd itself restarts a daemon that hangs. */
static const char *
fix_for_no_answer(const GError *error)
{
    if (g_error_matches(error, QM_ERROR, QM_ERROR_AUTH))
        return "sudo quickmig doctor";
    if (g_error_matches(error, QM_ERROR, QM_ERROR_TIMEOUT))
        return "timeout 30 crmadmin --pacemakerd || " KILL_PACEMAKERD
               "   # restarts pacemakerd if it hangs; VMs keep running";
    return "systemctl start pacemaker";
}

void
cli_check_cluster(cli_examination *x)
{
    const cli_patient *p = x->patient;

    if (p->cib == NULL) {
        cli_find(
            x, CLI_ERROR, CLUSTER,
            g_strdup_printf("%s: nothing about the cluster could be checked",
                            p->cluster_error != NULL ? p->cluster_error->message
                                                     : "no cluster"),
            g_strdup(fix_for_no_answer(p->cluster_error)));
        return;
    }
    if (!p->monitor->dc)
        cli_find(x, CLI_ERROR, CLUSTER,
                 g_strdup("the cluster has no DC: nothing is started, migrated "
                          "or recovered"),
                 g_strdup("crm_mon -1   # is a DC election in progress?"));
    else if (!p->monitor->quorum)
        cli_find(
            x, CLI_ERROR, CLUSTER,
            g_strdup(
                "this partition has no quorum: it starts and recovers nothing"),
            g_strdup("corosync-quorumtool -s"));
}

/* --- fencing ------------------------------------------------------------- */

/* Pacemaker 3.0.2 has a new name for it, and goes on to know the old one.
 * Where both are set, nodes of different versions obey different ones. */
static const char *const enabled[] = {"stonith-enabled", "fencing-enabled"};

void
cli_check_stonith_enabled(cli_examination *x)
{
    for (size_t i = 0; i < G_N_ELEMENTS(enabled); i++) {
        if (!qm__cib_flag(x->patient->cib, enabled[i], true))
            cli_find(
                x, CLI_ERROR, CLUSTER,
                g_strdup_printf("%s is false: a hung or unreachable node is "
                                "never fenced, and its VMs are not recovered",
                                enabled[i]),
                g_strdup_printf("crm_attribute --type crm_config --name "
                                "%s --update true",
                                enabled[i]));
    }
}

/* Is a resource of this id active somewhere, as crm_mon has it? */
static bool
is_active(const cli_patient *p, const char *id, bool *ret_failed)
{
    bool active = false;

    *ret_failed = false;
    QM_EACH (n, p->monitor->resources)
        if (qm__same(n->id, id)) {
            active = active || n->active;
            *ret_failed = *ret_failed || n->failed;
        }
    return active;
}

/* For a resource that should run, and does not. */
static char *
start_fix(const cli_patient *p, const qm_cib_rsc *r)
{
    return qm__cib_is_stopped(p->cib, r)
               ? g_strdup_printf("crm_resource --resource %s --meta "
                                 "--set-parameter target-role "
                                 "--parameter-value Started",
                                 r->id)
               : g_strdup_printf("crm_resource --cleanup --resource %s", r->id);
}

void
cli_check_stonith_devices(cli_examination *x)
{
    const cli_patient *p = x->patient;
    unsigned devices = 0;

    QM_EACH (n, p->cib->primitives) {
        bool failed;

        if (!n->fence)
            continue;
        devices++;
        if (!is_active(p, n->id, &failed) || failed)
            cli_find(
                x, CLI_WARNING, n->id,
                g_strdup_printf("the fence device %s",
                                failed ? "has failed: nodes that have no other "
                                         "device cannot be fenced"
                                       : "is not started: it is not monitored"),
                start_fix(p, n));
    }
    if (devices == 0 && qm__watchdog_property(p->cib) == NULL)
        cli_find(x, CLI_ERROR, CLUSTER,
                 g_strdup("there is no fence device: a failed node's VMs are "
                          "not recovered"),
                 g_strdup("crm ra list stonith   # then: crm configure "
                          "primitive … stonith:…"));
}

void
cli_check_stonith_nodes(cli_examination *x)
{
    QM_EACH_IN (const char, name, x->patient->unfenced)
        cli_find(x, CLI_ERROR, name,
                 g_strdup("no fence device can fence this node: its VMs "
                          "would not be recovered"),
                 g_strdup_printf("stonith_admin --list %s   # then see "
                                 "pcmk_host_list of your devices",
                                 name));
}

void
cli_check_quorum(cli_examination *x)
{
    const char *value = qm__cib_property(x->patient->cib, "no-quorum-policy");

    if (g_strcmp0(value, "ignore") == 0)
        cli_find(x, CLI_ERROR, CLUSTER,
                 g_strdup("no-quorum-policy is ignore: in a split brain, each "
                          "partition fences the other and starts its VMs"),
                 g_strdup("crm_attribute --type crm_config --name "
                          "no-quorum-policy --update stop"));
    else if (g_strcmp0(value, "freeze") == 0)
        cli_find(x, CLI_INFO, CLUSTER,
                 g_strdup("no-quorum-policy is freeze: a partition without "
                          "quorum keeps its VMs running until it is fenced"),
                 NULL);
}

void
cli_check_maintenance(cli_examination *x)
{
    if (qm__cib_flag(x->patient->cib, "maintenance-mode", false))
        cli_find(
            x, CLI_WARNING, CLUSTER,
            g_strdup(
                "maintenance-mode is on: nothing is monitored or recovered"),
            g_strdup("crm_attribute --type crm_config --name "
                     "maintenance-mode --update false"));
}

void
cli_check_detection(cli_examination *x)
{
    const cli_patient *p = x->patient;
    uint32_t seen = p->token_ms + p->consensus_ms;

    if (seen == 0)
        return;
    if (seen > SLOW_TO_SEE)
        cli_find(x, CLI_WARNING, CLUSTER,
                 g_strdup_printf("a node failure is detected only after %.1f s "
                                 "(token %.1f s and consensus %.1f s); its VMs "
                                 "are down for at least that long",
                                 seen / 1000.0, p->token_ms / 1000.0,
                                 p->consensus_ms / 1000.0),
                 g_strdup("edit totem.token in /etc/corosync/corosync.conf on "
                          "every node, then corosync-cfgtool -R"));
    else if (p->token_ms < TOO_FAST)
        cli_find(x, CLI_WARNING, CLUSTER,
                 g_strdup_printf("token is %u ms: a node that is busy for that "
                                 "long is declared failed and fenced",
                                 p->token_ms),
                 g_strdup("edit totem.token in /etc/corosync/corosync.conf on "
                          "every node, then corosync-cfgtool -R"));
    else
        cli_find(
            x, CLI_INFO, CLUSTER,
            g_strdup_printf("a node failure is detected after %.1f s (token "
                            "and consensus); then the node is fenced",
                            seen / 1000.0),
            NULL);
}

void
cli_check_links(cli_examination *x)
{
    const qm_corosync *c = &x->patient->corosync;

    if (*c->failed != '\0')
        cli_find(x, CLI_WARNING, cli_self_name(x->patient),
                 g_strdup_printf("it has lost a Corosync link: %s", c->failed),
                 g_strdup("corosync-cfgtool -s   # then check that network"));
    else if (c->links == 1)
        cli_find(x, CLI_INFO, CLUSTER,
                 g_strdup("Corosync has a single link: a node that loses it "
                          "is fenced"),
                 g_strdup("add a second one: see doc/guides/cluster-setup.md"));
}

/* --- nodes --------------------------------------------------------------- */

void
cli_check_nodes(cli_examination *x)
{
    g_autoptr(qm_blocker) blocker =
        qm__blocker_of_cluster(x->patient->cib, x->patient->monitor);

    QM_EACH (n, x->patient->monitor->hosts) {
        g_autoptr(qm_blocker) own =
            qm__blocker_of_node_state(x->patient->cib, n);

        if (n->unclean && qm__blocker_is_partition(blocker))
            cli_find(x, CLI_ERROR, n->name,
                     g_strdup("it is unreachable from here, and may be running "
                              "in another partition"),
                     g_strdup(blocker->fix));
        else if (n->unclean && qm__cannot_fence(x->patient->monitor, n->name))
            cli_find(x, CLI_ERROR, n->name,
                     g_strdup("it is lost, and fencing it fails (has its BMC "
                              "lost power, too?): its VMs stay down"),
                     qm__fencing_fix(n->name, true));
        else if (n->unclean)
            cli_find(x, CLI_ERROR, n->name,
                     g_strdup("it is unclean: the cluster recovers its VMs "
                              "only after it was fenced"),
                     qm__fencing_fix(n->name, false));
        else if (!n->online)
            cli_find(x, CLI_WARNING, n->name,
                     g_strdup("it is offline: fewer nodes to move VMs to"),
                     g_strdup(own->fix));
        else if (n->standby || n->standby_onfail)
            cli_find(x, CLI_WARNING, n->name,
                     g_strdup("it is in standby: no VM may run there"),
                     g_strdup(own->fix));
        else if (n->maintenance)
            cli_find(
                x, CLI_WARNING, n->name,
                g_strdup("it is in maintenance: its VMs are not monitored"),
                g_strdup(own->fix));
    }
}

static bool
has_manager(const cli_patient *p, uint64_t id)
{
    for (guint i = 0; i < p->managers->len; i++)
        if (g_array_index(p->managers, uint32_t, i) == id)
            return true;
    return false;
}

/* None at all: then it is called by another name. */
void
cli_check_attributes(cli_examination *x)
{
    const cli_patient *p = x->patient;

    if (p->managers == NULL || p->managers->len == 0)
        return;
    QM_EACH (n, p->monitor->hosts) {
        if (!n->online || n->pending || has_manager(p, n->id))
            continue;
        cli_find(
            x, CLI_ERROR, n->name,
            g_strdup("pacemaker-attrd does not run there, and Pacemaker "
                     "does not start it again: VMs cannot be started on "
                     "this node, and it cannot leave the cluster"),
            g_strdup(KILL_PACEMAKERD
                     "   # on that node: systemd restarts pacemakerd, which "
                     "starts what is missing; VMs keep running"));
    }
}

/* Does any instance of the node daemon run on @node? */
static bool
daemon_runs(const cli_patient *p, const char *node)
{
    QM_EACH (n, p->monitor->resources)
        if (qm__same(n->agent, "ocf:quickmig:Node") && n->active &&
            !n->failed && qm__status_runs_on(n, node))
            return true;
    return false;
}

static const qm_cib_rsc *
find_daemon(const cli_patient *p)
{
    QM_EACH (n, p->cib->primitives)
        if (n->daemon)
            return n;
    return NULL;
}

/* Neither crmsh nor pcs need be installed.  A @daemon keeps its settings. */
static char *
clone_fix(const qm_cib_rsc *daemon)
{
    g_autofree char *clone = qm__daemon_clone_xml();

    if (daemon == NULL)
        return g_strdup_printf("cibadmin --modify --allow-create --scope "
                               "configuration --xml-text '%s'",
                               clone);
    return g_strdup_printf(
        "xml=$(cibadmin --query --xpath \"//primitive[@id='%s']\") && "
        "cibadmin --delete --xml-text \"$xml\" && cibadmin --create --scope "
        "resources --xml-text "
        "\"<clone id='%s-clone'>$xml</clone>\"",
        daemon->id, daemon->id);
}

void
cli_check_node_daemon(cli_examination *x)
{
    const cli_patient *p = x->patient;
    const qm_cib_rsc *daemon = find_daemon(p);

    if (daemon == NULL || daemon->parent == NULL ||
        daemon->parent->kind != QM_RSC_CLONE) {
        cli_find(
            x, CLI_WARNING, CLUSTER,
            g_strdup_printf(
                "%s: migrations have more downtime, and nodes are not rated",
                daemon == NULL
                    ? "quickmigd does not run"
                    : "quickmigd is not a clone, so it runs on one node only"),
            clone_fix(daemon));
        return;
    }
    QM_EACH (n, p->monitor->hosts) {
        if (n->online && !n->standby && !daemon_runs(p, n->name))
            cli_find(
                x, CLI_WARNING, n->name,
                g_strdup("quickmigd does not run here: migrations from and to "
                         "this node have more downtime"),
                start_fix(p, daemon));
    }
}

/* --- constraints --------------------------------------------------------- */

void
cli_check_leftovers(cli_examination *x)
{
    QM_EACH (n, x->patient->cib->constraints) {
        bool ban;

        if (n->type != QM_LOCATION || n->id == NULL || n->rsc == NULL)
            continue;
        ban = g_str_has_prefix(n->id, "cli-ban-");
        if (!ban && !g_str_has_prefix(n->id, "cli-prefer-"))
            continue;
        cli_find(x, CLI_WARNING, n->rsc,
                 g_strdup_printf("constraint %s is left from a %s: it %s",
                                 n->id, ban ? "ban" : "move",
                                 ban ? "keeps the VM off a node permanently"
                                     : "sends the VM back to that node, and "
                                       "outweighs all ratings"),
                 g_strdup_printf("crm_resource --clear --resource %s", n->rsc));
    }
}

/* There is usually one for each VM, so they are reported together. */
static void
report_start_orders(cli_examination *x, const char *first)
{
    g_autofree char *xpath = g_strdup_printf(
        "//rsc_order[@first=\"%s\"][@kind=\"Optional\"]", first);
    g_autofree char *quoted = g_shell_quote(xpath);

    cli_find(
        x, CLI_WARNING, first,
        g_strdup("an order after quickmigd: Pacemaker stalls if a "
                 "VM has to migrate while one node leaves and another "
                 "joins, or while quickmigd restarts"),
        g_strdup_printf("cibadmin --delete-all --force --xpath %s", quoted));
}

static void
report_loop(cli_examination *x)
{
    const char *loop = x->patient->loop;

    if (loop != NULL)
        cli_find(x, CLI_ERROR, CLUSTER,
                 g_strconcat("the order constraints form a loop that Pacemaker "
                             "cannot execute: ",
                             loop, NULL),
                 g_strdup("cibadmin --query --xpath //rsc_order   # then "
                          "remove one of them"));
}

void
cli_check_ordering(cli_examination *x)
{
    const cli_patient *p = x->patient;
    const qm_cib_rsc *daemon = find_daemon(p);
    const char *optional = NULL;

    report_loop(x);
    if (daemon == NULL)
        return;
    QM_EACH (n, p->cib->constraints) {
        if (!qm__rsc_within(daemon, n->first))
            continue;
        if (qm__same(n->kind, "Optional"))
            optional = n->first;
        else if (n->kind == NULL || strcmp(n->kind, "Mandatory") == 0)
            cli_find(x, CLI_WARNING, n->id,
                     g_strdup("a mandatory order after quickmigd: when it "
                              "fails on a node, that node's VMs are stopped"),
                     g_strdup_printf("cibadmin --delete --xml-text "
                                     "'<rsc_order id=\"%s\"/>'",
                                     n->id));
    }
    if (optional != NULL)
        report_start_orders(x, optional);
}

/* --- room ---------------------------------------------------------------- */

void
cli_check_capacity(cli_examination *x)
{
    QM_EACH_IN (const qm_blocker, b, x->patient->shortages)
        cli_find(x, CLI_WARNING, b->node, g_strdup(b->text), g_strdup(b->fix));
}

void
cli_check_utilization(cli_examination *x)
{
    const cli_patient *p = x->patient;
    g_autoptr(qm_capacity) c = qm__capacity_read(p->cib, p->monitor);

    QM_EACH_IN (const qm_capacity_node, n, c->nodes)
        if (n->usable && n->memory == QM_CAPACITY_UNKNOWN)
            cli_find(x, CLI_INFO, n->name,
                     g_strdup("its capacity is not configured, so it is "
                              "unknown whether VMs fit; quickmigd sets it when "
                              "it starts"),
                     g_strdup_printf("crm_attribute --node %s --utilization "
                                     "--name memory --update MIB",
                                     n->name));
    QM_EACH_IN (const qm_capacity_user, u, c->users)
        if (u->vm && u->memory == 0)
            cli_find(x, CLI_INFO, u->id,
                     g_strdup("its utilization is not configured: it counts as "
                              "needing no capacity"),
                     g_strdup_printf("crm_resource --resource %s --utilization "
                                     "--set-parameter memory "
                                     "--parameter-value MIB",
                                     u->id));
}
