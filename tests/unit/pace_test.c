/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A save and the target that follows it: one whose QEMU has not started, one
 * that is slow, a guest that is mostly zeros, the last of a pass.
 */
#include "config.h"
#include "unit.h"
#include "hints/pace.h"

#define MIB (UINT64_C(1) << 20)

/* All of @written has landed. */
static qm_pace_verdict
ask(qm_pace *p, uint64_t written, uint64_t followed, bool *ret_mark)
{
    qm_pace_sample s = {.written = written,
                        .landed = written,
                        .followed = followed,
                        .raw = written};

    return qm__pace(p, &s, ret_mark);
}

static void
test_a_cold_target_is_awaited(void **state)
{
    qm_pace p = {0};
    bool mark;

    qm__pace_look(&p, 96 * MIB, 0);
    assert_int_equal(ask(&p, 5 * MIB, 0, &mark), QM_PACE_GO);
    assert_false(mark);
    assert_int_equal(ask(&p, 6 * MIB, 0, &mark), QM_PACE_COLD);
    assert_true(mark);
    assert_int_equal(p.mark, 6 * MIB);
    assert_int_equal(ask(&p, 6 * MIB, 3 * MIB, &mark), QM_PACE_COLD);
    assert_false(mark);
    assert_false(qm__pace_has_come(&p, 3 * MIB));
    assert_int_equal(ask(&p, 6 * MIB, 6 * MIB, &mark), QM_PACE_GO);
    assert_true(qm__pace_has_come(&p, 6 * MIB));
    /* It says nothing new: once warm, always warm. */
    assert_int_equal(ask(&p, 7 * MIB, 6 * MIB, &mark), QM_PACE_GO);
}

/* What is left may be zeros, which take no time. */
static void
test_a_large_guest_waits_too(void **state)
{
    qm_pace p = {0};
    bool mark;

    qm__pace_look(&p, 1000 * MIB, 8 * MIB);
    assert_int_equal(ask(&p, 10 * MIB, 0, &mark), QM_PACE_COLD);
}

static void
test_more_than_expected(void **state)
{
    qm_pace p = {.warm = true};
    bool mark;

    qm__pace_look(&p, MIB, 0);
    assert_int_equal(ask(&p, 16 * MIB, 0, &mark), QM_PACE_GO);
    assert_true(mark);
    assert_int_equal(ask(&p, 32 * MIB, 0, &mark), QM_PACE_FAR);
    assert_int_equal(ask(&p, 32 * MIB, 16 * MIB, &mark), QM_PACE_GO);
}

/* Goes over a pass of @total without zeros; the target takes one byte of
 * @slowness.  What it says it says at marks.  Returns the largest distance with
 * no more than @near left. */
static uint64_t
follow_at(uint64_t rate, uint64_t total, unsigned slowness, uint64_t near,
          unsigned *ret_marks)
{
    qm_pace p = {.warm = true, .raw_rate = rate};
    uint64_t written = 0, taken = 0, said = 0, most = 0;
    unsigned stuck = 0;

    *ret_marks = 0;
    qm__pace_look(&p, total, 0);
    while (written < total) {
        bool mark;
        qm_pace_verdict verdict = ask(&p, written, said, &mark);

        *ret_marks += mark;
        if (p.mark != 0 && taken >= p.mark)
            said = MAX(said, p.mark);
        if (verdict == QM_PACE_GO)
            written += MIB;
        taken = MIN(written, taken + MIB / slowness);
        if (total - written <= near)
            most = MAX(most, written - taken);
        stuck = verdict == QM_PACE_GO ? 0 : stuck + 1;
        assert_true(stuck < 300 * slowness);
    }
    return most;
}

#define follow(...) follow_at(0, __VA_ARGS__)

static void
test_the_distance_is_bounded(void **state)
{
    unsigned marks;

    assert_true(follow(1000 * MIB, 3, 1000 * MIB, &marks) > 64 * MIB);
    assert_in_range(marks, 20, 40);
    assert_in_range(follow(1000 * MIB, 3, 128 * MIB, &marks), MIB, 33 * MIB);
    assert_in_range(follow(1000 * MIB, 3, 32 * MIB, &marks), MIB, 9 * MIB);
    /* The last mark is at 8 MiB, and it was awaited there. */
    assert_in_range(follow(1000 * MIB, 3, 7 * MIB, &marks), MIB, 8 * MIB);
    /* One that keeps up holds nobody up. */
    assert_int_equal(follow(1000 * MIB, 1, 1000 * MIB, &marks), 0);
    assert_in_range(follow(4 * MIB, 3, 4 * MIB, &marks), 2 * MIB, 3 * MIB);
    assert_int_equal(marks, 0);
}

static void
test_two_marks_a_second(void **state)
{
    qm_pace p = {.warm = true, .raw_rate = 1000 * MIB};
    unsigned marks = 0;
    bool mark;

    qm__pace_look(&p, 5000 * MIB, 0);
    for (uint64_t at = 0; at < 4400 * MIB; at += MIB) {
        (void) ask(&p, at, at, &mark);
        marks += mark;
    }
    assert_in_range(marks, 7, 9);
}

/* The copy may end some tens of MiB before it is expected to. */
static void
test_a_fast_copy_is_close_near_its_end(void **state)
{
    unsigned marks;

    for (uint64_t rate = 100 * MIB; rate <= 1600 * MIB; rate *= 2)
        assert_in_range(follow_at(rate, 1000 * MIB, 3, 32 * MIB, &marks), MIB,
                        9 * MIB);
}

