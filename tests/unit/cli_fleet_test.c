/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Several moves at a time, and what becomes of them when somebody interrupts
 * the command.  The fleet runs this very program for each move; what it does
 * then says the resource's name.
 */
#include "config.h"
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/timeouts.h"
#include "cli/fleet.h"
#include "terminal/interrupt.h"
#include "unit.h"

#define PATIENCE (20 * QM_S)
#define AGAIN    (QM_S) /* for an interrupt that is told twice */

static const cli_options options = {.op.move_timeout = -1};

static unsigned
await_interrupts(unsigned n, int64_t us)
{
    int64_t deadline = qm__deadline_in(us);

    while (cli_interrupted() < n && !qm__passed(deadline))
        (void) poll(NULL, 0, 10);
    return cli_interrupted();
}

/* Ctrl-C, as soon as it is ready for that: for both, as a terminal does it. The
 * exit code says what it heard. */
static int
heed(void)
{
    cli_interrupt_mind();
    (void) raise(SIGINT);
    (void) kill(getppid(), SIGINT);
    return await_interrupts(2, AGAIN) == 1 ? 0 : 1;
}

static int
move(const char *resource)
{
    if (strcmp(resource, "ctrl-c") == 0)
        return heed();
    if (strcmp(resource, "told") == 0) {
        cli_interrupt_mind();
        (void) kill(getppid(), SIGTERM);
        return await_interrupts(1, PATIENCE) == 1 ? 0 : 1;
    }
    if (strcmp(resource, "nohup") == 0)
        return cli_interrupt_outlives() ? 0 : 1;
    return strcmp(resource, "good") == 0 ? 0 : 4;
}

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
goes(const char *const *resources,
     char *(*choose)(const cli_fleet *fleet, const cli_trip *next),
     cli_fleet *fleet)
{
    cli_fleet_init(fleet, &options);
    fleet->choose = choose;
    for (; *resources != NULL; resources++)
        cli_fleet_add(fleet, *resources, NULL);
    return cli_fleet_go(fleet, 1);
}

static bool
some_fail(void)
{
    static const char *const resources[] = {"good", "bad", "good", NULL};
    cli_fleet fleet;

    return goes(resources, NULL, &fleet) && fleet.failed == 1 &&
           cli_fleet_moved(&fleet) == 2;
}

/* The move hears of Ctrl-C by the terminal, and from the fleet: that is one.
 * The next one is not begun. */
static bool
typed_once(void)
{
    static const char *const resources[] = {"ctrl-c", "good", NULL};
    cli_fleet fleet;

    return !goes(resources, NULL, &fleet) && fleet.failed == 0 &&
           cli_fleet_moved(&fleet) == 1;
}

static bool
told_alone(void)
{
    static const char *const resources[] = {"told", "good", NULL};
    cli_fleet fleet;

    return !goes(resources, NULL, &fleet) && cli_fleet_moved(&fleet) == 1;
}

static char *
choose_and_interrupt(const cli_fleet *fleet, const cli_trip *next)
{
    (void) raise(SIGINT);
    return g_strdup("n2");
}

static bool
while_planning(void)
{
    static const char *const resources[] = {"good", NULL};
    cli_fleet fleet;

    return !goes(resources, choose_and_interrupt, &fleet) &&
           fleet.failed == 0 && cli_fleet_moved(&fleet) == 0;
}

static bool
without_terminal(void)
{
    static const char *const resources[] = {"nohup", NULL};
    cli_fleet fleet;

    (void) signal(SIGHUP, SIG_IGN);
    return goes(resources, NULL, &fleet) && cli_fleet_moved(&fleet) == 1;
}

static bool
terminal_ends(void)
{
    cli_interrupt_mind();
    (void) raise(SIGHUP);
    (void) raise(SIGTERM);
    return cli_interrupted() == 1;
}

static void
counts_what_has_moved(void **state)
{
    apart(some_fail);
}

static void
an_interrupt_is_one(void **state)
{
    apart(typed_once);
    apart(told_alone);
    apart(terminal_ends);
}

static void
nothing_begins_after_an_interrupt(void **state)
{
    apart(while_planning);
}

static void
nohup_is_for_all(void **state)
{
    apart(without_terminal);
}

int
main(int argc, char **argv)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(counts_what_has_moved),
        cmocka_unit_test(an_interrupt_is_one),
        cmocka_unit_test(nothing_begins_after_an_interrupt),
        cmocka_unit_test(nohup_is_for_all),
    };

    if (argc > 2 && strcmp(argv[1], "move") == 0)
        return move(argv[argc - 1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
