/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A failed protect returns the resource to VirtualDomain only if the guest
 * cannot have been saved.
 */
#include "config.h"
#include "unit.h"
#include "ops/protect/protect-running.h"

#pragma GCC diagnostic ignored "-Wmissing-prototypes"

static bool released;

bool
__wrap_qm__resource_hold(const qm_op_context *ctx, const char *id,
                         int64_t deadline, GError **error)
{
    return qm__fail(error, QM_ERROR_TIMEOUT, "the CIB does not answer");
}

void
__wrap_qm__resource_release_or_warn(const qm_op_context *ctx, const char *id)
{
    released = true;
}

static void
maintenance_ends_only_after_a_first_attempt(void **state)
{
    qm_op_context ctx = {0};
    qm_vm_config plan = {0};
    qm_vd before = {0};
    qm_protect_result p = {
        .ctx = &ctx, .plan = &plan, .before = &before, .resuming = true};

    CHECK_FAILS(qm__protect_guest(&p, &err), QM_ERROR_TIMEOUT);
    assert_false(released);
    p.resuming = false;
    CHECK_FAILS(qm__protect_guest(&p, &err), QM_ERROR_TIMEOUT);
    assert_true(released);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(maintenance_ends_only_after_a_first_attempt),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
