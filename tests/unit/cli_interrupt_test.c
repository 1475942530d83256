/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which signals cancel a command, and which make it skip the cleanup.
 */
#include "config.h"
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>
#include "terminal/interrupt.h"
#include "unit.h"

/* Signals reach a whole process group, and are never forgotten: so each case
 * has a process of its own. */
static void
apart(bool (*is_so)(void))
{
    pid_t pid = fork();
    int status;

    assert_true(pid >= 0);
    if (pid == 0)
        _exit(setpgid(0, 0) == 0 && is_so() ? 0 : 1);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

static bool
terminal_ends(void)
{
    cli_interrupt_mind();
    (void) raise(SIGHUP);
    (void) raise(SIGTERM);
    return cli_interrupted() == 1;
}

static bool
without_terminal(void)
{
    (void) signal(SIGHUP, SIG_IGN);
    cli_interrupt_mind();
    (void) raise(SIGHUP);
    return cli_interrupt_outlives() && cli_interrupted() == 0;
}

static bool
typed_twice(void)
{
    cli_interrupt_mind();
    (void) raise(SIGINT);
    (void) raise(SIGINT);
    return cli_interrupted() == 2;
}

static void
counts_interrupts(void **state)
{
    apart(terminal_ends);
    apart(without_terminal);
    apart(typed_twice);
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(counts_interrupts)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
