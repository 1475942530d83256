/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * When a live save ends: a guest that is idle, one that writes, one that never
 * converges, a vault that fills up, time that runs out.
 */
#include "config.h"
#include <string.h>
#include "unit.h"
#include "virt/converge.h"
#include "image/room.h"
#include "base/timeouts.h"

#define MIB (UINT64_C(1) << 20)

static qm_converge
fresh(unsigned limit_ms)
{
    return (qm_converge){
        .limits = {.downtime_limit_ms = limit_ms, .until = 1000 * QM_S}};
}

static qm_converge_sample
sample(uint64_t iteration, uint64_t remaining_mib)
{
    return (qm_converge_sample){.now = QM_S,
                                .total = 1000 * MIB,
                                .remaining = remaining_mib * MIB,
                                .rate = 100 * MIB,
                                .iteration = iteration,
                                .room = 4096 * MIB};
}

static void
test_begins_with_a_short_pause(void **state)
{
    qm_converge c = fresh(300);
    qm_converge_sample s = sample(1, 1000);
    const char *why;

    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_ALLOW);
    assert_int_equal(c.downtime_ms, 20);
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_WAIT);
    c = fresh(5);
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_ALLOW);
    assert_int_equal(c.downtime_ms, 2);
    c = fresh(300);
    c.limits.first_ms = 3;
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_ALLOW);
    assert_int_equal(c.downtime_ms, 3);
}

static void
test_converging_is_left_alone(void **state)
{
    qm_converge c = fresh(300);
    const char *why;
    uint64_t left = 1000;

    for (uint64_t i = 1; i < 10; i++, left /= 2) {
        qm_converge_sample s = sample(i, left);

        assert_int_equal(qm__converge(&c, &s, &why),
                         i == 1 ? QM_CONVERGE_ALLOW : QM_CONVERGE_WAIT);
    }
    assert_int_equal(c.downtime_ms, 20);
}

/* The handover gets 100 of the 300 ms.  Then three passes in vain. */
static void
test_never_converging_is_suspended(void **state)
{
    static const unsigned steps[] = {20, 40, 80, 160, 200};
    qm_converge c = fresh(300);
    const char *why;
    unsigned raised = 0, pass = 0;
    qm_converge_verdict v;

    do {
        qm_converge_sample s = sample(++pass, 500);

        v = qm__converge(&c, &s, &why);
        if (v == QM_CONVERGE_ALLOW) {
            assert_true(raised < G_N_ELEMENTS(steps));
            assert_int_equal(c.downtime_ms, steps[raised++]);
        }
        assert_true(pass < 50);
    } while (v != QM_CONVERGE_SUSPEND);
    assert_int_equal(raised, G_N_ELEMENTS(steps));
    assert_non_null(strstr(why, "downtime_limit"));
}

static qm_converge_verdict
pass_until_verdict(qm_converge *c, unsigned *pass)
{
    qm_converge_verdict v;
    const char *why;

    do {
        qm_converge_sample s = sample(++*pass, 500);

        v = qm__converge(c, &s, &why);
        assert_true(*pass < 50);
    } while (v == QM_CONVERGE_WAIT || v == QM_CONVERGE_ALLOW);
    return v;
}

static void
test_limit_is_lifted_before_a_suspend(void **state)
{
    qm_converge c = fresh(300);
    unsigned pass = 0;

    c.limits.max_speed = 100 * MIB;
    assert_int_equal(pass_until_verdict(&c, &pass), QM_CONVERGE_HURRY);
    assert_true(c.unlimited && c.limits.max_speed == 0);
    assert_int_equal(pass_until_verdict(&c, &pass), QM_CONVERGE_SUSPEND);
}

/* Its share has shrunk since the bandwidth was measured. */
static void
test_throttle_goes_by_the_limit(void **state)
{
    qm_converge c = fresh(300);
    qm_converge_sample s = sample(1, 1000);
    const char *why;

    c.limits.max_throttle = 99;
    c.bandwidth = 100 * MIB;
    (void) qm__converge(&c, &s, &why);
    c.limits.max_speed = 8 * MIB;
    s = sample(2, 900);
    s.sent = 1000 * MIB;
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_THROTTLE);
    assert_int_equal(c.goal, 2 * MIB);
}

static void
test_vault_full(void **state)
{
    qm_converge c = fresh(300);
    qm_converge_sample s = sample(1, 200);
    const char *why;

    (void) qm__converge(&c, &s, &why);
    s = sample(2, 10);
    s.room = 1040 * MIB;
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_WAIT);
    s = sample(2, 10); /* all may have been written again */
    s.room = 1020 * MIB;
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_SUSPEND);
    assert_non_null(strstr(why, "vault"));
    /* In the first pass everything is still to be written once. */
    c = fresh(300);
    s = sample(1, 1000);
    s.room = 1001 * MIB;
    (void) qm__converge(&c, &s, &why);
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_WAIT);
}

