/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * When a fencing by watchdog proves that the node is down.
 */
#include "config.h"
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>
#include "unit.h"
#include "base/timeouts.h"
#include "models.h"
#include "pacemaker/fence-devices.h"
#include "pacemaker/sbd.h"

#define NEVER (-1)
#define CIB(name, wait, devices)                                               \
    "<cib><configuration><crm_config><cluster_property_set id='b'><nvpair "    \
    "id='p' name='" name "-watchdog-timeout' value='" wait "'/>"               \
    "</cluster_property_set></crm_config><nodes><node uname='n1'/></nodes>"    \
    "<resources>" devices "</resources></configuration></cib>"
#define WAITS(wait, devices) CIB("stonith", wait, devices)
#define BMC                  "<primitive id='bmc' class='stonith' type='fence_ipmilan'/>"
#define LEVEL                "<primitive id='watchdog' class='stonith' type='fence_watchdog'/>"
#define ONLY_N1                                                                \
    "<primitive id='watchdog' class='stonith' type='fence_watchdog'>"          \
    "<instance_attributes id='a'><nvpair id='h' name='pcmk_host_list' "        \
    "value='n1'/></instance_attributes></primitive>"
#define LEVELS(target, devices)                                                \
    "<fencing-level " target " devices='bmc'/><fencing-level " target          \
    " devices='" devices "'/>"
#define ALSO(name, value)                                                      \
    "'/><nvpair id='" name "' name='" name "' value='" value
#define TEN "SBD_WATCHDOG_TIMEOUT=10\n"

static void
counts_once_the_reset_is_certain(void **state)
{
    static const struct {
        const char *cib, *file;
        uint32_t sync_ms;
        int after_s; /* Pacemaker's report */
    } rows[] = {
        {WAITS("0", BMC), TEN, 30000, 0},
        {WAITS("20s", ""), TEN, 0, 0},
        {WAITS("20s", BMC LEVEL), TEN, 5000, 0},
        {WAITS("-1", ""), TEN, 0, 0},
        {WAITS("10", ""), "", 0, 0},
        {WAITS("10", ""), "SBD_OPTS='-v -W -n n1 -P'", 0, 0},
        /* Pacemaker accepts these. */
        {WAITS("10s", ""), TEN, 0, 10},
        {WAITS("10s", BMC), TEN, 0, 10},
        {CIB("fencing", "11s", ""), TEN, 0, 9},
        {WAITS("4s", ""), "SBD_WATCHDOG_TIMEOUT=2", 0, 3},
        {WAITS("20s", ""), TEN, 10000, 5},
        {WAITS("20s", ""), TEN "SBD_OPTS=\"-1 30\"", 0, 40},
        {WAITS("-1", ""), TEN "SBD_OPTS=-v130", 0, 40},
        {WAITS("10s" ALSO("fencing-watchdog-timeout", "60s"), ""), TEN, 0, 10},
        /* The node keeps running. */
        {WAITS("60s", ""), TEN, 30000, NEVER},
        {WAITS("60s", BMC LEVEL), TEN, 11000, NEVER},
        {WAITS("60s", ""), "SBD_DEVICE=/dev/vdb", 0, NEVER},
        {WAITS("60s", BMC), "SBD_DEVICE=/dev/vdb", 0, NEVER},
        {WAITS("60s", ""), "SBD_OPTS='-d /dev/vdb'", 0, NEVER},
        {WAITS("60s", ""), "SBD_WATCHDOG_DEV=/dev/null", 0, NEVER},
        {WAITS("60s", ""), "SBD_OPTS='-w /dev/null'", 0, NEVER},
        {WAITS("60s", ""), "SBD_OPTS=-WW", 0, NEVER},
        {WAITS("60s", ""), "SBD_OPTS='-Z -Z'", 0, NEVER},
        {WAITS("60s", ""), "SBD_WATCHDOG=no", 0, NEVER},
        {WAITS("60s", ""), "SBD_PACEMAKER=no", 0, NEVER},
        /* Only levels without the watchdog rule out a wait. */
        {WAITS("60s", BMC LEVELS("target='n1'", "sbd")), "SBD_DEVICE=/a", 0, 0},
        {WAITS("60s", BMC LEVELS("target='n2'", "sbd")), "SBD_DEVICE=/a", 0,
         NEVER},
        {WAITS("60s", BMC LEVELS("target='n1'", "watchdog")), "SBD_DEVICE=/a",
         0, NEVER},
        {WAITS("60s", BMC LEVELS("target-pattern='x'", "sbd")), "SBD_DEVICE=/a",
         0, NEVER},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        const qm_corosync c = {.sync_ms = rows[i].sync_ms};
        const qm_sbd sbd = qm__sbd_parse(rows[i].file);
        const qm_watchdog w =
            qm__watchdog_evaluate(cib_of(rows[i].cib), "n1", &sbd, &c);
        int after_s = qm__watchdog_is_broken(&w) ? NEVER
                      : w.wait_s == 0            ? 0
                                      : MAX((int) w.need_s - (int) w.wait_s, 0);

        if (after_s != rows[i].after_s)
            fail_msg("row %zu: after %d s", i, after_s);
    }
}

static void
the_new_name_needs_a_new_pacemaker(void **state)
{
#define WITH(version)                                                          \
    cib_of(CIB("fencing", "20s" ALSO("dc-version", version), ""))
    assert_null(qm__watchdog_property(WITH("2.1.10-abc")));
    assert_non_null(qm__watchdog_ignored_property(WITH("3.0.1-3.0.1")));
    assert_non_null(qm__watchdog_property(WITH("3.0.2-abc")));
    assert_null(qm__watchdog_ignored_property(WITH("3.0.10")));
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

/* This process poses as sbd.  One descriptor suffices to find it, but not to
 * search for its disk's watcher. */
static void
an_unknown_disk_counts_as_one(void **state)
{
    g_autofree char *pid = g_strdup_printf("%d", (int) getpid());
    struct rlimit usual;
    bool runs, has_disk;
    int lowest;

    if (unshare(CLONE_NEWNS) != 0)
        skip();
    assert_int_equal(mount("none", "/", "none", MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("tmpfs", "/run", "tmpfs", 0, NULL), 0);
    assert_true(g_file_set_contents("/run/sbd.pid", pid, -1, NULL));
    assert_int_equal(prctl(PR_SET_NAME, "sbd"), 0);
    lowest = open("/dev/null", O_RDONLY | O_CLOEXEC);
    assert_int_equal(close(lowest), 0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(
        setrlimit(RLIMIT_NOFILE,
                  &(struct rlimit){(rlim_t) lowest + 1, usual.rlim_max}),
        0);
    runs = qm__sbd_runs();
    has_disk = !qm__sbd_is_diskless();
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_true(runs && has_disk);
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(counts_once_the_reset_is_certain),
        cmocka_unit_test(the_new_name_needs_a_new_pacemaker),
        cmocka_unit_test(covers_the_listed_nodes),
        cmocka_unit_test(running_sbd_is_no_fencing_yet),
        cmocka_unit_test(an_unknown_disk_counts_as_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
