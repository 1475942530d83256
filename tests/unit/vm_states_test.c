/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Every state and reason of the installed libvirt has its own row.
 */
#include "config.h"
#define VIR_ENUM_SENTINELS
#include "virt/vm-states.h"
#include "unit.h"

static void
every_reason_has_a_row(void **unused)
{
    static const int reasons[VIR_DOMAIN_LAST] = {
        [VIR_DOMAIN_RUNNING] = VIR_DOMAIN_RUNNING_LAST,
        [VIR_DOMAIN_BLOCKED] = VIR_DOMAIN_BLOCKED_LAST,
        [VIR_DOMAIN_PAUSED] = VIR_DOMAIN_PAUSED_LAST,
        [VIR_DOMAIN_SHUTDOWN] = VIR_DOMAIN_SHUTDOWN_LAST,
        [VIR_DOMAIN_SHUTOFF] = VIR_DOMAIN_SHUTOFF_LAST,
        [VIR_DOMAIN_CRASHED] = VIR_DOMAIN_CRASHED_LAST,
        [VIR_DOMAIN_PMSUSPENDED] = VIR_DOMAIN_PMSUSPENDED_LAST,
    };

    for (int state = VIR_DOMAIN_RUNNING; state < VIR_DOMAIN_LAST; state++) {
        assert_int_not_equal(reasons[state], 0);
        for (int reason = 0; reason < reasons[state]; reason++) {
            const qm_state_row *row = qm__state_row(state, reason);
            bool off = state == VIR_DOMAIN_SHUTOFF;

            assert_non_null(row);
            assert_int_equal(row->state, state);
            assert_int_equal(row->reason, reason);
            assert_int_equal(row->kind == QM_VM_NONE, off);
            assert_int_equal(row->monitor == QM_MONITOR_STOPPED, off);
            assert_false(row->migrates && row->stop == QM_ON_STOP_POWER_OFF);
        }
    }
}

static void
unknown_is_never_stopped(void **unused)
{
    assert_null(qm__state_row(VIR_DOMAIN_NOSTATE, 0));
    assert_null(qm__state_row(VIR_DOMAIN_LAST, 3));
    assert_int_equal(qm__state_row(VIR_DOMAIN_PAUSED, 99)->kind, QM_VM_PAUSED);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_reason_has_a_row),
        cmocka_unit_test(unknown_is_never_stopped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
