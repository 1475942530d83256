/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: a setting is translated, has no effect to lose, or is named.  That
 * includes those of a later or modified agent, which the table does not know.
 * doc/guides/from-virtualdomain.md has the same table.
 */
#include "config.h"
#include <string.h>
#include "base/parse.h"
#include "config/param-value.h"
#include "vd-params.h"
#include "virtual-domain.h"

/* A row with neither @ours nor @lapse is covered elsewhere. */
typedef struct {
    const char *pattern, *ours, *lapse;
} row;

static const row rows[] = {
    {.pattern = "config"},
    {.pattern = "remoteuri"},
    {.pattern = "migrateuri"},
    {.pattern = "migration_transport"},
    {.pattern = "migration_user"},
    {.pattern = "migration_network_suffix"},
    {.pattern = "autoset_utilization_cpu"},
    {.pattern = "trace_*"},
    {"migration_downtime", .ours = "downtime_limit"},
    {"migration_speed", .ours = "migration_speed"},
    {"monitor_scripts", .ours = "monitor_scripts"},
    {"hypervisor", .lapse = "give that URI with --connect"},
    {"migrateport", .lapse = "libvirt chooses a port from 49152 to 49215"},
    {"autoset_utilization_*",
     .lapse = "only the utilization attributes cpu and memory are updated"},
    {"unset_utilization_*", .lapse = "no utilization attribute is removed"},
    {"s*_config_on_stop",
     .lapse = "the domain XML is kept in the vault, and not in that file"},
    {"snapshot", .lapse = "a stop saves the memory to the vault; a state file "
                          "in that directory is not restored, so delete it"},
    {"backingfile", .lapse = "a missing overlay is not created"},
    {"stateless", .lapse = "the disk keeps its changes across boots"},
    {"copyindirs", .lapse = "nothing is copied into the guest"},
    {"shutdown_mode", .lapse = "quickmig chooses how to shut the guest down"},
    {"start_resources",
     .lapse = "set the storage pools and networks to autostart"},
    {"*", .lapse = "quickmig does not know this parameter"},
};

typedef struct {
    const qm_cib *cib;
    const char *id;
    qm_config *config;
    GPtrArray *lapses;
} translation;

static void
lapse(translation *t, const char *name, const char *value, const char *why)
{
    g_ptr_array_add(t->lapses, g_strdup_printf("%s=%s: %s", name, value, why));
}

static void
set(translation *t, const qm_attr *from, const char *name, const char *value)
{
    g_autoptr(qm_config) before = NULL;
    g_autoptr(GError) why = NULL;
    g_autofree char *plain = NULL;

    if (!qm__parameter_parse(qm__parameter_find(name), value, &plain, &why)) {
        lapse(t, from->name, from->value, why->message);
        return;
    }
    before = t->config;
    t->config = qm__config_with(before, name, plain);
}

/* quickmig does what these options ask for, or has no need of them. */
static void
check_options(translation *t, const qm_attr *a)
{
    g_autoptr(GRegex) covered = g_regex_new(
        "\\s*(--migrateuri[= ]\\S+|--(live|tls|p2p|tunnelled|unsafe|verbose|"
        "persistent|undefinesource|abort-on-error|auto-converge)(?!\\S))",
        0, 0, NULL);
    g_autofree char *rest =
        g_regex_replace_literal(covered, a->value, -1, 0, "", 0, NULL);

    if (*g_strstrip(rest) != '\0')
        lapse(t, a->name, rest, "these options are not passed to libvirt");
}

static void
translate(translation *t, const qm_attr *a)
{
    /* As the agent's ocf_is_true has it. */
    static const char *const yes[] = {"yes",  "true", "1",  "YES", "TRUE",
                                      "True", "ja",   "on", "ON",  NULL};
    const row *r = rows;
    bool on = true;

    while (!g_pattern_match_simple(r->pattern, a->name))
        r++;
    if (strcmp(a->name, "force_stop") == 0) {
        if (g_strv_contains(yes, a->value))
            set(t, a, "stop_action", "poweroff");
    } else if (strcmp(a->name, "migrate_options") == 0) {
        check_options(t, a);
    } else if (qm__parse_bool(a->value, &on) && !on &&
               strcmp(r->pattern, "*") != 0) {
        return;
    } else if (r->ours != NULL) {
        set(t, a, r->ours, a->value);
    } else if (r->lapse != NULL) {
        lapse(t, a->name, a->value, r->lapse);
    }
}

qm_config *
qm__vd_translate(const qm_cib *cib, const char *id, const char *hypervisor,
                 GPtrArray *lapses)
{
    const qm_cib_rsc *resource = qm__cib_primitive(cib, id);
    translation t = {.cib = cib, .id = id, .lapses = lapses};

    if (hypervisor == NULL)
        hypervisor = qm__config_params(NULL)->hypervisor;
    for (const qm_cib_rsc *r = resource; r != NULL; r = r->parent)
        QM_EACH (a, r->params)
            if (a->priority == QM_CONDITIONAL)
                lapse(&t, a->name, a->value, "it depends on a rule");
            else if (a->value == qm__vd_param(resource, a->name) &&
                     !(qm__same(a->name, "hypervisor") &&
                       qm__same(a->value, hypervisor)))
                translate(&t, a);
    return t.config;
}
