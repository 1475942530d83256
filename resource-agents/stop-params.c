/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker gives a stop the parameters of the last successful start, reload or
 * probe on the same node.  After a migrate_from or a failed start, those lack
 * every change that was made while the VM ran elsewhere.  So the agent keeps
 * the current ones until Pacemaker has them too, or the VM has stopped.
 */
#include "config.h"
#include <string.h>
#include <glib/gstdio.h>
#include "agent.h"
#include "base/log.h"
#include "base/runtime.h"

static bool
is_parameter(const char *variable)
{
    return g_str_has_prefix(variable, QM_RESKEY) &&
           !g_str_has_prefix(variable, QM_RESKEY "CRM_meta_");
}

/* NULL: Pacemaker has not scheduled this action. */
static char *
path_for(const qm_agent *a, char *const *environment)
{
    g_autofree char *name = g_uri_escape_string(a->resource, NULL, FALSE);

    if (g_environ_getenv((char **) environment, QM_SCHEDULED) == NULL)
        return NULL;
    return g_build_filename(qm__run_dir(), "stop-params", name, NULL);
}

/* Each variable is followed by a NUL. */
static bool
store(const char *path, char *const *environment, GError **error)
{
    g_autofree char *dir = g_path_get_dirname(path);
    g_autoptr(GString) text = g_string_new(NULL);

    for (char *const *v = environment; *v != NULL; v++)
        if (is_parameter(*v))
            g_string_append_len(text, *v, (gssize) strlen(*v) + 1);
    if (!qm__runtime_prepare(NULL, error))
        return false;
    (void) g_mkdir(dir, 0700); /* it may exist */
    return g_file_set_contents_full(path, text->str, (gssize) text->len,
                                    G_FILE_SET_CONTENTS_CONSISTENT, 0600,
                                    error);
}

GStrv
qm__stop_params_apply(const qm_agent *a, char *const *environment)
{
    g_autoptr(GStrvBuilder) result = NULL;
    g_autofree char *path = NULL, *text = NULL;
    gsize length;

    if (a->action->run != qm__do_stop ||
        (path = path_for(a, environment)) == NULL ||
        !g_file_get_contents(path, &text, &length, NULL))
        return NULL;
    result = g_strv_builder_new();
    for (char *const *v = environment; *v != NULL; v++)
        if (!is_parameter(*v))
            g_strv_builder_add(result, *v);
    for (gsize at = 0; at < length; at += strlen(text + at) + 1)
        g_strv_builder_add(result, text + at);
    return g_strv_builder_end(result);
}

void
qm__stop_params_keep(const qm_agent *a, char *const *environment)
{
    g_autofree char *path = NULL;
    g_autoptr(GError) why = NULL;

    if ((a->action->run != qm__do_start &&
         a->action->run != qm__do_migrate_from) ||
        (path = path_for(a, environment)) == NULL ||
        store(path, environment, &why))
        return;
    (void) g_unlink(path); /* there may be none */
    qm__warning("%s: its stop may use outdated parameters: %s", a->resource,
                why->message);
}

void
qm__stop_params_release(const qm_agent *a, char *const *environment,
                        ocf_code code)
{
    ocf_code (*run)(qm_agent *) = a->action->run;
    bool replaced = run == qm__do_monitor
                        ? a->probe
                        : code == OCF_SUCCESS &&
                              (run == qm__do_start || run == qm__do_reload ||
                               run == qm__do_stop);
    g_autofree char *path = replaced ? path_for(a, environment) : NULL;

    if (path != NULL)
        (void) g_unlink(path); /* there may be none */
}
