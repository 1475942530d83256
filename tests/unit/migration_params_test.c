/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A VirtualDomain resource's way to migrate, as quickmig's parameters.
 */
#include "config.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>
#include "ops/resource/migration-params.h"
#include "models.h"

/* @given: NAME=VALUE;…  Returns "URI ADDRESS TLS", or "refused". */
static char *
translated(const char *node, const char *allow, const char *given)
{
    g_auto(GStrv) pairs = g_strsplit(given, ";", -1);
    g_autoptr(GString) xml = g_string_new(NULL);
    g_auto(qm_migration_params) p = {0};

    g_string_printf(xml,
                    "<cib><configuration><nodes><node uname='%s'/></nodes>"
                    "<resources><primitive id='vm'><meta_attributes><nvpair "
                    "name='allow-migrate' value='%s'/></meta_attributes>"
                    "<instance_attributes>",
                    node, allow);
    for (char **pair = pairs; *pair != NULL; pair++) {
        g_auto(GStrv) parts = g_strsplit(*pair, "=", 2);

        g_string_append_printf(xml, "<nvpair name='%s' value='%s'/>", parts[0],
                               parts[1]);
    }
    g_string_append(xml, "</instance_attributes></primitive></resources>"
                         "</configuration></cib>");
    if (!qm__migration_params_of_vd(cib_of(xml->str), "vm", &p, NULL))
        return g_strdup(p.uri == NULL ? "refused" : "refused, with a URI");
    return g_strdup_printf("%s %s %d", p.uri != NULL ? p.uri : "-",
                           p.address != NULL ? p.address : "-", p.tls);
}

static void
every_form(void **state)
{
    static const char *const cases[][4] = {
        {"n1", "false", "migration_transport=ssh", "- - 0"},
        {"n1", "true", "", "qemu://%n/system - 0"},
        {"n1", "true", "migration_transport=", "qemu://%n/system - 0"},
        {"n1.example.org", "yes", "migration_transport=ssh;migration_user=virt",
         "qemu+ssh://virt@%n/system - 0"},
        {"n1", "true", "migration_transport=tcp;migration_network_suffix=-m",
         "qemu+tcp://%n-m/system %n-m 0"},
        {"n1", "true",
         "remoteuri=qemu+ssh://%n:22/system;migrateuri=tcp://%n-m",
         "qemu+ssh://%n:22/system %n-m 0"},
        {"n1", "true", "migrate_options=--tls --migrateuri=tcp:%n-m",
         "qemu://%n/system %n-m 1"},
        {"n1", "true", "migrate_options=--migrateuri tcp://%n-m",
         "qemu://%n/system %n-m 0"},
        {"n1", "true", "migration_transport=ssh;migrate_options=--tunnelled",
         "qemu+ssh://%n/system - 0"},
        {"n1", "true", "migration_transport=tcp;migrate_options=--tunnelled",
         "refused"},
        {"n1", "true", "migrateuri=rdma://%n", "refused"},
        {"n1", "true", "migrateuri=tcp://%n:5000", "refused"},
        {"n1", "true", "remoteuri=qemu+ssh://other/system", "refused"},
        {"n1.example.org", "true", "migration_network_suffix=-m", "refused"},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *got =
            translated(cases[i][0], cases[i][1], cases[i][2]);

        assert_string_equal(got, cases[i][3]);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_form)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
