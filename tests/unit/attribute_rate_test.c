/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Attribute changes come in bursts, each after the DC has caught up.
 */
#include "config.h"
#include "base/timeouts.h"
#include "node/reconcile/attribute-rate.h"
#include "unit.h"

static unsigned asked, busy; /* the DC is busy for that many requests */
static bool answers;

bool __wrap_qm__library_call(const char *const *request, const char *input,
                             const char *what, int64_t deadline, char **ret_out,
                             GError **error);

bool
__wrap_qm__library_call(const char *const *request, const char *input,
                        const char *what, int64_t deadline, char **ret_out,
                        GError **error)
{
    if (answers)
        *ret_out = g_strdup(asked < busy ? "S_POLICY_ENGINE\n" : "S_IDLE\n");
    asked++;
    return answers;
}

static int
setup(void **state)
{
    asked = busy = 0;
    answers = true;
    return 0;
}

/* How many of @wanted changes get through. */
static unsigned
change(qm_attr_rate *pace, unsigned wanted)
{
    unsigned made = 0;

    for (unsigned i = 0; i < wanted; i++) {
        if (!qm__attr_rate_allows(pace, INT64_MAX))
            continue;
        pace->changes++;
        made++;
    }
    return made;
}

static void
a_few_changes_do_not_wait(void **state)
{
    qm_attr_rate pace = qm__attr_rate_new(3);

    assert_int_equal(change(&pace, 20), 20);
    assert_int_equal(asked, 0);
    assert_false(pace.deferred);
    assert_false(qm__attr_rate_allows(&pace, qm__now() - 1));
    assert_true(pace.deferred);
}

static void
the_next_burst_waits_for_the_scheduler(void **state)
{
    qm_attr_rate pace = qm__attr_rate_new(3);

    busy = 2;
    assert_int_equal(change(&pace, 40), 40);
    assert_int_equal(asked, 3);
    assert_false(pace.deferred);
}

static void
a_busy_dc_gets_one_burst(void **state)
{
    qm_attr_rate pace = qm__attr_rate_new(3);

    busy = G_MAXUINT;
    pace.patience = 10 * QM_MS;
    assert_int_equal(change(&pace, 1000), 20);
    assert_true(pace.deferred);
}

static void
a_silent_dc_is_asked_once(void **state)
{
    qm_attr_rate pace = qm__attr_rate_new(3);

    answers = false;
    assert_int_equal(change(&pace, 1000), 20);
    assert_int_equal(asked, 1);
}

static void
more_nodes_make_fewer_changes_each(void **state)
{
    static const unsigned table[][2] = {{2, 300}, {3, 200}, {32, 50}};

    for (size_t i = 0; i < G_N_ELEMENTS(table); i++) {
        qm_attr_rate pace = qm__attr_rate_new(table[i][0]);

        assert_int_equal(change(&pace, 1000), table[i][1]);
    }
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_few_changes_do_not_wait, setup),
        cmocka_unit_test_setup(the_next_burst_waits_for_the_scheduler, setup),
        cmocka_unit_test_setup(a_busy_dc_gets_one_burst, setup),
        cmocka_unit_test_setup(a_silent_dc_is_asked_once, setup),
        cmocka_unit_test_setup(more_nodes_make_fewer_changes_each, setup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
