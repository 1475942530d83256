/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The doctor's checks of what nodes need from each other: that they can be
 * fenced, that SBD works where the cluster counts on it, that clocks and
 * programs agree.
 */
#include "config.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>
#include "doctor/doctor.h"
#include "hints/clocks.h"

static const char monitor[] =
    "<m><nodes><node name='n1' id='1' online='true'/>"
    "<node name='n2' id='2' online='true'/></nodes></m>";

/* @devices: types of fence devices, with blanks between; @property: of the
 * cluster, as attributes; @facts: of n2. */
static char *
cib_of(const char *devices, const char *property, const char *facts)
{
    g_auto(GStrv) types = g_strsplit(devices, " ", -1);
    GString *text = g_string_new(NULL);

    g_string_append_printf(
        text,
        "<cib><configuration><crm_config><cluster_property_set id='b'>"
        "<nvpair id='p' %s/></cluster_property_set></crm_config><resources>",
        property);
    for (char **type = types; *type != NULL; type++)
        if (**type != '\0')
            g_string_append_printf(
                text, "<primitive id='%s' class='stonith' type='%s'/>", *type,
                *type);
    g_string_append_printf(
        text,
        "</resources></configuration><status><node_state uname='n2'>"
        "<transient_attributes><instance_attributes id='a'><nvpair id='f' "
        "name='quickmig-facts' value='%s'/></instance_attributes>"
        "</transient_attributes></node_state></status></cib>",
        facts);
    return g_string_free(text, FALSE);
}

/* "severity of subject" of what one check finds. */
static char *
found(cli_patient *p, const char *cib, void (*run)(cli_examination *x))
{
    const cli_check check = {.name = "x", .run = run};
    cli_examination x = {.patient = p, .check = &check};
    GString *text = g_string_new(NULL);

    assert_true(qm__cib_parse(cib, &p->cib, NULL));
    assert_true(qm__status_parse(monitor, &p->monitor, NULL));
    x.findings = g_ptr_array_new();
    run(&x);
    for (guint i = 0; i < x.findings->len; i++) {
        cli_finding *f = x.findings->pdata[i];

        assert_true(f->severity == CLI_INFO || f->mend != NULL);
        g_string_append_printf(text, "%s of %s ",
                               cli_severity_name(f->severity), f->subject);
        g_free(f->subject);
        g_free(f->text);
        g_free(f->mend);
        g_free(f);
    }
    g_ptr_array_unref(x.findings);
    qm__cib_unref(p->cib);
    qm__status_free(p->monitor);
    return g_string_free(text, FALSE);
}

static void
check_allow_migrate(cli_examination *x)
{
    cli_check_allow_migrate(x, x->patient->cib->primitives);
}

static void
boards(void **state)
{
    static const struct {
        const char *devices, *property, *found;
    } cases[] = {
        {"fence_ipmilan fence_ilo5", "name='x'", "info of cluster "},
        {"fence_ipmilan fence_sbd", "name='x'", ""},
        {"fence_ipmilan fence_apc", "name='x'", ""},
        {"fence_apc", "name='x'", ""},
        {"", "name='x'", ""},
        {"fence_ipmilan", "name='stonith-watchdog-timeout' value='10s'", ""},
        {"fence_ipmilan", "name='stonith-watchdog-timeout' value='0'",
         "info of cluster "},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *cib =
            cib_of(cases[i].devices, cases[i].property, "{}");
        cli_patient p = {0};
        g_autofree char *text = found(&p, cib, cli_check_boards);

        assert_string_equal(text, cases[i].found);
    }
}

/* Pacemaker's own threshold is 80 %, of which it bears twice as much. */
static void
one_after_the_other(void **state)
{
    static const struct {
        const char *load, *threshold, *found;
    } cases[] = {
        {"160", "", ""},       {"170", "", "info of n2 "},
        {"170", "200%", ""},   {"410", "200%", "info of n2 "},
        {"3000", "1000%", ""},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *property = g_strdup_printf(
            "name='load-threshold' value='%s'", cases[i].threshold);
        g_autofree char *facts =
            g_strdup_printf("{\"v\":1,\"cpus\":8,\"load\":%s}", cases[i].load);
        g_autofree char *cib = cib_of("", property, facts);
        cli_patient p = {0};
        g_autofree char *text = found(&p, cib, cli_check_load);

        assert_string_equal(text, cases[i].found);
    }
}

