/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each setting of a VirtualDomain resource is translated, harmless, or named.
 */
#include "config.h"
#include <string.h>
#include "unit.h"
#include "models.h"
#include "ops/resource/vd-params.h"

#define PAIR(name, value) "<nvpair name='" name "' value='" value "'/>"
#define SET(pairs)        "<instance_attributes>" pairs "</instance_attributes>"
#define ONE(name, value)  SET(PAIR(name, value))

/* "NAME=VALUE" of what it gets, then "!NAME=VALUE" of what lapses. */
static char *
translated(const char *of_group, const char *own)
{
    static const char *const ours[] = {"stop_action", "downtime_limit",
                                       "migration_speed", "monitor_scripts"};
    g_autofree char *xml = g_strconcat(
        "<cib><configuration><resources><group id='g'>", of_group,
        "<primitive id='vm'>", own,
        "</primitive></group></resources></configuration></cib>", NULL);
    g_autoptr(GPtrArray) lapses = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(qm_config) config =
        qm__vd_translate(cib_of(xml), "vm", NULL, lapses);
    GString *text = g_string_new(NULL);

    for (size_t i = 0; i < G_N_ELEMENTS(ours); i++)
        if (qm__config_given(config, ours[i]) != NULL)
            g_string_append_printf(text, "%s=%s", ours[i],
                                   qm__config_given(config, ours[i]));
    for (guint i = 0; i < lapses->len; i++) {
        const char *lapse = lapses->pdata[i];

        g_string_append_printf(text, "!%.*s",
                               (int) (strstr(lapse, ": ") - lapse), lapse);
    }
    return g_string_free(text, FALSE);
}

static void
own_settings(void **state)
{
    static const char *const cases[][2] = {
        {SET(PAIR("config", "/a") PAIR("hypervisor", "qemu:///system")), ""},
        {ONE("hypervisor", "xen:///"), "!hypervisor=xen:///"},
        {ONE("force_stop", "1"), "stop_action=poweroff"},
        {ONE("force_stop", "false"), ""},
        {ONE("migration_speed", "100"), "migration_speed=100"},
        {ONE("migration_speed", "0"), ""},
        {ONE("migration_speed", "fast"), "!migration_speed=fast"},
        {ONE("migration_downtime", "1"), "downtime_limit=1"},
        {ONE("migration_downtime", "90000"), "!migration_downtime=90000"},
        {ONE("monitor_scripts", "/a /b"), "monitor_scripts=/a /b"},
        {ONE("monitor_scripts", "/a b"), "!monitor_scripts=/a b"},
        {ONE("monitor_scripts", ""), ""},
        {ONE("migrate_options", "--p2p --migrateuri tcp:%n --tls"), ""},
        {ONE("migrate_options", "--postcopy --live --tls-destination x"),
         "!migrate_options=--postcopy --tls-destination x"},
        {ONE("stateless", "true"), "!stateless=true"},
        {ONE("stateless", "false"), ""},
        {ONE("of_a_later_agent", "false"), "!of_a_later_agent=false"},
        {SET("<rule/>" PAIR("force_stop", "1")), "!force_stop=1"},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *got = translated("", cases[i][0]);

        assert_string_equal(got, cases[i][1]);
    }
}

static void
inherited_settings(void **state)
{
    g_autofree char *got =
        translated(SET(PAIR("force_stop", "1") PAIR("stateless", "1")),
                   ONE("stateless", "0"));

    assert_string_equal(got, "stop_action=poweroff");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(own_settings),
                                       cmocka_unit_test(inherited_settings)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
