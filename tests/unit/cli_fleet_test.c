/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Several moves at a time, and what becomes of them when somebody interrupts
 * the command.  The resource's name selects what each stand-in for a move does.
 */
#include "config.h"
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/timeouts.h"
#include "ops/move/move-batch.h"
#include "terminal/terminal.h"
#include "terminal/interrupt.h"
#include "unit.h"

#define PATIENCE (20 * QM_S)
#define AGAIN    (QM_S) /* for an interrupt that is told twice */

static cli_options options = {.op.move_timeout = -1};
static pid_t command; /* the process that runs the batch */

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
    (void) kill(command, SIGINT);
    return await_interrupts(2, AGAIN) == 1 ? 0 : 1;
}

static int
move(const char *resource)
{
    if (strcmp(resource, "ctrl-c") == 0)
        return heed();
    if (strcmp(resource, "told") == 0) {
        cli_interrupt_mind();
        (void) kill(command, SIGTERM);
        return await_interrupts(1, PATIENCE) == 1 ? 0 : 1;
    }
    if (strcmp(resource, "group") == 0) {
        cli_interrupt_mind();
        (void) kill(0, SIGINT);
        return await_interrupts(2, AGAIN) == 1 ? 0 : 1;
    }
    if (strcmp(resource, "crash") == 0)
        (void) raise(SIGKILL);
    if (strcmp(resource, "nohup") == 0)
        return cli_interrupt_outlives() ? 0 : 1;
    return strcmp(resource, "good") == 0 ? 0 : 4;
}

static bool
move_in_child(const qm_op_context *ctx, const qm_move_request *request)
{
    return move(request->vm) == 0;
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
     char *(*choose)(const qm_batch *batch, const qm_batch_move *next),
     qm_batch *batch)
{
    const qm_batch_options one_at_a_time = {.parallel = 1,
                                            .move = move_in_child};

    command = getpid();
    cli_connect_terminal(&options);
    *batch = (qm_batch){0};
    if (!qm__batch_init(batch, &options.op, &one_at_a_time, false, NULL))
        _exit(1);
    batch->choose = choose;
    for (; *resources != NULL; resources++)
        qm__batch_add(batch, *resources, NULL);
    return qm__batch_run(batch);
}

static bool
some_fail(void)
{
    static const char *const resources[] = {"good", "bad", "good", NULL};
    g_auto(qm_batch) batch = {0};

    return goes(resources, NULL, &batch) && batch.failed == 1 &&
           qm__batch_moved(&batch) == 2;
}

/* The move hears of Ctrl-C by the terminal, and from the batch: that is one.
 * The next one is not begun. */
static bool
typed_once(void)
{
    static const char *const resources[] = {"ctrl-c", "good", NULL};
    g_auto(qm_batch) batch = {0};

    return !goes(resources, NULL, &batch) && batch.failed == 0 &&
           qm__batch_moved(&batch) == 1;
}

static bool
told_alone(void)
{
    static const char *const resources[] = {"told", "good", NULL};
    g_auto(qm_batch) batch = {0};

    return !goes(resources, NULL, &batch) && qm__batch_moved(&batch) == 1;
}

static char *
choose_and_interrupt(const qm_batch *batch, const qm_batch_move *next)
{
    (void) raise(SIGINT);
    return g_strdup("n2");
}

static bool
while_planning(void)
{
    static const char *const resources[] = {"good", NULL};
    g_auto(qm_batch) batch = {0};

    return !goes(resources, choose_and_interrupt, &batch) &&
           batch.failed == 0 && qm__batch_moved(&batch) == 0;
}

static bool
without_terminal(void)
{
    static const char *const resources[] = {"nohup", NULL};
    g_auto(qm_batch) batch = {0};

    (void) signal(SIGHUP, SIG_IGN);
    return goes(resources, NULL, &batch) && qm__batch_moved(&batch) == 1;
}

static bool
terminal_ends(void)
{
    cli_interrupt_mind();
    (void) raise(SIGHUP);
    (void) raise(SIGTERM);
    return cli_interrupted() == 1;
}

/* A terminal signals the whole process group, the launcher included. */
static bool
typed_for_all(void)
{
    static const char *const resources[] = {"group", "good", NULL};
    g_auto(qm_batch) batch = {0};

    return !goes(resources, NULL, &batch) && batch.failed == 0 &&
           qm__batch_moved(&batch) == 1;
}

static bool
one_crashes(void)
{
    static const char *const resources[] = {"crash", "good", NULL};
    g_auto(qm_batch) batch = {0};

    return goes(resources, NULL, &batch) && batch.failed == 1 &&
           qm__batch_moved(&batch) == 1;
}

static void
counts_what_has_moved(void **state)
{
    apart(some_fail);
    apart(one_crashes);
}

static void
an_interrupt_is_one(void **state)
{
    apart(typed_once);
    apart(typed_for_all);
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
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(counts_what_has_moved),
        cmocka_unit_test(an_interrupt_is_one),
        cmocka_unit_test(nothing_begins_after_an_interrupt),
        cmocka_unit_test(nohup_is_for_all),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