/* QEMU was over what is zero before anybody looked. */
static void
test_zeros(void **state)
{
    qm_pace p = {.warm = true};
    bool mark;

    qm__pace_look(&p, 1000 * MIB, 0);
    assert_int_equal(ask(&p, 100 * MIB, 50 * MIB, &mark), QM_PACE_GO);
    qm__pace_look(&p, 500 * MIB, 100 * MIB);
    assert_int_equal(ask(&p, 100 * MIB, 50 * MIB, &mark), QM_PACE_GO);
    assert_true(mark);
    qm__pace_look(&p, 20 * MIB, 101 * MIB);
    assert_int_equal(ask(&p, 101 * MIB, 50 * MIB, &mark), QM_PACE_FAR);
    assert_int_equal(ask(&p, 101 * MIB, 100 * MIB, &mark), QM_PACE_GO);
    assert_true(mark);
}

static void
test_nothing_is_on_its_way_at_the_last(void **state)
{
    qm_pace p = {.warm = true};
    qm_pace_sample s = {
        .written = 90 * MIB, .landed = 88 * MIB, .raw = 90 * MIB};
    bool mark;

    qm__pace_look(&p, 10 * MIB, 80 * MIB);
    p.next_mark = 8 * MIB;
    assert_int_equal(qm__pace(&p, &s, &mark), QM_PACE_FAR);
    assert_false(mark);
    s.landed = s.written;
    assert_int_equal(qm__pace(&p, &s, &mark), QM_PACE_FAR);
    assert_true(mark);
    s.followed = 90 * MIB;
    assert_int_equal(qm__pace(&p, &s, &mark), QM_PACE_GO);
    assert_int_equal(p.next_mark, 0);
    /* A QEMU that copies slowly is not held up: the target keeps up. */
    qm__pace_look(&p, 9 * MIB, 91 * MIB);
    s = (qm_pace_sample){.written = 93 * MIB,
                         .landed = 93 * MIB,
                         .followed = 90 * MIB,
                         .slow = true,
                         .raw = 93 * MIB};
    p.next_mark = 8 * MIB;
    assert_int_equal(qm__pace(&p, &s, &mark), QM_PACE_GO);
    assert_true(mark);
}

static void
test_a_new_pass_has_marks_of_its_own(void **state)
{
    qm_pace p = {.warm = true};

    qm__pace_look(&p, 100 * MIB, 0);
    assert_int_equal(p.next_mark, 100 * MIB - 100 * MIB / 8);
    qm__pace_look(&p, 40 * MIB, 60 * MIB);
    assert_int_equal(qm__pace_left(&p, 65 * MIB), 35 * MIB);
    assert_int_equal(qm__pace_left(&p, 165 * MIB), 0);
    qm__pace_look(&p, 60 * MIB, 100 * MIB);
    assert_int_equal(p.next_mark, 60 * MIB - 60 * MIB / 8);
}

/* How far the source gets in its last passes while the destination loads
 * nothing. */
static uint64_t
backlog(uint64_t rate, bool lands)
{
    qm_pace p = {.warm = true};
    qm_pace_sample s = {.rate = rate};
    bool mark;

    qm__pace_look(&p, MIB, 0);
    while (s.written < 100 * MIB && qm__pace(&p, &s, &mark) == QM_PACE_GO) {
        s.raw = s.written += MIB;
        s.landed = lands ? s.written : 0;
    }
    return s.written;
}

static void
test_slow_storage_has_a_short_backlog(void **state)
{
    assert_int_equal(backlog(8 * MIB, true), 4 * MIB);
    assert_int_equal(backlog(8 * MIB, false), 3 * MIB);
    assert_int_equal(backlog(800 * MIB, true), 32 * MIB);
}

/* QEMU may come to its end long before the next mark is due. */
static void
test_a_target_that_lags_is_awaited(void **state)
{
    qm_pace p = {.warm = true};
    qm_pace_sample s = {
        .written = 200 * MIB, .landed = 200 * MIB, .raw = 200 * MIB, .lag = 60};
    bool mark;

    qm__pace_look(&p, 1000 * MIB, 0);
    assert_int_equal(qm__pace(&p, &s, &mark), QM_PACE_GO);
    assert_true(mark);
    s.now = 60;
    assert_int_equal(qm__pace(&p, &s, &mark), QM_PACE_GO);
    s.now = 61;
    assert_int_equal(qm__pace(&p, &s, &mark), QM_PACE_FAR);
    s.followed = s.landed;
    assert_int_equal(qm__pace(&p, &s, &mark), QM_PACE_GO);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_slow_storage_has_a_short_backlog),
        cmocka_unit_test(test_a_cold_target_is_awaited),
        cmocka_unit_test(test_more_than_expected),
        cmocka_unit_test(test_a_large_guest_waits_too),
        cmocka_unit_test(test_the_distance_is_bounded),
        cmocka_unit_test(test_two_marks_a_second),
        cmocka_unit_test(test_a_fast_copy_is_close_near_its_end),
        cmocka_unit_test(test_zeros),
        cmocka_unit_test(test_a_target_that_lags_is_awaited),
        cmocka_unit_test(test_nothing_is_on_its_way_at_the_last),
        cmocka_unit_test(test_a_new_pass_has_marks_of_its_own),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
