/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig drain: a node is emptied for maintenance.  Each VM is moved to the
 * node that a plan for all of them gives it, a few at a time; then the node
 * goes into standby, which moves what came meanwhile; and only when nothing of
 * ours is left there it is called safe.  What ran there is noted, for undrain.
 */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include "ops/resource-defaults.h"
#include "cli.h"
#include "ops/cluster-retry.h"
#include "pacemaker/cib.h"
#include "pacemaker/placement.h"
#include "pacemaker/drain-record.h"
#include "editor.h"
#include "fleet.h"
#include "ops/vm-report.h"
#include "move-along.h"
#include "ops/forecast.h"
#include "ops/resource-wait.h"
#include "standby.h"
#include "base/timeouts.h"

#define STANDBY (20 * QM_S)

typedef struct {
    const cli_options *o;
    const char *node;
    GPtrArray *looks;
    GPtrArray *here; /* qm_vm_report: the VMs that run on the node */
    cli_fleet fleet;
    int rest;         /* seconds that the cluster has to come to rest */
    GPtrArray *moved; /* their resources; and those that standby moves */
} drain;

/* --- who is there -------------------------------------------------------- */

static const char *
name_of(const qm_vm_report *look)
{
    return look->error == NULL ? look->info.name : look->target->resource;
}

/* Neither its vault nor Pacemaker says where it runs. */
static bool
is_unknown(const qm_vm_report *look)
{
    return look->error != NULL && (look->away == NULL || !look->away->known);
}

/* Where it runs, or is on its way from; NULL: nowhere, or not known. */
static const char *
place_of(const qm_vm_report *look)
{
    if (look->away != NULL)
        return look->away->runs_on;
    return look->error == NULL && qm__has_owner(&look->record)
               ? look->record.owner.name
               : NULL;
}

/* @ret_unknown: a vault that cannot be read; NULL: none. */
static bool
look_around(drain *d, const qm_vm_report **ret_unknown, GError **error)
{
    g_autoptr(GPtrArray) targets = NULL;

    g_ptr_array_set_size(d->here, 0);
    g_clear_pointer(&d->looks, g_ptr_array_unref);
    if (!qm__vm_refs_all(&d->o->op, &targets, error))
        return false;
    d->looks =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__vm_report_free);
    while (targets->len > 0)
        g_ptr_array_add(d->looks,
                        qm__vm_report_new(g_ptr_array_steal_index(targets, 0)));
    qm__vm_reports_read(&d->o->op, d->looks);
    *ret_unknown = NULL;
    for (guint i = 0; i < d->looks->len; i++) {
        const qm_vm_report *look = d->looks->pdata[i];

        if (is_unknown(look))
            *ret_unknown = look;
        else if (g_strcmp0(place_of(look), d->node) == 0)
            g_ptr_array_add(d->here, (gpointer) look);
    }
    return true;
}

/* --- moving -------------------------------------------------------------- */

/* A VM that has just been started may run by its vault, and not yet by this
 * node's CIB. */
static void
place_new(qm_spread *s, const GPtrArray *looks)
{
    for (guint i = 0; i < looks->len; i++) {
        const qm_vm_report *look = looks->pdata[i];
        const char *resource = look->target->resource;

        if (resource != NULL && place_of(look) != NULL &&
            qm__spread_where(s, resource) == NULL)
            qm__spread_place(s, resource, place_of(look));
    }
}

/* Where it goes, with the others that have left or are about to: the CIB may
 * not say so yet.  What cannot be planned is left to the move. */
static char *
target_of(const cli_fleet *fleet, const cli_trip *next)
{
    const drain *d = fleet->opaque;
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_spread) s = NULL;

    if (!qm__spread_query(&fleet->o->op, &s, &why)) {
        cli_warn("%s is moved without a plan for all VMs: %s", next->resource,
                 why->message);
        return NULL;
    }
    place_new(s, d->looks);
    for (guint i = 0; i < fleet->trips->len; i++) {
        const cli_trip *t = &g_array_index(fleet->trips, cli_trip, i);

        if (t->target != NULL && (t->pid != 0 || t->moved))
            qm__spread_place(s, t->resource, t->target);
    }
    qm__spread_plan(s);
    return g_strdup(qm__spread_next(s, next->resource));
}

