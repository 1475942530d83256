/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Protected networks: VMs whose uplink has failed migrate to a node that has
 * carrier.  Each survey writes who may go where to the file "evacuation";
 * `quickmigd --evacuate` works through it, and reads it again before each
 * migration, since the carrier may be back.
 *
 * Invariant: no guest is restarted and no other resource is stopped.  Each
 * migration is simulated first, which holds only if they run one at a time.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/log.h"
#include "base/runtime.h"
#include "node.h"
#include "ops/move/move.h"
#include "rating/uplinks.h"
#include "survey-publish.h"
#include "terminal/terminal.h"
#include "base/key-file.h"

#define GROUP        "destinations"
#define RETRY        (30 * QM_S) /* doubles with each failure */
#define FAILURES_MAX 5

/* How often the VM has failed to leave. */
static unsigned
failures(const char *resource)
{
    g_autofree char *text = survey_read(survey_dir(), resource, ".stays");

    return text != NULL
               ? (unsigned) MIN(g_ascii_strtoull(text, NULL, 10), FAILURES_MAX)
               : 0;
}

/* --- in a survey --------------------------------------------------------- */

/* Each network that has an uplink on this node must have carrier there.  A
 * bridge without an uplink, or a node that does not report, is no better. */
static bool
is_connected(const survey *s, const survey_vm *vm, const char *node)
{
    g_autofree char *problem = qm__uplinks_problem(s->told, node, vm->resource);

    QM_EACH_IN (const char, name, vm->networks)
        if (qm__uplinks_find(s->uplinks,
                             qm__netmap_find(vm->map, s->self, name)) != NULL &&
            !qm__uplinks_have_carrier(s->told, node,
                                      qm__netmap_find(vm->map, node, name)))
            return false;
    return problem == NULL;
}

/* The planned destination first, and nodes with a doubt last. */
static GPtrArray *
destinations(const survey *s, const survey_vm *vm)
{
    const char *next =
        s->plan != NULL ? qm__spread_next(s->plan, vm->resource) : NULL;
    GPtrArray *nodes = g_ptr_array_new();
    gint without_doubt = 0;

    for (const char *const *n = qm__told_nodes(s->told); *n != NULL; n++) {
        bool doubt;
        const char *why = qm__told_reason(s->told, *n, vm->resource, &doubt);

        if (strcmp(*n, s->self) == 0 || !qm__told_is_online(s->told, *n) ||
            (why != NULL && !doubt) || !is_connected(s, vm, *n))
            continue;
        g_ptr_array_insert(nodes,
                           doubt                      ? -1
                           : g_strcmp0(*n, next) == 0 ? 0
                                                      : without_doubt,
                           (gpointer) *n);
        without_doubt += !doubt;
    }
    return nodes;
}

static bool
is_due(const survey *s, const survey_vm *vm)
{
    g_autoptr(qm_config) config = qm__given_config(s->given, vm->resource);
    unsigned failed = failures(vm->resource);

    if (failed > 0 && (!vm->here || vm->no_carrier == NULL))
        survey_write(s->dir, vm->resource, ".stays", NULL);
    return vm->here && vm->cut_off &&
           qm__config_params(config)->protect_networks &&
           (failed == 0 || survey_file_age(s->dir, vm->resource, ".stays") >=
                               RETRY << (failed - 1));
}

void
qm__evacuate_end(void)
{
    survey_write(survey_dir(), "evacuation", "", NULL);
}

void
survey_evacuate(const survey *s)
{
    g_autofree char *path = survey_file(survey_dir(), "evacuation", "");
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autoptr(GError) why = NULL;

    QM_EACH_IN (const survey_vm, vm, s->vms) {
        g_autoptr(GPtrArray) nodes = is_due(s, vm) ? destinations(s, vm) : NULL;

        if (nodes != NULL && nodes->len > 0)
            g_key_file_set_string_list(file, GROUP, vm->resource,
                                       (const char *const *) nodes->pdata,
                                       nodes->len);
    }
    if (!g_key_file_has_group(file, GROUP))
        qm__evacuate_end();
    else if (qm__store_key_file(path, file, &why))
        (void) qm__role_spawn(QM_ROLE_EVACUATE, NULL);
    else
        qm__warning("%s: %s", qm__roles[QM_ROLE_EVACUATE].failure,
                    why->message);
}

/* --- the process --------------------------------------------------------- */

/* Empty: nobody has to leave. */
static GKeyFile *
load(void)
{
    g_autofree char *path = survey_file(survey_dir(), "evacuation", "");
    GKeyFile *file = g_key_file_new();

    (void) g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL);
    return file;
}

/* NULL: it does not have to leave, or has left. */
static GStrv
destinations_now(const char *resource)
{
    g_autoptr(GKeyFile) file = load();
    g_autofree char *vault = NULL;

    return qm__local_find(resource, &vault, NULL) && vault != NULL
               ? g_key_file_get_string_list(file, GROUP, resource, NULL, NULL)
               : NULL;
}

static void
migrate(const qm_op_context *ctx, const char *vm, const char *node)
{
    const qm_move_request request = {
        .vm = vm, .node = node, .only_migrate = true};
    g_auto(GStrv) nodes = destinations_now(vm);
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

static void
count_failure(const char *resource)
{
    g_auto(GStrv) nodes = destinations_now(resource);
    g_autofree char *text = g_strdup_printf("%u", failures(resource) + 1);

    if (nodes != NULL)
        survey_write(survey_dir(), resource, ".stays", text);
}

int
qm__evacuate_main(void)
{
    cli_options o = {
        .op = {.timeout = CLI_DEFAULT_TIMEOUT, .move_timeout = -1}};
    g_autofree char *path = survey_file(survey_dir(), "evacuating", "");
    g_autoptr(GKeyFile) file = load();
    g_auto(GStrv) vms = g_key_file_get_keys(file, GROUP, NULL, NULL);
    g_autoptr(qm_lock) lock = NULL;

    if (vms == NULL ||
        !qm__lock_take(path, "the evacuation", qm__now(), &lock, NULL))
        return EXIT_SUCCESS;  /* the next survey starts another one */
    cli_connect_terminal(&o); /* so that SIGTERM cancels the migration */
    for (char **vm = vms; *vm != NULL; vm++) {
        g_auto(GStrv) nodes = destinations_now(*vm);

        for (guint i = 0; nodes != NULL && nodes[i] != NULL; i++)
            migrate(&o.op, *vm, nodes[i]);
    }
    if (qm__op_cancelled(&o.op))
        return EXIT_FAILURE;
    for (char **vm = vms; *vm != NULL; vm++)
        count_failure(*vm);
    return EXIT_SUCCESS;
}
