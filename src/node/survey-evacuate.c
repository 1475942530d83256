/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Protected networks: VMs whose uplink has failed migrate to a node that has
 * carrier.  Each survey writes who may go where to the file "evacuation".  The
 * reconciler's process reads it again before each migration, since the carrier
 * may be back.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/log.h"
#include "base/runtime.h"
#include "node.h"
#include "node/reconcile/reconcile.h"
#include "rating/uplinks.h"
#include "survey-publish.h"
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
        qm__migrations_request(QM_EVACUATION);
    else
        qm__warning("cannot migrate the VMs whose network has no carrier: %s",
                    why->message);
}

/* --- for that process ---------------------------------------------------- */

/* Empty: nobody has to leave. */
static GKeyFile *
load(void)
{
    g_autofree char *path = survey_file(survey_dir(), "evacuation", "");
    GKeyFile *file = g_key_file_new();

    (void) g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL);
    return file;
}

GStrv
qm__evacuation_vms(void)
{
    g_autoptr(GKeyFile) file = load();

    return g_key_file_get_keys(file, GROUP, NULL, NULL);
}

GStrv
qm__evacuation_destinations(const char *resource)
{
    g_autoptr(GKeyFile) file = load();
    g_autofree char *vault = NULL;

    return qm__local_find(resource, &vault, NULL) && vault != NULL
               ? g_key_file_get_string_list(file, GROUP, resource, NULL, NULL)
               : NULL;
}

void
qm__evacuation_count_failure(const char *resource)
{
    g_auto(GStrv) nodes = qm__evacuation_destinations(resource);
    g_autofree char *text = g_strdup_printf("%u", failures(resource) + 1);

    if (nodes != NULL)
        survey_write(survey_dir(), resource, ".stays", text);
}
