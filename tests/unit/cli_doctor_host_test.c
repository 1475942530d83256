/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The doctor's checks of a host as distributions set it up: each fault is
 * found, and a host that has none, or no systemd, is left alone.
 */
#include "config.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>
#include <glib/gstdio.h>
#include "doctor/doctor.h"

#define FILE_OF(id, enabled, active)                                           \
    "Id=" id "\nLoadState=loaded\nUnitFileState=" enabled                      \
    "\nActiveState=" active "\n\n"
#define UNIT(id, active, after)                                                \
    "Id=" id "\nAfter=" after "\nLoadState=loaded\nActiveState=" active "\n"
#define GUESTS "virt-guest-shutdown.target"
#define NEEDED "resource-agents-deps.target"

static char *
findings(const cli_setup *setup)
{
    cli_patient p = {.setup = *setup,
                     .self = (char *) "n1",
                     .initiator = (char *) "iqn.x:n1",
                     .host = &(qm_inventory){0},
                     .cluster_error = &(GError){.message = (char *) "none"}};
    unsigned skipped;
    g_autoptr(GPtrArray) list = cli_examine(&p, &skipped);
    GString *text = g_string_new(NULL);

    for (guint i = 0; i < list->len; i++) {
        const cli_finding *f = list->pdata[i];

        if (strcmp(f->check->name, "cluster") == 0)
            continue; /* there is none here */
        assert_non_null(f->mend);
        g_string_append_printf(text, "%s@%s ", f->check->name, f->subject);
    }
    return g_string_free(text, FALSE);
}

static void
order_at_shutdown(void **state)
{
    static const struct {
        const char *units, *found;
    } cases[] = {
        {NULL, ""}, /* no systemd */
        {UNIT("pacemaker.service", "active", "network.target " NEEDED) "\n" UNIT(
             NEEDED, "active",
             GUESTS " libvirtd.service") "\n" UNIT(GUESTS, "active", ""),
         ""},
        /* somebody's own drop-in */
        {UNIT("pacemaker.service", "active", GUESTS) "\n" UNIT(
             NEEDED, "inactive", "") "\n" UNIT(GUESTS, "active", ""),
         ""},
        {UNIT("pacemaker.service", "active",
              "network.target " NEEDED) "\n" UNIT(NEEDED, "active",
                                                  "") "\n" UNIT(GUESTS,
                                                                "active", ""),
         "shutdown-order@n1 "},
        /* a target that was not started orders nothing */
        {UNIT("pacemaker.service", "active", NEEDED) "\n" UNIT(
             NEEDED, "active", GUESTS) "\n" UNIT(GUESTS, "inactive", ""),
         "shutdown-order@n1 "},
        {UNIT("pacemaker.service", "active", "x-" NEEDED) "\n" UNIT(
             NEEDED, "active", GUESTS) "\n" UNIT(GUESTS, "active", ""),
         "shutdown-order@n1 "},
        /* not systemd's to order */
        {UNIT("pacemaker.service", "inactive", ""), ""},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        cli_setup setup = {.units = (char *) cases[i].units};
        g_autofree char *found = findings(&setup);

        assert_string_equal(found, cases[i].found);
    }
}

/* It ends before the VMs are saved. */
static void
a_daemon_that_leaves_early(void **state)
{
    static const char order[] =
        UNIT("pacemaker.service", "active", NEEDED) "\n" UNIT(
            NEEDED, "active",
            GUESTS " virtqemud.service") "\n" UNIT(GUESTS, "active", "") "\n";
    static const struct {
        const char *daemon, *found;
    } cases[] = {
        {FILE_OF("virtqemud.socket", "enabled", "active"), ""},
        {FILE_OF("libvirtd.service", "enabled", "active"),
         "shutdown-order@n1 "},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *units = g_strconcat(order, cases[i].daemon, NULL);
        cli_setup setup = {.units = units};
        g_autofree char *found = findings(&setup);

        assert_string_equal(found, cases[i].found);
    }
}

static void
daemons_of_libvirt(void **state)
{
    static const struct {
        const char *units, *found;
    } cases[] = {
        {FILE_OF("libvirtd.service", "enabled", "active"), ""},
        {FILE_OF("libvirtd.service", "disabled", "inactive")
             FILE_OF("virtqemud.socket", "enabled", "active"),
         ""},
        {FILE_OF("libvirtd.socket", "enabled", "active")
             FILE_OF("virtqemud.socket", "enabled", "active"),
         "libvirt-daemons@n1 "},
        {FILE_OF("libvirtd.service", "disabled", "active"),
         "libvirt-daemons@n1 "},
        {"Id=libvirtd.service\nLoadState=not-found\nActiveState=inactive\n",
         ""},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        cli_setup setup = {.units = (char *) cases[i].units};
        g_autofree char *found = findings(&setup);

        assert_string_equal(found, cases[i].found);
    }
}

static void
way_to_the_gates(void **state)
{
    static const struct {
        cli_setup setup;
        const char *found;
    } cases[] = {
        {{.closed = (char *) "/run/quickmig"},
         "runtime-directory@/run/quickmig "},
        {{.no_rule = true}, "security-module@n1 "},
        {{.denial = (char *) "apparmor=\"DENIED\""}, "security-module@n1 "},
        {{.denial = (char *) "apparmor=\"DENIED\"", .no_rule = true},
         "security-module@n1 security-module@n1 "},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *found = findings(&cases[i].setup);

        assert_string_equal(found, cases[i].found);
    }
}

static void
locks_that_do_not_hold(void **state)
{
    static const struct {
        const char *mount, *found;
    } cases[] = {
        {"nas:/a /vm nfs4 rw,vers=4.2,local_lock=none 0 0\n", NULL},
        {"nas:/a /vm nfs rw,vers=3,local_lock=none 0 0\n", "until the node is"},
        {"nas:/a /vm nfs rw,vers=3,nolock 0 0\n", "running twice"},
    };
    qm_vm_ref target = {.resource = (char *) "web", .vault = (char *) "/vm/w"};
    qm_vm_report look = {.target = &target};
    g_autoptr(GPtrArray) looks = g_ptr_array_new();

    g_ptr_array_add(looks, &look);
    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *table = NULL;
        int fd = g_file_open_tmp("mounts.XXXXXX", &table, NULL);
        g_autoptr(GPtrArray) weak = NULL;
        g_autoptr(GPtrArray) found =
            g_ptr_array_new_with_free_func(cli_finding_free);
        cli_patient p = {0};
        cli_examination x = {&p, NULL, found};
        const cli_finding *f;

        assert_true(fd >= 0 && g_close(fd, NULL));
        assert_true(g_file_set_contents(table, cases[i].mount, -1, NULL));
        p.weak_mounts = weak = cli_weak_mounts(looks, table);
        assert_int_equal(g_unlink(table), 0);
        cli_check_file_locks(&x);
        assert_int_equal(found->len, cases[i].found != NULL);
        if (found->len == 0)
            continue;
        f = found->pdata[0];
        assert_string_equal(f->subject, "/vm");
        assert_non_null(strstr(f->text, "web"));
        assert_non_null(strstr(f->text, cases[i].found));
    }
}

static void
a_full_file_system(void **state)
{
    g_autofree char *found = findings(&(cli_setup){.full = "/var/lib"});

    assert_string_equal(found, "local-space@n1 ");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(order_at_shutdown),
        cmocka_unit_test(a_daemon_that_leaves_early),
        cmocka_unit_test(daemons_of_libvirt),
        cmocka_unit_test(a_full_file_system),
        cmocka_unit_test(way_to_the_gates),
        cmocka_unit_test(locks_that_do_not_hold),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