static void
test_time_is_over(void **state)
{
    qm_converge c = fresh(300);
    qm_converge_sample s = sample(1, 1000);
    const char *why;

    s.now = 1000 * QM_S;
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_SUSPEND);
    assert_non_null(strstr(why, "time"));
}

/* Not before the first pass is over, then at once. */
static void
test_copied_once(void **state)
{
    qm_converge c = fresh(300);
    qm_converge_sample s = sample(1, 1);
    const char *why;

    c.limits.once = true;
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_ALLOW);
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_WAIT);
    s = sample(2, 1000);
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_SUSPEND);
    assert_non_null(strstr(why, "once"));
}

/* Of what goes out in a second; but not where the guest writes much of it. */
static void
test_slow_speed(void **state)
{
    assert_int_equal(qm__converge_slow(800 * MIB, 80 * MIB, 0), 200 * MIB);
    assert_int_equal(qm__converge_slow(800 * MIB, 81 * MIB, 0), 0);
    assert_int_equal(qm__converge_slow(800 * MIB, MIB, 50 * MIB), 200 * MIB);
    assert_int_equal(qm__converge_slow(800 * MIB, MIB, 51 * MIB), 0);
    assert_int_equal(qm__converge_slow(MIB, 1, 0), 4 * MIB);
}

static void
test_slow_link_allows_more_writes(void **state)
{
    assert_int_equal(qm__converge_slow(100 * MIB, MIB, 5 * MIB), 25 * MIB);
    assert_int_equal(qm__converge_slow(100 * MIB, MIB, 20 * MIB), 60 * MIB);
    assert_int_equal(qm__converge_slow(100 * MIB, MIB, 21 * MIB), 0);
    assert_int_equal(qm__converge_slow(200 * MIB, MIB, 20 * MIB), 0);
}

/* The first pass does not tell how much the guest writes; and it shall end. */
static void
test_slow_until_it_does_not_help(void **state)
{
    static const struct {
        uint64_t remaining, dirty_rate, iteration; /* MiB, MiB/s */
        bool hurry, for_good;
    } cases[] = {{12, 6, 2, false, false},
                 {13, 0, 2, true, false},
                 {3, 7, 2, true, false},
                 {1, 1, 7, true, true}};
    const char *why;

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        qm_converge c = fresh(300);
        qm_converge_sample s = sample(1, 6);

        assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_ALLOW);
        assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_WAIT);
        c.speed = 12 * MIB;
        s = sample(cases[i].iteration, cases[i].remaining);
        s.dirty_rate = cases[i].dirty_rate * MIB;
        assert_int_equal(qm__converge(&c, &s, &why),
                         cases[i].hurry ? QM_CONVERGE_HURRY : QM_CONVERGE_WAIT);
        assert_int_equal(c.speed, cases[i].hurry ? 0 : 12 * MIB);
        assert_int_equal(c.never_slow, cases[i].for_good);
        assert_int_equal(why != NULL, cases[i].hurry);
    }
}

/* 20 ms at a quarter of the speed are 5. */
static void
test_slow_allows_more(void **state)
{
    static const unsigned stretch[] = {1, 2, 4, 4, 4};
    qm_converge c = fresh(300);
    qm_converge_sample s = sample(1, 6);
    const char *why;

    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_ALLOW);
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_WAIT);
    c.speed = 12 * MIB;
    for (size_t i = 0; i < G_N_ELEMENTS(stretch); i++) {
        s = sample(2 + i, 1);
        assert_int_equal(qm__converge(&c, &s, &why), i == 1 || i == 2
                                                         ? QM_CONVERGE_ALLOW
                                                         : QM_CONVERGE_WAIT);
        assert_int_equal(c.stretch, stretch[i]);
        assert_int_equal(c.downtime_ms, 20);
        assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_WAIT);
    }
    s = sample(2 + G_N_ELEMENTS(stretch), 1);
    assert_int_equal(qm__converge(&c, &s, &why), QM_CONVERGE_HURRY);
    assert_int_equal(c.stretch, 1);
}

/* A guest of @gib that writes @mbs, on a link of 1 GB/s, with the smallest
 * vault that live moves take.  Returns the pause, ms.  Whatever is left always
 * fits. */
