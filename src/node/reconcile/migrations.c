/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The migrations that a survey asks for: away from an uplink that has failed,
 * and to even out the nodes' load.  A pass starts a task for each request.
 *
 * Invariant: no guest is restarted and no other resource is stopped.  Each
 * migration of an evacuation is simulated first, which holds only if they run
 * one at a time.
 */
#include "config.h"
#include <glib/gstdio.h>
#include "base/daemon.h"
#include "base/key-file.h"
#include "base/log.h"
#include "node/node.h"
#include "ops/placement/rebalance.h"
#include "pass.h"
#include "terminal/terminal.h"

static const struct {
    qm_migrations kind;
    const char *file; /* exists until its task is started */
    qm_task task;
} requests[] = {
    {QM_EVACUATION, "evacuate", QM_TASK_EVACUATE},
    {QM_BALANCING, "balance", QM_TASK_BALANCE},
};

void
qm__migrations_request(qm_migrations kind)
{
    for (size_t i = 0; i < G_N_ELEMENTS(requests); i++) {
        g_autofree char *path = qm__memory_path("", requests[i].file);
        g_autoptr(GError) why = NULL;

        if (requests[i].kind == kind && !qm__store_text(path, "", &why))
            qm__warning("cannot %s: %s", requests[i].file, why->message);
    }
    qm__reconcile_request();
}

unsigned
qm__migrations_requested(void)
{
    unsigned kinds = 0;

    for (size_t i = 0; i < G_N_ELEMENTS(requests); i++) {
        g_autofree char *path = qm__memory_path("", requests[i].file);

        if (g_file_test(path, G_FILE_TEST_EXISTS))
            kinds |= requests[i].kind;
    }
    return kinds;
}

void
qm__migrations_take(unsigned kinds, bool start)
{
    for (size_t i = 0; i < G_N_ELEMENTS(requests); i++) {
        g_autofree char *path = qm__memory_path("", requests[i].file);

        if ((kinds & requests[i].kind) && g_unlink(path) == 0 && start)
            (void) qm__task_start(requests[i].task, "", NULL); /* it logs */
    }
}

/* --- their tasks --------------------------------------------------------- */

static void
migrate(const qm_op_context *ctx, const char *vm, const char *node)
{
    const qm_move_request request = {
        .vm = vm, .node = node, .only_migrate = true};
    g_auto(GStrv) nodes = qm__evacuation_destinations(vm);
    g_auto(qm_move_result) result = {0};
    g_autoptr(GError) why = NULL;

    if (nodes == NULL || !g_strv_contains((const char *const *) nodes, node) ||
        qm__op_cancelled(ctx))
        return;
    qm__notice("%s: its network has no carrier on this node; migrating it to "
               "%s",
               vm, node);
    if (!qm__op_move(ctx, &request, &result, &why))
        qm__warning("%s: not migrated to %s: %s", vm, node, why->message);
}

bool
qm__task_evacuate(const char *subject, GError **error)
{
    cli_options o = {
        .op = {.timeout = CLI_DEFAULT_TIMEOUT, .move_timeout = -1}};
    g_auto(GStrv) vms = qm__evacuation_vms();

    if (vms == NULL)
        return true;
    cli_connect_terminal(&o); /* so that SIGTERM cancels the migration */
    for (char **vm = vms; *vm != NULL; vm++) {
        g_auto(GStrv) nodes = qm__evacuation_destinations(*vm);

        for (guint i = 0; nodes != NULL && nodes[i] != NULL; i++)
            migrate(&o.op, *vm, nodes[i]);
    }
    for (char **vm = vms; *vm != NULL && !qm__op_cancelled(&o.op); vm++)
        qm__evacuation_count_failure(*vm);
    return true;
}

static void
on_ended(void *opaque, const qm_move_result *result, const GError *error)
{
    if (error != NULL)
        qm__info("balance: %s", error->message);
}

bool
qm__task_balance(const char *subject, GError **error)
{
    const qm_balance_request request = {.batch.each.ended = on_ended};
    cli_options o = {
        .op = {.timeout = CLI_DEFAULT_TIMEOUT, .move_timeout = -1}};
    g_auto(qm_balance_result) result = {0};
    g_autoptr(GError) why = NULL;

    cli_connect_terminal(&o); /* so that SIGTERM cancels the migrations */
    if (!qm__op_balance(&o.op, &request, &result, &why))
        qm__info("balance: %s", why->message);
    return true;
}