/* Those whose vaults cannot be read: the standby moves them.  They come back
 * with the others. */
static void
add_unknown(const drain *d, GPtrArray *resources)
{
    g_autofree char *state = NULL;

    if (!qm__placement_query(cli_deadline(d->o), &state, NULL))
        return; /* then undrain leaves them where they are */
    for (guint i = 0; i < d->looks->len; i++) {
        const qm_vm_report *look = d->looks->pdata[i];
        char *id = look->target->resource;

        if (!is_unknown(look) ||
            qm__resource_location(state, id, d->node) != QM_IS_THERE)
            continue;
        g_ptr_array_add(resources, id);
        g_ptr_array_add(d->moved, g_strdup(id));
    }
}

/* Storage that Pacemaker moves takes all its VMs along at once: that is left to
 * the standby. */
static bool
move_all(drain *d, GError **error)
{
    g_autoptr(GPtrArray) resources = g_ptr_array_new();
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *cib;
    bool done;

    if (!qm__cib_load(cli_deadline(d->o), &doc, &cib, error))
        return false;
    for (guint i = 0; i < d->here->len; i++) {
        const char *id =
            ((const qm_vm_report *) d->here->pdata[i])->target->resource;
        g_autoptr(GPtrArray) carriers = qm__carriers_of(cib, id);

        g_ptr_array_add(resources, (gpointer) id);
        if (carriers->len > 0)
            g_ptr_array_add(d->moved, g_strdup(id));
        else
            cli_fleet_add(&d->fleet, id, NULL);
    }
    add_unknown(d, resources);
    if (!qm__drain_record_write(cib, d->node, resources, false, error))
        return false;
    done = cli_fleet_go(&d->fleet, cli_fleet_parallel(d->o));
    for (guint i = 0; i < d->fleet.trips->len; i++) {
        const cli_trip *t = &g_array_index(d->fleet.trips, cli_trip, i);

        if (t->moved)
            g_ptr_array_add(d->moved, g_strdup(t->resource));
    }
    if (done && d->fleet.failed == 0)
        return true;
    g_set_error(error, QM_ERROR, done ? QM_ERROR_REFUSED : QM_ERROR_CANCELLED,
                "%s is not drained: %s; it is not in standby", d->node,
                done ? "a VM could not be moved" : "interrupted");
    return false;
}

/* --- drain --------------------------------------------------------------- */

/* Only Pacemaker knows where a VM with a wiped vault runs. */
static bool
check_vaults(const drain *d, GError **error)
{
    g_autofree char *state = NULL;

    for (guint i = 0; i < d->looks->len; i++) {
        const qm_vm_report *look = d->looks->pdata[i];
        const char *id = look->target->resource;

        if (!g_error_matches(look->error, QM_ERROR, QM_ERROR_UNFORMATTED))
            continue;
        if (state == NULL &&
            !qm__placement_query(cli_deadline(d->o), &state, error))
            return false;
        if (qm__resource_location(state, id, d->node) == QM_IS_THERE)
            return qm__refuse_if_wiped(id, look->error, error);
    }
    return true;
}

static bool
confirm(const drain *d, GError **error)
{
    g_autofree char *question = g_strdup_printf(
        "Move %u VMs off %s and put it into standby?", d->here->len, d->node);

    if (d->o->yes)
        return true;
    if (cli_can_ask() && cli_ask(question))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                "not confirmed; without a terminal use --yes");
    return false;
}

static bool
refuse_rest(const drain *d, const qm_vm_report *unknown, GError **error)
{
    if (d->here->len > 0)
        g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                    "%s is NOT safe to switch off: %s is still there", d->node,
                    name_of(d->here->pdata[0]));
    else
        g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                    "%s may NOT be safe to switch off: the vault of %s cannot "
                    "be read: %s",
                    d->node, name_of(unknown), unknown->error->message);
    return false;
}

static bool
runs(const qm_vm_report *look)
{
    return look->away != NULL ? look->away->runs_on != NULL
                              : look->record.state == QM_STATE_RUNNING;
}