static unsigned
pause_of(uint64_t gib, uint64_t mbs)
{
    const uint64_t rate = 1000000000, total = gib << 30, tick = QM_S / 10;
    uint64_t room = qm__room_to_move_live(total), remaining = total, dirty = 0,
             left;
    qm_converge c = {
        .limits = {.downtime_limit_ms = 300, .until = 3600 * QM_S}};
    qm_converge_sample s = {.now = QM_S, .total = total, .iteration = 1};
    qm_converge_verdict v;
    const char *why;

    do {
        uint64_t sent = MIN(remaining, rate / 10);

        s.now += (int64_t) tick;
        remaining -= sent;
        room -= sent + sent / 128;
        dirty = MIN(total, dirty + mbs * 100000);
        if (remaining == 0) { /* QEMU looks what was written meanwhile */
            s.dirty_rate = mbs * 1000000;
            s.iteration++;
            remaining = dirty;
            dirty = 0;
        }
        s.rate = rate;
        s.remaining = remaining;
        s.room = room;
        v = qm__converge(&c, &s, &why);
        left = MIN(total, remaining + dirty);
        assert_true(room > left + left / 128);
    } while (v != QM_CONVERGE_SUSPEND &&
             (s.iteration == 1 || remaining > c.downtime_ms * rate / 1000));
    return (unsigned) (left / (rate / 1000));
}

/* Only what can have been written has to fit, not all of the memory. */
static void
test_large_guest(void **state)
{
    assert_in_range(pause_of(256, 100), 1, 300);
    assert_in_range(pause_of(256, 300), 1, 300);
    assert_in_range(pause_of(16, 500), 1, 5000); /* of 17000 */
    /* One that writes too much is suspended while there is room for all. */
    assert_in_range(pause_of(64, 990), 1000, 70000);
    assert_in_range(pause_of(64, 5000), 1000, 70000);
}

static void
test_expected_pause(void **state)
{
    qm_converge_sample s = sample(2, 50);

    assert_int_equal(qm__converge_pause(&s), 500);
    s.rate = 0;
    assert_int_equal(qm__converge_pause(&s), UINT32_MAX);
    /* Three quarters of an empty guest have gone by in 30 s, as 1 MB. */
    s = (qm_converge_sample){.total = 256 * MIB,
                             .remaining = 64 * MIB,
                             .rate = MIB / 30,
                             .iteration = 1,
                             .elapsed = 30 * QM_S};
    assert_int_equal(qm__converge_pause(&s), 10000);
    s.iteration = 2;
    assert_true(qm__converge_pause(&s) > 1000000);
}

/* 100 MiB take a second to copy, and all are dirty after the first pass. */
static qm_converge_verdict
after_first_pass(int64_t elapsed, uint64_t sampled_rate)
{
    qm_converge c = {.limits = {.downtime_limit_ms = 300,
                                .max_throttle = 99,
                                .until = 300 * QM_S},
                     .downtime_ms = 20,
                     .iteration = 1,
                     .bandwidth = 100 * MIB};
    const qm_converge_sample s = {.now = elapsed,
                                  .elapsed = elapsed,
                                  .iteration = 2,
                                  .total = 100 * MIB,
                                  .sent = 100 * MIB,
                                  .remaining = 100 * MIB,
                                  .room = UINT64_MAX,
                                  .sampled_rate = sampled_rate};
    const char *why;

    return qm__converge(&c, &s, &why);
}

static void
test_waiting_is_no_reason_to_throttle(void **state)
{
    assert_int_equal(after_first_pass(QM_S, 0), QM_CONVERGE_THROTTLE);
    assert_int_equal(after_first_pass(5 * QM_S, 20 * MIB), QM_CONVERGE_WAIT);
    assert_int_equal(after_first_pass(5 * QM_S, 90 * MIB),
                     QM_CONVERGE_THROTTLE);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_waiting_is_no_reason_to_throttle),
        cmocka_unit_test(test_begins_with_a_short_pause),
        cmocka_unit_test(test_converging_is_left_alone),
        cmocka_unit_test(test_never_converging_is_suspended),
        cmocka_unit_test(test_limit_is_lifted_before_a_suspend),
        cmocka_unit_test(test_throttle_goes_by_the_limit),
        cmocka_unit_test(test_vault_full),
        cmocka_unit_test(test_time_is_over),
        cmocka_unit_test(test_copied_once),
        cmocka_unit_test(test_slow_speed),
        cmocka_unit_test(test_slow_link_allows_more_writes),
        cmocka_unit_test(test_slow_until_it_does_not_help),
        cmocka_unit_test(test_slow_allows_more),
        cmocka_unit_test(test_large_guest),
        cmocka_unit_test(test_expected_pause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
