/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * How a newly protected VM migrates and stops, and what that asks of its vault.
 * Options come first, then its VirtualDomain resource, then the cluster's
 * defaults.
 */
#include "config.h"
#include <string.h>
#include "virt/virt-remote.h"
#include "ops/resource/migration-params.h"
#include "ops/check/preflight.h"
#include "base/timeouts.h"
#include "config/param-value.h"
#include "ops/handover/firmware-transfer.h"
#include "ops/resource/vd-params.h"
#include "previous-params.h"
#include "protect.h"
#include "virt/health.h"
#include "virt/monitor-scripts.h"
#include "virt/vm-define.h"
#include "ops/lookup/transfer-rate.h"

/* Cluster properties. */
#define DEFAULT_URI    "quickmig-migration-uri"
#define DEFAULT_SECRET "quickmig-image-secret"

#define SCRIPTS_S 20 /* as much as the monitor's timeout allows */

static void
add(GStrvBuilder *pairs, const char *name, const char *value)
{
    if (value == NULL)
        return;
    g_strv_builder_add(pairs, name);
    g_strv_builder_add(pairs, value);
}

static bool
as_requested(const qm_protect_result *p, qm_migration_params *ret,
             GError **error)
{
    if (!qm__migration_uri_check(p->request->migration_uri, error))
        return qm__fail_prefixed(error, "--migration-uri: ");
    ret->uri = g_strdup(p->request->migration_uri);
    return true;
}

static void
as_before(const qm_protect_result *p, const qm_cib *cib,
          qm_migration_params *ret, GPtrArray *lapses)
{
    g_autoptr(GError) why = NULL;

    if (qm__migration_params_of_vd(cib, p->before->id, ret, &why))
        return;
    qm__migration_params_clear(ret);
    g_ptr_array_add(
        lapses, g_strdup_printf("its transport (%s): it migrates like a new "
                                "VM, unless you set migration_uri",
                                why->message));
}

static void
plan_timeout(qm_protect_result *p, const qm_params *params)
{
    p->plan->migrate =
        qm__limited_time(p->dom->memory, qm__lowest_speed(params));
}

/* --- VirtualDomain's other settings -------------------------------------- */

/* The scripts get another environment than before.  So they may restart the
 * guest only if they have passed in it. */
static void
plan_scripts(const qm_protect_result *p, const char *scripts,
             GStrvBuilder *pairs, GPtrArray *lapses)
{
    bool runs = p->defined & QM_DEFINED_ACTIVE;
    const char *mode = p->request->health_check;
    g_autoptr(GError) why = NULL;
    bool passed =
        runs && qm__scripts_run(scripts, p->before->id, p->dom->name,
                                qm__deadline_in(SCRIPTS_S * QM_S), &why);

    add(pairs, "monitor_scripts", scripts);
    add(pairs, "health_timeout", G_STRINGIFY(SCRIPTS_S));
    if (mode == NULL && passed)
        add(pairs, "health_check", "restart");
    if (why != NULL || (!runs && mode == NULL))
        g_ptr_array_add(
            lapses,
            g_strdup_printf("%s; once they pass, set health_check=restart",
                            runs ? why->message
                                 : "monitor_scripts: they cannot be tried "
                                   "while the VM is off"));
    g_ptr_array_add(lapses,
                    g_strdup("monitor_scripts: a start does not wait for them; "
                             "see boot_time"));
}

/* Returns its stop_action; NULL: the default. */
static const char *
translate(qm_protect_result *p, const qm_cib *cib, GStrvBuilder *pairs,
          GPtrArray *lapses)
{
    const qm_cib_rsc *resource = qm__cib_primitive(cib, p->before->id);
    g_autoptr(qm_config) config =
        qm__vd_translate(cib, p->before->id, p->ctx->connect, lapses);
    const qm_params *params = qm__config_params(config);

    add(pairs, "downtime_limit", qm__config_given(config, "downtime_limit"));
    add(pairs, "migration_speed", qm__config_given(config, "migration_speed"));
    plan_timeout(p, params);
    if (params->monitor_scripts != NULL)
        plan_scripts(p, params->monitor_scripts, pairs, lapses);
    if (p->request->stop_action != NULL)
        return p->request->stop_action;
    if (p->plan->bound || p->plan->teamed) {
        if (params->stop_action == QM_STOP_POWEROFF)
            g_ptr_array_add(lapses,
                            g_strdup("force_stop: set stop_action=poweroff"));
    } else if (params->stop_action == QM_STOP_POWEROFF) {
        return "poweroff";
    } else if (qm__vd_param(resource, "snapshot") != NULL) {
        return "save";
    }
    return NULL;
}