#define HEADER(watchdog, msgwait)                                              \
    "==Dumping header on disk /dev/vdb\nTimeout (watchdog) : " watchdog        \
    "\nTimeout (allocate) : 2\nTimeout (loop)     : 1\n"                       \
    "Timeout (msgwait)  : " msgwait "\n"

static void
sbd(void **state)
{
    static const char used[] = "fence_ipmilan fence_sbd";
    static const char disk[] = "fence_ipmilan";
    static const struct {
        const char *devices, *property;
        bool runs, soft;
        const char *watchdog, *header, *found;
    } cases[] = {
        {used, "name='x'", true, false, "/dev/watchdog", HEADER("5", "10"), ""},
        {used, "name='x'", true, true, "/dev/watchdog", HEADER("5", "10"),
         "info of n1 "},
        {used, "name='x'", false, false, "/dev/watchdog", NULL, "error of n1 "},
        {used, "name='x'", true, false, "/dev/null", HEADER("5", "10"),
         "error of n1 "},
        {used, "name='x'", true, false, "/dev/watchdog", NULL,
         "error of /dev/vdb "},
        {used, "name='x'", true, false, "/dev/watchdog", HEADER("5", "9"),
         "error of /dev/vdb "},
        /* longer than Pacemaker waits */
        {used, "name='x'", true, false, "/dev/watchdog", HEADER("30", "60"),
         "error of /dev/vdb "},
        {used, "name='stonith-timeout' value='80s'", true, false,
         "/dev/watchdog", HEADER("30", "60"), ""},
        {used, "name='fencing-timeout' value='80s'", true, false,
         "/dev/watchdog", HEADER("30", "60"), ""},
        /* nobody counts on it */
        {disk, "name='x'", false, false, "/dev/null", NULL, ""},
        {disk, "name='stonith-watchdog-timeout' value='10s'", false, false,
         "/dev/watchdog", NULL, "error of n1 "},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *cib =
            cib_of(cases[i].devices, cases[i].property, "{}");
        cli_sbd_disk one = {(char *) "/dev/vdb", (char *) cases[i].header};
        cli_patient p = {.self = (char *) "n1",
                         .sbd = {.runs = cases[i].runs,
                                 .soft = cases[i].soft,
                                 .watchdog = (char *) cases[i].watchdog,
                                 .disks = g_ptr_array_new()}};
        g_autofree char *text = NULL;

        g_ptr_array_add(p.sbd.disks, &one);
        text = found(&p, cib, cli_check_sbd);
        assert_string_equal(text, cases[i].found);
        g_ptr_array_unref(p.sbd.disks);
    }
}

static void
watchdog_only(void **state)
{
    static const struct {
        const char *devices, *wait;
        qm_corosync corosync;
        const char *disks, *found;
    } cases[] = {
        {"", "20s", {0}, NULL, ""},
        {"fence_ipmilan fence_watchdog", "20s", {.sync_ms = 5000}, NULL, ""},
        {"", "10s", {0}, NULL, "warning of cluster "},
        {"", "20s", {.sync_ms = 30000}, NULL, "error of cluster "},
        {"", "20s", {.two_node = true}, NULL, "error of cluster "},
        {"", "20s", {0}, "/dev/vdb", "error of cluster "},
        {"fence_sbd", "20s", {0}, "/dev/vdb", "error of cluster "},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *property = g_strdup_printf(
            "name='stonith-watchdog-timeout' value='%s'", cases[i].wait);
        g_autofree char *cib = cib_of(cases[i].devices, property, "{}");
        g_autoptr(GPtrArray) disks = g_ptr_array_new();
        g_autoptr(qm_cib) model = NULL;
        cli_patient p = {.corosync = cases[i].corosync,
                         .sbd = {.runs = true,
                                 .watchdog = (char *) "/dev/watchdog",
                                 .disks = disks}};
        g_autofree char *text = NULL;

        assert_true(qm__cib_parse(cib, &model, NULL));
        p.sbd.fencing =
            qm__watchdog_evaluate(model, "n1",
                                  &(qm_sbd){.runs = true,
                                            .armed = true,
                                            .timeout_s = 10,
                                            .has_disk = cases[i].disks != NULL},
                                  &p.corosync);
        text = found(&p, cib, cli_check_sbd);
        assert_string_equal(text, cases[i].found);
    }
}

