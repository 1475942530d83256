/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What the stop table promises, for every obstacle and every set of facts.
 */
#include "config.h"
#include "unit.h"
#include "engine/action/stop-table.h"

#define EACH_INPUT(o, f)                                                       \
    for (qm_obstacle o = 1; o < QM_OBSTACLE_END; o <<= 1)                      \
        for (unsigned f = 0; f < QM_IS_END; f++)
#define IS(name) ((f & QM_IS_##name) != 0)
#define OURS     (QM_OBSTACLE_LIBVIRT | QM_OBSTACLE_LOCAL)

static qm_stop_step
step(qm_obstacle o, unsigned f)
{
    return qm__stop_decide(o, f)->step;
}

static void
our_own_means_cost_nothing_while_it_can_wait(void **state)
{
    EACH_INPUT(o, f)
    {
        qm_stop_step s = step(o, f);

        if (!((o & (OURS | QM_OBSTACLE_ERROR)) && IS(TIME)) &&
            !((o & OURS) && IS(POSTPONABLE) && IS(LATE)))
            continue;
        assert_int_not_equal(s, QM_STEP_FAIL);
        if (IS(GUEST) && !IS(DOOMED))
            assert_true(s == QM_STEP_OPEN || s == QM_STEP_RETRY ||
                        s == QM_STEP_POSTPONE);
    }
}

static void
a_guest_waits_for_its_disks(void **state)
{
    EACH_INPUT(o, f)
    {
        if ((o & (QM_OBSTACLE_DISK | QM_OBSTACLE_FULL)) && IS(GUEST) &&
            !IS(DOOMED) && IS(POSTPONABLE) && !IS(STUCK))
            assert_true(step(o, f) == QM_STEP_POSTPONE ||
                        step(o, f) == QM_STEP_RETRY ||
                        step(o, f) == QM_STEP_OPEN);
    }
}

static void
power_off_and_failure_come_last(void **state)
{
    EACH_INPUT(o, f)
    {
        if (step(o, f) == QM_STEP_POWER_OFF)
            assert_true(IS(GUEST) && (IS(DOOMED) || IS(ASKED)));
        if (step(o, f) == QM_STEP_FAIL)
            assert_true(IS(STUCK) || (o == QM_OBSTACLE_UNLOCKED && !IS(TIME)));
    }
}

static void
no_success_while_a_guest_or_its_writes_remain(void **state)
{
    EACH_INPUT(o, f)
    {
        if (step(o, f) == QM_STEP_RECORD || step(o, f) == QM_STEP_RELEASE)
            assert_true(!IS(GUEST) && o != QM_OBSTACLE_UNLOCKED);
    }
}

/* So no step is repeated without end. */
static void
each_step_has_what_it_needs(void **state)
{
    static const struct {
        unsigned all, any, none;
    } needs[QM_STEP_FAIL + 1] = {
        [QM_STEP_OPEN] = {.all = QM_IS_TIME, .none = QM_IS_OPENED},
        [QM_STEP_RETRY] = {.any = QM_IS_PATIENT | QM_IS_TIME | QM_IS_SECONDS},
        [QM_STEP_AWAIT_SPACE] = {.all = QM_IS_SAVABLE | QM_IS_TIME},
        [QM_STEP_POSTPONE] = {.all = QM_IS_POSTPONABLE},
        [QM_STEP_SAVE] = {.all = QM_IS_GUEST | QM_IS_HELD | QM_IS_SAVABLE |
                                 QM_IS_TIME,
                          .none = QM_IS_DOOMED},
        [QM_STEP_SHUT_DOWN] = {.all = QM_IS_GUEST,
                               .none = QM_IS_ASKED | QM_IS_DOOMED},
        [QM_STEP_POWER_OFF] = {.none = QM_IS_STUCK},
        [QM_STEP_RECORD] = {.all = QM_IS_HELD, .none = QM_IS_STUCK},
        [QM_STEP_RELEASE] = {.none = QM_IS_STUCK},
    };

    EACH_INPUT(o, f)
    {
        qm_stop_step s = step(o, f);

        assert_int_equal(f & (needs[s].all | needs[s].none), needs[s].all);
        assert_true(needs[s].any == 0 || (f & needs[s].any) != 0);
        if (s == QM_STEP_POSTPONE) /* it has to name a cause */
            assert_true(IS(LATE) ||
                        !(o & (QM_OBSTACLE_NONE | QM_OBSTACLE_NO_SPACE |
                               QM_OBSTACLE_ERROR)));
    }
}

static void
every_row_is_reached(void **state)
{
    g_autoptr(GHashTable) reached = g_hash_table_new(NULL, NULL);

    EACH_INPUT(o, f)
    {
        g_hash_table_add(reached, (gpointer) qm__stop_decide(o, f));
    }
    assert_null(qm__stop_row(g_hash_table_size(reached)));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(our_own_means_cost_nothing_while_it_can_wait),
        cmocka_unit_test(a_guest_waits_for_its_disks),
        cmocka_unit_test(power_off_and_failure_come_last),
        cmocka_unit_test(no_success_while_a_guest_or_its_writes_remain),
        cmocka_unit_test(each_step_has_what_it_needs),
        cmocka_unit_test(every_row_is_reached),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
