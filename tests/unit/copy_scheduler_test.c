/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which of a node's memory copies gets the link, and that none waits for ever.
 */
#include "config.h"
#include <glib/gstdio.h>
#include "base/timeouts.h"
#include "engine/state/copy-scheduler.h"
#include "unit.h"

#define ANY     QM_WINDOW_ANY
#define TIMEOUT (300 * QM_S)

static int64_t now;
static qm_ticket *a, *b, *c; /* by their deadlines */

static int64_t
fake_clock(void)
{
    return now;
}

static void
free_all(void)
{
    g_clear_pointer(&a, qm__ticket_free);
    g_clear_pointer(&b, qm__ticket_free);
    g_clear_pointer(&c, qm__ticket_free);
}

static void
begin(unsigned cpus)
{
    free_all();
    c = qm__ticket_new(now + TIMEOUT + 2 * QM_S, cpus);
    a = qm__ticket_new(now + TIMEOUT, cpus);
    b = qm__ticket_new(now + TIMEOUT + QM_S, cpus);
}

#define EXPECT(t, stage, chunks)                                               \
    assert_int_equal(qm__ticket_window(t, QM_COPY_##stage), chunks)

static void
as_few_copies_as_fill_the_link(void **state)
{
    begin(32);
    EXPECT(c, STREAMS, ANY);
    EXPECT(a, STREAMS, ANY);
    EXPECT(b, STREAMS, ANY);
    EXPECT(b, FILLS, ANY);
    EXPECT(a, STREAMS, ANY);
    EXPECT(c, STREAMS, 0);
    EXPECT(a, IDLE, ANY);
    EXPECT(c, STREAMS, 1);
    EXPECT(b, IDLE, ANY);
    EXPECT(c, STREAMS, ANY);
}

static void
no_more_copies_than_the_cpus_serve(void **state)
{
    begin(4);
    EXPECT(a, STREAMS, ANY);
    EXPECT(b, STREAMS, ANY);
    EXPECT(c, STREAMS, 1);
    g_clear_pointer(&a, qm__ticket_free);
    EXPECT(c, STREAMS, ANY);

    begin(2);
    EXPECT(a, STREAMS, ANY);
    EXPECT(b, STREAMS, 1);
    EXPECT(c, STREAMS, 0);
}

static void
equal_deadlines_have_an_order(void **state)
{
    g_autoptr(qm_ticket) twin = qm__ticket_new(now + TIMEOUT, 2);

    begin(2);
    EXPECT(a, STREAMS, ANY);
    EXPECT(twin, STREAMS, 1);
    EXPECT(a, STREAMS, ANY);
}

static void
one_switchover_has_the_link(void **state)
{
    begin(32);
    EXPECT(a, ENDS, ANY);
    EXPECT(b, FILLS, 1);
    EXPECT(c, STREAMS, 0);
    EXPECT(b, ENDS, 0);
    EXPECT(c, STREAMS, 1);
    EXPECT(a, PAUSES, ANY);
    EXPECT(b, ENDS, 0);
    EXPECT(c, STREAMS, 0);
    EXPECT(c, IDLE, 0);
    g_clear_pointer(&a, qm__ticket_free);
    EXPECT(b, ENDS, ANY);
    EXPECT(c, ENDS, 0);
    EXPECT(b, FILLS, ANY); /* a new pass */
    EXPECT(c, ENDS, ANY);
}

static void
a_switchover_has_scarce_cpus_to_itself(void **state)
{
    begin(2);
    EXPECT(a, ENDS, ANY);
    EXPECT(b, STREAMS, 0);
}

static void
only_the_next_copy_begins(void **state)
{
    begin(2);
    assert_true(qm__ticket_may_begin(a));
    assert_true(qm__ticket_may_begin(b));
    assert_false(qm__ticket_may_begin(c));
    EXPECT(a, STREAMS, ANY);
    now += 10 * QM_S;
    assert_false(qm__ticket_may_begin(c));
    EXPECT(a, PAUSES, ANY);
    now += 10 * QM_S;
    assert_false(qm__ticket_may_begin(c));
    g_clear_pointer(&a, qm__ticket_free);
    assert_true(qm__ticket_may_begin(c));

    begin(32);
    assert_true(qm__ticket_may_begin(a));
    assert_true(qm__ticket_may_begin(b));
    assert_true(qm__ticket_may_begin(c));
    EXPECT(a, FILLS, ANY);
    assert_false(qm__ticket_may_begin(c));
    EXPECT(b, IDLE, ANY);
    assert_true(qm__ticket_may_begin(c));
}

static void
copies_that_never_stream_delay_the_next_briefly(void **state)
{
    begin(2);
    assert_true(qm__ticket_may_begin(a));
    assert_true(qm__ticket_may_begin(b));
    assert_false(qm__ticket_may_begin(c));
    now += 5 * QM_S;
    assert_true(qm__ticket_may_begin(c));
}

static void
a_paused_guest_never_waits(void **state)
{
    begin(2);
    EXPECT(a, PAUSES, ANY);
    EXPECT(b, PAUSES, ANY);
}

static void
a_copy_that_hangs_holds_nobody_up_for_long(void **state)
{
    begin(4);
    EXPECT(a, PAUSES, ANY);
    EXPECT(b, STREAMS, 0);
    EXPECT(c, ENDS, 0);
    now += QM_S;
    EXPECT(b, STREAMS, 1);
    EXPECT(c, ENDS, 0);
    now += 4 * QM_S;
    EXPECT(b, STREAMS, ANY);
    EXPECT(c, ENDS, ANY);

    begin(2);
    EXPECT(a, STREAMS, ANY);
    EXPECT(b, STREAMS, 1);
    now += TIMEOUT / 2 + QM_S;
    EXPECT(b, STREAMS, ANY);
}

static void
without_its_file_nobody_waits(void **state)
{
    g_autofree char *dir = g_strdup(g_getenv("QM_RUN_DIR"));

    g_setenv("QM_RUN_DIR", "/nonexistent", TRUE);
    begin(2);
    g_setenv("QM_RUN_DIR", dir, TRUE);
    EXPECT(a, ENDS, ANY);
    EXPECT(b, ENDS, ANY);
    EXPECT(c, STREAMS, ANY);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(as_few_copies_as_fill_the_link),
        cmocka_unit_test(no_more_copies_than_the_cpus_serve),
        cmocka_unit_test(equal_deadlines_have_an_order),
        cmocka_unit_test(one_switchover_has_the_link),
        cmocka_unit_test(a_switchover_has_scarce_cpus_to_itself),
        cmocka_unit_test(only_the_next_copy_begins),
        cmocka_unit_test(copies_that_never_stream_delay_the_next_briefly),
        cmocka_unit_test(a_paused_guest_never_waits),
        cmocka_unit_test(a_copy_that_hangs_holds_nobody_up_for_long),
        cmocka_unit_test(without_its_file_nobody_waits),
    };
    g_autofree char *dir = g_dir_make_tmp("copies.XXXXXX", NULL);
    g_autofree char *lock = g_build_filename(dir, "copies.lock", NULL);
    int failed;

    g_setenv("QM_RUN_DIR", dir, TRUE);
    now = QM_S;
    qm__set_clock(fake_clock);
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    free_all();
    return failed + (g_unlink(lock) != 0) + (g_rmdir(dir) != 0);
}
