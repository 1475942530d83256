/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Nothing is copied ahead: the target can read the vault only when it has the
 * storage.  And the vault may be out of reach from this node before the move,
 * or after it; then Pacemaker's word counts, whose start succeeds only when the
 * guest runs.
 */
#include "config.h"
#include <string.h>
#include "ops/resource-defaults.h"
#include "ops/arrival.h"
#include "ops/remote-vault.h"
#include "base/timeouts.h"
#include "cli.h"
#include "ops/cluster-retry.h"
#include "pacemaker/cib-read.h"
#include "pacemaker/placement.h"
#include "editor.h"
#include "terminal/interrupt.h"
#include "move-along.h"
#include "moves.h"
#include "ops/resource-wait.h"

#define CALL (20 * QM_S)

typedef struct {
    const cli_options *o;
    const qm_vm_ref *target;
    const char *from, *to;
    const GPtrArray *carriers;
    int64_t began, deadline;
} along;

/* "fs_web, vg_web" */
static char *
storage(const along *a)
{
    g_autoptr(GString) text = g_string_new(NULL);

    for (guint i = 0; i < a->carriers->len; i++)
        g_string_append_printf(
            text, "%s%s", i > 0 ? ", " : "",
            ((const qm_carrier *) a->carriers->pdata[i])->id);
    return g_string_free(g_steal_pointer(&text), FALSE);
}

/* Where the vault cannot be read, there is nothing to show. */
static bool
confirm(const along *a, GError **error)
{
    char *args[] = {a->o->args[0], (char *) a->to, NULL};
    cli_options planned = *a->o;
    g_autoptr(qm_remote_vault) away = NULL;
    g_autofree char *question = NULL;

    planned.args = args;
    if (a->o->yes || !cli_can_ask())
        return true;
    away =
        qm__remote_vault_find(&a->o->op, a->target->resource, a->target->vault);
    if (away == NULL)
        return cli_plan_confirm(&planned, error);
    question = g_strdup_printf("Move %s to %s?", a->o->args[0], a->to);
    return cli_ask(question) || cli_refuse(error, "not confirmed");
}

static int
time_for(const along *a)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *cib;

    if (!qm__cib_load(cli_deadline(a->o), &doc, &cib, NULL))
        return qm__move_time(a->o->op.move_timeout, 0, 0);
    return qm__move_time(a->o->op.move_timeout,
                         qm__cib_vm_memory(cib, a->target->resource),
                         qm__slowest_rate(cib));
}

/* The move's own constraint. */
static void
clear(const along *a)
{
    g_autoptr(GPtrArray) own = g_ptr_array_new();
    g_autoptr(GError) why = NULL;

    g_ptr_array_add(own, a->target->resource);
    if (!qm__withdraw_moves(&a->o->op, own, a->from, a->to,
                            qm__deadline_in(CALL), &why))
        cli_warn("the move's constraint is left (%s): crm_resource --clear "
                 "--resource %s",
                 why->message, a->target->resource);
}

/* @ret_node NULL: it runs nowhere. */
static bool
look(const along *a, char **ret_node, GError **error)
{
    qm_placement at = {0};
    qm_place place = {0};

    if (!qm__placement_poll(a->target->resource, a->to, &at, &place, error))
        return false;
    *ret_node = at.nodes != NULL && !at.failed ? g_strdup(at.nodes[0]) : NULL;
    qm__placement_clear_look(&at);
    return true;
}

/* The constraint stays where the VM would leave again without it. */
static bool
carry_out(const along *a, char **ret_node, GError **error)
{
    g_autofree char *node = NULL;
    bool rested, known;

    if (!qm__placement_move(a->target->resource, a->to, qm__deadline_in(CALL),
                            error))
        return false;
    rested = qm__await_idle(&a->o->op, a->deadline, NULL);
    known = look(a, &node, error);
    if (!rested || g_strcmp0(node, a->to) != 0 ||
        !cli_arrival_is_held(a->target, a->o->args[0], a->to))
        clear(a);
    if (!known)
        return false;
    if (rested) {
        *ret_node = g_steal_pointer(&node);
        return true;
    }
    g_set_error(error, QM_ERROR,
                cli_interrupted() ? QM_ERROR_CANCELLED : QM_ERROR_TIMEOUT,
                cli_interrupted()
                    ? "%s: interrupted; Pacemaker ends what it has "
                      "begun, see crm_mon"
                    : "%s has not arrived in time; see crm_mon",
                a->o->args[0]);
    return false;
}

/* The guest's pause, and what was moved: the vault knows, if it is here. */
static void
measure(const along *a, cli_move *ret)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GArray) entries = NULL;

    memset(ret, 0, sizeof *ret);
    if (!qm__vm_ref_open(&a->o->op, a->target, 0, &vault, NULL) ||
        !qm_vault_read_history(vault, &entries, NULL) || entries->len == 0)
        return;
    for (guint i = 0; i < entries->len; i++) {
        const qm_history *h = &g_array_index(entries, qm_history, i);

        if (h->from != QM_STATE_RESTORING || h->to != QM_STATE_RUNNING)
            continue;
        ret->has_source = ret->has_target = true;
        ret->source.bytes = h->bytes;
        ret->target.pause_ms = (uint32_t) (h->pause_us / QM_MS);
    }
}

static bool
report(const along *a, const char *node, GString *out, GError **error)
{
    bool moved = g_strcmp0(node, a->to) == 0;
    cli_move m;

    measure(a, &m);
    cli_move_result(moved ? &m : NULL, a->o->args[0], node, moved,
                    qm__now() - a->began, a->o->json, out);
    if (moved)
        return true;
    if (node == NULL)
        return cli_refuse(error, "%s does not run any more: quickmig status",
                          a->o->args[0]);
    return cli_refuse(error,
                      "%s runs on %s: Pacemaker did not move it; see its "
                      "constraints and scores (crm_simulate -sL)",
                      a->o->args[0], node);
}

bool
cli_move_along(const cli_options *o, const qm_vm_ref *target, const char *from,
               const char *to, const GPtrArray *carriers, GString *out,
               GError **error)
{
    along a = {.o = o,
               .target = target,
               .from = from,
               .to = to,
               .carriers = carriers,
               .began = qm__now()};
    g_autofree char *with = storage(&a);
    g_autofree char *node = NULL;

    if (!confirm(&a, error))
        return false;
    a.deadline = qm__deadline_in(time_for(&a) * QM_S);
    if (!o->json)
        g_printerr("%s is saved, moves with %s, and goes on there\n",
                   o->args[0], with);
    cli_interrupt_mind();
    return carry_out(&a, &node, error) && report(&a, node, out, error);
}
