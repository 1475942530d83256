/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * From Pacemaker's environment to an action: what it is about, and what the
 * parameters say.
 */
#include "config.h"
#include <string.h>
#include "agent.h"
#include "monitors.h"
#include "base/log.h"

static const char *
get(char *const *environment, const char *name)
{
    return g_environ_getenv((char **) environment, name);
}

static int64_t
get_number(char *const *environment, const char *name)
{
    const char *text = get(environment, name);
    gint64 value;

    if (text == NULL ||
        !g_ascii_string_to_signed(text, 10, 0, INT32_MAX, &value, NULL))
        return 0;
    return value;
}

/* What the note of @vault knows. */
static GStrv
environment_from_note(char *const *environment, const char *vault)
{
    GStrv result = g_environ_setenv(g_strdupv((char **) environment),
                                    "OCF_RESKEY_vault", vault, TRUE);
    qm_local note;

    if (!qm__local_read(vault, &note, NULL))
        return result;
    if (note.image_secret != NULL)
        result = g_environ_setenv(result, "OCF_RESKEY_image_secret",
                                  note.image_secret, FALSE);
    qm__local_clear(&note);
    return result;
}

/* A stop that fails gets the node fenced: neither a typo nor a resource that
 * was deleted while it ran may do that.  What the resource started here is
 * known to this node; nothing: there is nothing to stop. */
static ocf_code
stop_without_params(qm_agent *a, char *const *environment)
{
    g_autoptr(GError) error = NULL;
    g_autofree char *vault = NULL;
    g_auto(GStrv) with_vault = NULL;

    if (qm__parameters_read(environment, true, &a->params, &error))
        return a->action->run(a);
    g_clear_error(&error);
    if (!qm__local_find(a->resource, &vault, &error))
        return qm__agent_failed(a, error);
    if (vault == NULL) {
        qm__notice("%s: it started no VM on this node: nothing to stop",
                   a->resource);
        return OCF_SUCCESS;
    }
    with_vault = environment_from_note(environment, vault);
    if (!qm__parameters_read(with_vault, true, &a->params, &error))
        return qm__agent_failed(a, error);
    return a->action->run(a);
}

/* Of a newer version, or a typo: said, but no reason to fail, which would ban
 * the VM from the cluster.  Only who asks whether it is right gets an error. */
static bool
check_unknown(const qm_agent *a, char *const *environment)
{
    g_autofree char *unknown = qm__parameters_unknown(environment);

    if (unknown == NULL)
        return true;
    if (a->action->run == qm__do_validate) {
        g_autofree char *text =
            g_strdup_printf("unknown parameter \"%s\"", unknown);

        qm__error("%s: %s", a->resource, text);
        qm__agent_reason(a, text);
        return false;
    }
    if (a->action->run != qm__do_monitor || a->probe) /* not every 10 s */
        qm__warning("%s: unknown parameter \"%s\" is ignored", a->resource,
                    unknown);
    return true;
}

static ocf_code
run_with_params(qm_agent *a, char *const *environment)
{
    g_autoptr(GError) error = NULL;

    if (!check_unknown(a, environment))
        return OCF_ERR_CONFIGURED;

    if (qm__parameters_read(environment, false, &a->params, &error))
        return a->action->run(a);
    qm__error("%s: %s", a->resource, error->message);
    if (a->action->run == qm__do_stop)
        return stop_without_params(a, environment);
    qm__agent_reason(a, error->message);
    return a->action->may_configured ? OCF_ERR_CONFIGURED : OCF_ERR_GENERIC;
}

ocf_code
qm__agent_run(const char *name, char *const *environment)
{
    qm_agent a = {.action = qm__agent_find(name), .began = qm__now()};

    if (a.action == NULL) {
        qm__error("unknown action \"%s\"", name);
        return OCF_ERR_UNIMPLEMENTED;
    }
    a.resource = get(environment, "OCF_RESOURCE_INSTANCE");
    if (a.resource == NULL)
        a.resource = "VirtualMachine";
    a.migrate_target = get(environment, "OCF_RESKEY_CRM_meta_migrate_target");
    a.timeout_ms = get_number(environment, "OCF_RESKEY_CRM_meta_timeout");
    a.interval_ms = get_number(environment, "OCF_RESKEY_CRM_meta_interval");
    a.probe = a.interval_ms == 0;
    a.watched = get(environment, QM_MONITORS_WATCHED) != NULL;
    a.unscheduled = get(environment, QM_AGENT_UNSCHEDULED) != NULL;
    a.depth = (unsigned) get_number(environment, "OCF_CHECK_LEVEL");
    qm__log_set_context(a.resource, NULL);
    return a.action->needs_params ? run_with_params(&a, environment)
                                  : a.action->run(&a);
}
