/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * When a fencing by watchdog proves that the node is down.
 */
#include "config.h"
#include "unit.h"
#include "base/timeouts.h"
#include "models.h"
#include "pacemaker/fence-devices.h"
#include "pacemaker/sbd.h"

#define FENCED (INT64_C(1800000000) * QM_S)
#define NEVER  (-1)
#define CIB(name, wait, devices)                                               \
    "<cib><configuration><crm_config><cluster_property_set id='b'><nvpair "    \
    "id='p' name='" name "-watchdog-timeout' value='" wait "'/>"               \
    "</cluster_property_set></crm_config><resources>" devices                  \
    "</resources></configuration></cib>"
#define WAITS(wait, devices) CIB("stonith", wait, devices)
#define BMC                  "<primitive id='bmc' class='stonith' type='fence_ipmilan'/>"
#define LEVEL                "<primitive id='watchdog' class='stonith' type='fence_watchdog'/>"
#define ONLY_N1                                                                \
    "<primitive id='watchdog' class='stonith' type='fence_watchdog'>"          \
    "<instance_attributes id='a'><nvpair id='h' name='pcmk_host_list' "        \
    "value='n1'/></instance_attributes></primitive>"

static void
counts_once_the_reset_is_certain(void **state)
{
    static const struct {
        const char *cib, *timeout, *disks;
        uint32_t sync_ms;
        int after_s; /* Pacemaker's report */
    } rows[] = {
        {WAITS("0", BMC), "10", NULL, 30000, 0},
        {WAITS("20s", ""), "10", NULL, 0, 0},
        {WAITS("20s", BMC LEVEL), "10", NULL, 5000, 0},
        {WAITS("-1", ""), "10", NULL, 0, 0},
        {WAITS("10", ""), NULL, NULL, 0, 0},
        /* Pacemaker accepts these. */
        {WAITS("10s", ""), "10", NULL, 0, 10},
        {WAITS("10s", BMC), "10", NULL, 0, 10},
        {CIB("fencing", "11s", ""), "10", NULL, 0, 9},
        {WAITS("4s", ""), "2", NULL, 0, 3},
        {WAITS("20s", ""), "10", NULL, 10000, 5},
        /* The node keeps running. */
        {WAITS("60s", ""), "10", NULL, 30000, NEVER},
        {WAITS("60s", BMC LEVEL), "10", NULL, 11000, NEVER},
        {WAITS("60s", ""), "10", "/dev/vdb", 0, NEVER},
        /* Another device does the fencing. */
        {WAITS("10s", BMC), "10", "/dev/vdb", 0, 0},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        const qm_corosync c = {.sync_ms = rows[i].sync_ms};
        const qm_watchdog w = qm__watchdog_evaluate(
            cib_of(rows[i].cib), rows[i].timeout, rows[i].disks, &c);
        int first = NEVER;

        for (int s = 3600; s >= 0; s--)
            if (qm__watchdog_has_fired(&w, FENCED, FENCED + s * QM_S))
                first = s;
        if (first != rows[i].after_s)
            fail_msg("row %zu: after %d s", i, first);
        assert_int_equal(qm__watchdog_is_broken(&w), first == NEVER);
    }
}

static void
covers_the_listed_nodes(void **state)
{
    assert_true(qm__watchdog_covers(cib_of(WAITS("20s", "")), "n2"));
    assert_true(qm__watchdog_covers(cib_of(WAITS("20s", LEVEL)), "n2"));
    assert_true(qm__watchdog_covers(cib_of(WAITS("20s", ONLY_N1)), "n1"));
    assert_false(qm__watchdog_covers(cib_of(WAITS("20s", ONLY_N1)), "n2"));
    assert_false(qm__watchdog_covers(cib_of(WAITS("0", LEVEL)), "n2"));
}

static void
running_sbd_is_no_fencing_yet(void **state)
{
#define RUNS "'/><nvpair id='h' name='have-watchdog' value='true"
    assert_true(qm__watchdog_is_unused(cib_of(WAITS("0" RUNS, ""))));
    assert_false(qm__watchdog_is_unused(cib_of(WAITS("0" RUNS, BMC))));
    assert_false(qm__watchdog_is_unused(cib_of(WAITS("20s" RUNS, ""))));
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(counts_once_the_reset_is_certain),
        cmocka_unit_test(covers_the_listed_nodes),
        cmocka_unit_test(running_sbd_is_no_fencing_yet),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