/* The node is empty.  Do those that it had run elsewhere? */
static bool
check_moved(const drain *d, GError **error)
{
    for (guint i = 0; i < d->looks->len; i++) {
        const qm_vm_report *look = d->looks->pdata[i];

        if (!runs(look) &&
            g_ptr_array_find_with_equal_func(d->moved, look->target->resource,
                                             g_str_equal, NULL))
            return cli_refuse(error,
                              "%s is in standby and runs no VM, but %s, which "
                              "was moved off it, is %s: see quickmig status",
                              d->node, name_of(look),
                              look->away != NULL
                                  ? "stopped"
                                  : qm_state_name(look->record.state));
    }
    return true;
}

static void
print_done(const drain *d, guint moved, GString *out)
{
    if (d->o->json) {
        g_autoptr(JsonBuilder) b = json_builder_new();

        json_builder_begin_object(b);
        cli_json_string(b, "node", d->node);
        cli_json_number(b, "moved", moved);
        cli_json_bool(b, "safe", true);
        json_builder_end_object(b);
        cli_json_print(b, out);
        return;
    }
    g_string_append_printf(out,
                           "%s is in standby and runs no VM: it is safe to "
                           "switch it off\n",
                           d->node);
}

/* What has kept VMs away from their home. */
static void
release(const drain *d)
{
    g_autoptr(GError) why = NULL;

    if (!qm__withdraw_moves(&d->o->op, d->moved, d->node, NULL,
                            qm__deadline_in(STANDBY + d->moved->len * QM_S),
                            &why))
        cli_warn("constraints of moves may be left, see quickmig doctor: %s",
                 why->message);
}

/* What came meanwhile, Pacemaker moves: at worst it is as much again. */
static int
time_to_rest(const drain *d)
{
    uint64_t memory = 0;

    for (guint i = 0; i < d->here->len; i++) {
        const qm_vm_report *look = d->here->pdata[i];

        memory +=
            look->dom != NULL
                ? look->dom->memory
                : qm__configured_memory(&d->o->op, look->target->resource);
    }
    return qm__move_time(d->o->op.move_timeout, memory, 0);
}

/* Nothing comes back to it, and nothing is left there. */
static bool
close_node(drain *d, const qm_vm_report **ret_unknown, GError **error)
{
    bool closed = qm__node_set_standby(d->node, true, error);
    bool rests =
        closed &&
        qm__await_idle(&d->o->op, qm__deadline_in(d->rest * QM_S), error);

    release(d);
    if (rests && look_around(d, ret_unknown, error))
        return true;
    if (closed)
        g_prefix_error(
            error,
            "%s is in standby, and may NOT be safe to switch off: ", d->node);
    return false;
}

static bool
empty(drain *d, GString *out, GError **error)
{
    const qm_vm_report *unknown;
    guint n;

    if (!look_around(d, &unknown, error) || !check_vaults(d, error) ||
        !confirm(d, error))
        return false;
    if (unknown != NULL)
        cli_warn("the vault of %s cannot be read, so if it runs on %s it is "
                 "moved last, wherever Pacemaker wants: %s",
                 name_of(unknown), d->node, unknown->error->message);
    n = d->here->len;
    d->rest = time_to_rest(d);
    if (!move_all(d, error)) {
        release(d);
        return false;
    }
    if (!close_node(d, &unknown, error))
        return false;
    if (d->here->len > 0 || unknown != NULL)
        return refuse_rest(d, unknown, error);
    if (!check_moved(d, error))
        return false;
    print_done(d, n, out);
    return true;
}

bool
cli_check_node(const cli_options *o, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;
    qm_node node;

    return qm__cluster_open(cli_deadline(o), &cluster, error) &&
           qm__cluster_node(cluster, o->args[0], &node, error);
}

bool
cli_drain(const cli_options *o, GString *out, GError **error)
{
    drain d = {.o = o, .node = o->args[0]};
    bool ok;

    if (!cli_check_node(o, error))
        return false;
    d.moved = g_ptr_array_new_with_free_func(g_free);
    d.here = g_ptr_array_new();
    cli_fleet_init(&d.fleet, o);
    d.fleet.drains = true;
    d.fleet.choose = target_of;
    d.fleet.opaque = &d;
    ok = empty(&d, out, error);
    cli_fleet_clear(&d.fleet);
    g_ptr_array_unref(d.here);
    g_ptr_array_unref(d.moved);
    g_clear_pointer(&d.looks, g_ptr_array_unref);
    return ok;
}