/* A single link must not change doctor's exit code. */
static void
links(void **state)
{
    static const struct {
        qm_corosync corosync;
        const char *found;
    } cases[] = {
        {{.links = 0}, ""},
        {{.links = 1}, "info of cluster "},
        {{.links = 2}, ""},
        {{.links = 2, .failed = "link 1 to n2"}, "warning of n1 "},
    };
    g_autofree char *cib = cib_of("", "name='x'", "{}");

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        cli_patient p = {.self = (char *) "n1", .corosync = cases[i].corosync};
        g_autofree char *text = found(&p, cib, cli_check_links);

        assert_string_equal(text, cases[i].found);
    }
}

/* n2's clock is @off µs ahead; its answer comes after @took µs. */
static char *
of_clock(int64_t off, int64_t took)
{
    const int64_t asked = INT64_C(1795431608855536);
    const qm_message m = {.kind = QM_MESSAGE_TIME,
                          .from = 2,
                          .time.now_us = (uint64_t) (asked + took / 2 + off)};
    qm_clock clock = qm__clocks_judge(&m, asked, asked + took);
    g_autofree char *cib = cib_of("", "name='x'", "{}");
    cli_patient p = {.self = (char *) "n1",
                     .clocks = g_array_new(FALSE, FALSE, sizeof clock)};
    char *text;

    g_array_append_val(p.clocks, clock);
    text = found(&p, cib, cli_check_clocks);
    g_array_unref(p.clocks);
    return text;
}

static void
clocks(void **state)
{
    static const struct {
        int64_t off_ms, took_ms;
        const char *found;
    } cases[] = {
        {0, 2, ""},
        {900, 2, ""},
        {-1100, 2, "warning of n2 "},
        {4900, 2, "warning of n2 "},
        {-5100, 2, "error of n2 "},
        {3600000, 2, "error of n2 "},
        {1100, 1000, ""}, /* who knows when it looked */
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *text =
            of_clock(cases[i].off_ms * 1000, cases[i].took_ms * 1000);

        assert_string_equal(text, cases[i].found);
    }
}

static void
versions(void **state)
{
    static const struct {
        const char *facts, *found;
    } cases[] = {
        {"{\"quickmig\":\"" PACKAGE_VERSION "\"}", ""},
        {"{\"quickmig\":\"99\"}", "warning of n2 "},
        {"", ""}, /* quickmigd does not run there */
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *cib = cib_of("", "name='x'", cases[i].facts);
        cli_patient p = {.self = (char *) "n1"};
        g_autofree char *text = found(&p, cib, cli_check_versions);

        assert_string_equal(text, cases[i].found);
    }
}

static void
hardware_that_cannot_migrate(void **state)
{
    static const char *const cases[][2] = {{"true", "warning of web "},
                                           {"false", ""}};
    char id[] = "web", why[] = "a device of the host";
    qm_vm_ref target = {.resource = id};
    qm_domxml dom = {.bound = why};
    qm_vm_report look = {.target = &target, .dom = &dom};

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autoptr(GPtrArray) looks = g_ptr_array_new();
        cli_patient p = {.looks = looks};
        g_autofree char *cib = g_strdup_printf(
            "<cib><resources><primitive id='web' class='ocf' "
            "provider='quickmig' type='VirtualMachine'><meta_attributes>"
            "<nvpair name='allow-migrate' value='%s'/></meta_attributes>"
            "</primitive></resources></cib>",
            cases[i][0]);
        g_autofree char *text = NULL;

        g_ptr_array_add(looks, &look);
        text = found(&p, cib, check_allow_migrate);
        assert_string_equal(text, cases[i][1]);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(boards),
        cmocka_unit_test(one_after_the_other),
        cmocka_unit_test(sbd),
        cmocka_unit_test(watchdog_only),
        cmocka_unit_test(links),
        cmocka_unit_test(clocks),
        cmocka_unit_test(versions),
        cmocka_unit_test(hardware_that_cannot_migrate),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
