/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Checks of what the nodes report: rehearsals, guest health and uplinks.
 */
#include "config.h"
#include <string.h>
#include "doctor.h"
#include "virt/monitor-scripts.h"
#include "ops/diagnose/vm-problems.h"
#include "rating/uplinks.h"

#define LISTED_MAX 10 /* with more VMs, good results are summarized */

static guint
count_vms(const cli_patient *p)
{
    return p->statuses != NULL ? p->statuses->len : 0;
}

static const qm_vm_status *
status_at(const cli_patient *p, guint i)
{
    return &g_array_index(p->statuses, qm_vm_status, i);
}

static const char *
resource_at(const cli_patient *p, guint i)
{
    return ((const qm_vm_report *) p->looks->pdata[i])->target->resource;
}

/* Returns how many it has reported. */
static unsigned
report_problems(cli_examination *x, guint vm, qm_problem_topic topic)
{
    const cli_patient *p = x->patient;
    g_autoptr(GArray) problems = qm__vm_problems(
        p->looks->pdata[vm], status_at(p, vm), g_get_real_time());
    unsigned n = 0;

    QM_EACH_ITEM (const qm_vm_problem, one, problems) {
        if (one->topic != topic)
            continue;
        cli_find(x, one->error ? CLI_ERROR : CLI_WARNING, resource_at(p, vm),
                 g_strdup(one->text), g_strdup(one->fix));
        n++;
    }
    return n;
}

/* --- failover ------------------------------------------------------------ */

static bool
may_fail_over(const qm_failover_status *f)
{
    return f != NULL && (f->state == QM_FAILOVER_READY ||
                         f->state == QM_FAILOVER_UNVERIFIED);
}

static void
report_summary(cli_examination *x, unsigned ready, unsigned unverified,
               int64_t oldest)
{
    g_autofree char *text = g_strdup_printf("%u VMs can fail over", ready);
    const qm_failover_status all = {.text = text, .time = oldest};

    if (ready > 0)
        cli_find(x, CLI_INFO, "cluster",
                 qm__failover_describe(&all, g_get_real_time()), NULL);
    if (unverified > 0)
        cli_find(x, CLI_INFO, "cluster",
                 g_strdup_printf("the failover of %u VMs is not verified",
                                 unverified),
                 g_strdup("quickmig verify"));
}

/* Reported once for all VMs that it affects. */
static void
report_general(cli_examination *x, GHashTable *seen,
               const qm_failover_status *f)
{
    if (f->configured || !g_hash_table_add(seen, f->text))
        return;
    cli_find(x, f->nodes->len > 0 ? CLI_ERROR : CLI_INFO, f->owner,
             g_strconcat("its VMs ", f->text, NULL), g_strdup(f->fix));
}

void
cli_check_failover(cli_examination *x)
{
    const cli_patient *p = x->patient;
    g_autoptr(GHashTable) seen = g_hash_table_new(g_str_hash, g_str_equal);
    unsigned ready = 0, unverified = 0;
    int64_t oldest = INT64_MAX;

    for (guint i = 0; i < count_vms(p); i++) {
        const qm_failover_status *f = status_at(p, i)->failover;
        unsigned problems = report_problems(x, i, QM_PROBLEM_FAILOVER);

        if (f != NULL && f->general)
            report_general(x, seen, f);
        if (!may_fail_over(f) ||
            (f->state != QM_FAILOVER_READY && problems > 0))
            continue;
        if (count_vms(p) <= LISTED_MAX) {
            cli_find(x, CLI_INFO, resource_at(p, i),
                     qm__failover_describe(f, g_get_real_time()),
                     g_strdup(f->fix));
        } else if (f->state == QM_FAILOVER_READY) {
            oldest = MIN(oldest, f->time);
            ready++;
        } else {
            unverified++;
        }
    }
    report_summary(x, ready, unverified, oldest);
    if (p->simulation_error != NULL)
        cli_find(x, CLI_WARNING, "cluster",
                 g_strconcat("node failures could not be simulated: ",
                             p->simulation_error->message, NULL),
                 g_strdup("quickmig capacity"));
}

/* --- health -------------------------------------------------------------- */

static void
check_channel(cli_examination *x, const qm_vm_report *vm)
{
    const char *id = vm->target->resource;
    const char *mode = qm__config_given(vm->target->config, "health_check");

    if (mode != NULL && vm->error == NULL && !vm->dom->has_agent &&
        qm__params_ping_agent(qm__vm_params(vm->target)) &&
        qm__vm_params(vm->target)->health_check != QM_CHECK_OFF)
        cli_find(x, CLI_WARNING, id,
                 g_strdup_printf("it has health_check=%s, but no guest agent "
                                 "channel: its health is never checked",
                                 mode),
                 g_strdup_printf("quickmig vault edit %s   # add the channel "
                                 "org.qemu.guest_agent.0",
                                 id));
}

static void
check_scripts(cli_examination *x, const qm_vm_report *vm)
{
    const qm_params *p = qm__vm_params(vm->target);
    const char *id = vm->target->resource;
    g_autoptr(GError) why = NULL;

    if (p->monitor_scripts == NULL)
        return;
    if (!qm__scripts_check(p->monitor_scripts, &why))
        cli_find(x, CLI_WARNING, id,
                 g_strconcat(
                     "this node cannot check its health: ", why->message, NULL),
                 g_strdup("install the programs on each node, where only root "
                          "can change them"));
    else if (p->health_check == QM_CHECK_OFF)
        cli_find(x, CLI_WARNING, id,
                 g_strdup("it has monitor_scripts, but health_check is off"),
                 g_strdup_printf("quickmig set %s health_check=report", id));
}

void
cli_check_guest_health(cli_examination *x)
{
    for (guint i = 0; i < count_vms(x->patient); i++) {
        (void) report_problems(x, i, QM_PROBLEM_HEALTH); /* only a count */
        check_channel(x, x->patient->looks->pdata[i]);
        check_scripts(x, x->patient->looks->pdata[i]);
    }
}

/* --- uplinks ------------------------------------------------------------- */

static void
check_node_uplinks(cli_examination *x, const char *node)
{
    const char *text =
        qm__cib_transient(x->patient->cib, node, QM_TOLD_UPLINKS);
    g_autoptr(GPtrArray) uplinks = qm__uplinks_parse(text);

    QM_EACH_IN (const qm_uplink, u, uplinks)
        if (u->problem != NULL)
            cli_find(
                x, CLI_WARNING, node,
                g_strconcat(u->problem, ": its guests have no network there",
                            NULL),
                g_strdup_printf(
                    "ip link   # on %s; check the cable and the switch port",
                    node));
}

void
cli_check_uplinks(cli_examination *x)
{
    for (guint i = 0; i < count_vms(x->patient); i++)
        (void) report_problems(x, i, QM_PROBLEM_NETWORK); /* only a count */
    QM_EACH (n, x->patient->monitor->hosts) {
        if (n->online)
            check_node_uplinks(x, n->name);
    }
}
