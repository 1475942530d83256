/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Programs that are run, whatever the one that started us has left behind.
 */
#include "config.h"
#include <signal.h>
#include <string.h>
#include "base/spawn.h"
#include "base/timeouts.h"
#include "unit.h"

/* As below a shell's "trap '' CHLD", and some monitoring programs. */
static void
exit_codes_are_known(void **state)
{
    static const char *const argv[] = {"sh", "-c", "cat; exit 3", NULL};
    g_autofree char *out = NULL;
    int code = 0;

    (void) signal(SIGCHLD, SIG_IGN);
    CHECK_OK(qm__spawn_fed(argv, "a\nb", qm__deadline_in(60 * QM_S), &code,
                           &out, NULL, &err));
    assert_int_equal(code, 3);
    assert_string_equal(out, "a\nb");
}

/* cibadmin prints more than a few MiB in a large cluster. */
static void
long_answers_are_whole(void **state)
{
    static const char *const argv[] = {
        "sh", "-c", "head -c 17000000 /dev/zero | tr '\\0' x", NULL};
    g_autofree char *out = NULL;
    int code = 1;

    CHECK_OK(
        qm__spawn(argv, qm__deadline_in(60 * QM_S), &code, &out, NULL, &err));
    assert_int_equal(code, 0);
    assert_int_equal(strlen(out), 17000000);
}

/* Its background job keeps the pipes open for as long as this test runs. */
static void
exit_status_counts(void **state)
{
    static const char *const argv[] = {
        "sh", "-c", "echo out; tail -f --pid=$PPID -s 0.1 /dev/null & exit 0",
        NULL};
    g_autofree char *out = NULL;
    int code = 1;

    CHECK_OK(qm__spawn_tied(argv, qm__deadline_in(10 * QM_S), &code, &out, NULL,
                            &err));
    assert_int_equal(code, 0);
    assert_string_equal(out, "out\n");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(exit_codes_are_known),
        cmocka_unit_test(long_answers_are_whole),
        cmocka_unit_test(exit_status_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
