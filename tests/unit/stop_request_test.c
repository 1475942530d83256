/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A stop request applies to the stop that it was made for, and to no other.
 */
#include "config.h"
#include "engine/state/stop-request.h"
#include "unit.h"
#include "models.h"

#define NOW 1000000

static qm_stop
action_for(const char *request, const char *role, uint64_t generation,
           int64_t now_s)
{
    g_autofree char *cib = g_strdup_printf(
        "<cib><configuration><resources><primitive id='web'><meta_attributes "
        "id='m'>"
        "<nvpair name='target-role' value='%s'/><nvpair name='quickmig-stop' "
        "value='%s'/>"
        "</meta_attributes></primitive></resources></configuration></cib>",
        role, request);
    qm_stop action;

    return qm__stop_request_find(cib_of(cib), "web", generation, now_s, &action)
               ? action
               : QM_STOP_SAVE;
}

static void
applies_to_one_stop(void **state)
{
    g_autofree char *request = qm__stop_request_new(QM_STOP_POWEROFF, 7, NOW);

    assert_int_equal(action_for(request, "Stopped", 7, NOW), QM_STOP_POWEROFF);
    assert_int_equal(action_for(request, "Stopped", 8, NOW), QM_STOP_SAVE);
    assert_int_equal(action_for(request, "Started", 7, NOW), QM_STOP_SAVE);
    assert_int_equal(action_for(request, "Stopped", 7, NOW + 901),
                     QM_STOP_SAVE);
}

static void
malformed_is_ignored(void **state)
{
    static const char *const requests[] = {"",
                                           "poweroff",
                                           "poweroff:7",
                                           "poweroff::9999999",
                                           "halt:7:9999999",
                                           "poweroff:7:9999999:x"};

    assert_int_equal(action_for("shutdown:7:9999999", "stopped", 7, NOW),
                     QM_STOP_SHUTDOWN);
    for (size_t i = 0; i < G_N_ELEMENTS(requests); i++)
        assert_int_equal(action_for(requests[i], "Stopped", 7, NOW),
                         QM_STOP_SAVE);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(applies_to_one_stop),
        cmocka_unit_test(malformed_is_ignored),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
