/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * From Pacemaker's environment to an action: what it is about, and what the
 * parameters say.
 */
#include "config.h"
#include <string.h>
#include "agent.h"
#include "launch.h"
#include "base/log.h"
#include "base/daemon.h"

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

/* The only action that may answer 6, which stops a VM on all nodes.  Pacemaker
 * never schedules it. */
static ocf_code
validate(qm_agent *a, const qm_config *config)
{
    const qm_param_problem *problem;

    for (unsigned i = 0; (problem = qm__config_problem(config, i)) != NULL; i++)
        qm__error("%s: %s", a->resource, problem->cause);
    problem = qm__config_problem(config, 0);
    if (problem == NULL)
        return a->params.vault != NULL ? a->action->run(a) : OCF_SUCCESS;
    qm__agent_reason(a, problem->cause);
    return OCF_ERR_CONFIGURED;
}

static void
log_problems(const qm_agent *a, const qm_config *config)
{
    const qm_param_problem *problem;

    for (unsigned i = 0; (problem = qm__config_problem(config, i)) != NULL; i++)
        if (problem->unknown)
            qm__warning("%s: %s is ignored", a->resource, problem->cause);
        else
            qm__warning("%s: %s; %s", a->resource, problem->cause,
                        problem->effect);
}

/* With what this node recorded when it started the VM of @vault. */
static ocf_code
run_as_started(qm_agent *a, const char *vault)
{
    g_auto(qm_local) note = {0};

    a->params.vault = vault;
    if (a->params.image_secret == NULL && qm__local_read(vault, &note, NULL))
        a->params.image_secret = note.image_secret;
    return a->action->run(a);
}

/* The address has a typo, is of a later release, or the resource was deleted.
 * What the resource started here can still be monitored and stopped.  Otherwise
 * only this node is unusable: Pacemaker takes 5 from a probe for "stopped". */
static ocf_code
run_without_vault(qm_agent *a, const GError *why)
{
    bool stop = a->action->run == qm__do_stop;
    g_autoptr(GError) error = NULL;
    g_autofree char *vault = NULL;

    if (!qm__local_find(a->resource, &vault, &error))
        return qm__agent_failed(a, error);
    if (vault != NULL && (stop || a->action->run == qm__do_monitor ||
                          a->action->run == qm__do_reload))
        return run_as_started(a, vault);
    if (stop) {
        qm__notice("%s: it started no VM on this node: nothing to stop",
                   a->resource);
        return OCF_SUCCESS;
    }
    qm__agent_reason(a, why->message);
    return a->action->may_ban ? OCF_ERR_INSTALLED : OCF_ERR_GENERIC;
}

static ocf_code
run_with_params(qm_agent *a, char *const *environment)
{
    g_auto(GStrv) current = qm__stop_params_apply(a, environment);
    g_autoptr(qm_config) config =
        qm__config_new(current != NULL ? current : environment, QM_RESKEY);
    g_autoptr(GError) why = NULL;
    ocf_code code;

    a->params = *qm__config_params(config);
    if (a->action->run == qm__do_validate)
        return validate(a, config);
    if (a->action->run != qm__do_monitor || a->probe) /* not every 10 s */
        log_problems(a, config);
    if (a->action->run == qm__do_start ||
        (a->action->run == qm__do_monitor && a->probe))
        qm__rush_note(QM_RUSH_TIME);
    qm__stop_params_keep(a, environment);
    if (qm__define_first(a, environment, &config, &code))
        code = qm__config_check_vault(config, &why) ? a->action->run(a)
                                                    : run_without_vault(a, why);
    qm__stop_params_release(a, environment, code);
    return code;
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
    a.watched = get(environment, QM_WATCHED) != NULL;
    a.unscheduled = get(environment, QM_AGENT_UNSCHEDULED) != NULL;
    a.depth = (unsigned) get_number(environment, "OCF_CHECK_LEVEL");
    qm__log_set_context(a.resource, NULL);
    return a.action->needs_params ? run_with_params(&a, environment)
                                  : a.action->run(&a);
}