/* --- the cluster's defaults ---------------------------------------------- */

static bool
read_default(const qm_cib *cib, const char *property, const char *name,
             char **ret, GError **error)
{
    const char *value = qm__cib_property(cib, property);

    return value == NULL || *value == '\0' ||
           qm__parameter_parse(qm__parameter_find(name), value, ret, error) ||
           qm__fail_prefixed(error, "cluster property %s: ", property);
}

/* A VM that is protected again gets the parameters that it had, if they are
 * known: its vault may not be encrypted. */
static bool
apply_defaults(qm_protect_result *p, const qm_cib *cib, char **uri,
               GStrvBuilder *pairs, GError **error)
{
    bool again = p->reprotect || p->request->recover;
    g_autofree char *usual = NULL, *secret = NULL;
    g_autoptr(qm_vm_ref) vm =
        qm__vm_ref_new(p->plan->id, p->plan->vault, p->ctx->connect);

    if (!read_default(cib, DEFAULT_URI, "migration_uri", &usual, error) ||
        !read_default(cib, DEFAULT_SECRET, "image_secret", &secret, error) ||
        !qm__protect_find_secret(p, error))
        return false;
    if (again && p->request->resource == NULL &&
        (usual != NULL || secret != NULL))
        qm__previous_params_find(p->plan, NULL);
    if (p->plan->more == NULL && *uri == NULL)
        *uri = g_steal_pointer(&usual);
    if (p->plan->more == NULL && p->secret == NULL)
        p->secret = g_steal_pointer(&secret);
    add(pairs, "image_secret", p->secret);
    return again ||
           qm__image_key_fetch(p->ctx, vm, p->secret, &p->key, error) ||
           qm__fail_prefixed(error, "%s: ",
                             p->request->image_secret != NULL || p->formatted
                                 ? "its image_secret"
                                 : "cluster property " DEFAULT_SECRET);
}

/* --- all of it ----------------------------------------------------------- */

/* A running guest that needs gates reaches the cluster by a save. */
static unsigned
size_flags(const qm_protect_result *p, const char *uri, const char *stop_action)
{
    g_autoptr(qm_config) config =
        qm__config_with(NULL, "stop_action", stop_action);
    qm_params params = *qm__config_params(config);
    bool saved = (p->defined & QM_DEFINED_ACTIVE) && !p->request->restart &&
                 (p->request->stopped || p->dom->disks->len > 0);

    params.migration_uri = uri;
    return qm__preflight_flags(&params, saved);
}

bool
qm__protect_plan_migration(qm_protect_result *p, const qm_cib *cib,
                           GError **error)
{
    g_autoptr(GStrvBuilder) pairs = g_strv_builder_new();
    g_autoptr(GPtrArray) lapses = g_ptr_array_new_with_free_func(g_free);
    g_auto(qm_migration_params) params = {0};
    const char *stop_action = p->request->stop_action;
    const char *health = p->request->health_check;

    if (health != NULL && strcmp(health, "off") != 0 && !p->dom->has_agent)
        return qm__refuse(error,
                          "--health-check=%s needs a guest agent channel in "
                          "the domain XML: add " QM_AGENT_CHANNEL,
                          health);
    if (p->request->migration_uri != NULL) {
        if (!as_requested(p, &params, error))
            return false;
    } else if (p->before != NULL) {
        as_before(p, cib, &params, lapses);
    }
    if (!apply_defaults(p, cib, &params.uri, pairs, error))
        return false;
    if (p->before != NULL)
        stop_action = translate(p, cib, pairs, lapses);
    else
        plan_timeout(p, qm__config_params(NULL));
    add(pairs, "stop_action", stop_action);
    add(pairs, "health_check", health);
    if (params.uri != NULL) {
        add(pairs, "migration_uri", params.uri);
        add(pairs, "migration_address", params.address);
        add(pairs, "migration_tls", params.tls ? "true" : NULL);
        p->size_flags = size_flags(p, params.uri, stop_action);
    }
    QM_EACH_IN (const char, text, lapses)
        qm__op_warn(p->ctx, "%s: not converted: %s", p->plan->id, text);
    p->lapses = lapses->len > 0;
    p->plan->chosen = g_strv_builder_end(pairs);
    return true;
}
