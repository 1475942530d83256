/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Whose memory is copied first when a whole node is stopped, and who is told at
 * once that it is in vain.
 */
#include "config.h"
#include <string.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>
#include <glib/gstdio.h>
#include "base/runtime.h"
#include "base/timeouts.h"
#include "engine/state/queue.h"
#include "unit.h"

#define NOW (1000 * QM_S)

static qm_turn_verdict
judge(const qm_wish *mine, const qm_wish *others, guint n)
{
    g_autoptr(GArray) list = g_array_new(FALSE, FALSE, sizeof(qm_wish));

    g_array_append_vals(list, others, n);
    return qm__turn_judge(mine, list, NOW);
}

static void
a_few_at_a_time(void **state)
{
    const qm_wish mine = {.deadline = NOW + 200 * QM_S, .need = 30 * QM_S};
    qm_wish going[QM_TURNS];

    for (guint i = 0; i < QM_TURNS; i++)
        going[i] = (qm_wish){.deadline = INT64_MAX, .going = true};
    assert_int_equal(judge(&mine, going, 0), QM_TURN_GO);
    assert_int_equal(judge(&mine, going, QM_TURNS - 1), QM_TURN_GO);
    assert_int_equal(judge(&mine, going, QM_TURNS), QM_TURN_WAIT);
}

/* Who has to be done first; of those the shorter ones, so that more come in
 * time.  Whoever waits without an end lets all others go first. */
static void
in_order(void **state)
{
    qm_wish others[QM_TURNS],
        mine = {.deadline = NOW + 200 * QM_S, .need = 30 * QM_S};
    const qm_wish patient = {.deadline = INT64_MAX};

    for (guint i = 0; i < QM_TURNS; i++)
        others[i] = mine;
    assert_int_equal(judge(&mine, others, QM_TURNS), QM_TURN_GO);
    others[0].need--;
    others[1].deadline--;
    assert_int_equal(judge(&mine, others, QM_TURNS), QM_TURN_GO);
    others[2].need--;
    others[3].need--;
    assert_int_equal(judge(&mine, others, QM_TURNS), QM_TURN_WAIT);
    assert_int_equal(judge(&patient, others, QM_TURNS), QM_TURN_WAIT);
}

/* 100 VMs of 16 GiB at 1 GB/s, and 225 s for each: who is last has all the time
 * to shut down. */
static void
what_is_in_vain_is_known_at_once(void **state)
{
    const qm_wish mine = {.deadline = NOW + 225 * QM_S, .need = 17 * QM_S};
    qm_wish others[99];
    unsigned waits = 0;

    for (guint n = 0; n < G_N_ELEMENTS(others); n++) {
        others[n] = (qm_wish){.deadline = NOW + 224 * QM_S, .need = 17 * QM_S};
        waits += judge(&mine, others, n + 1) == QM_TURN_WAIT;
    }
    assert_in_range(waits, 40, 50);
    assert_int_equal(judge(&mine, others, 99), QM_TURN_LATE);
    /* Later it is so for fewer. */
    others[0] = (qm_wish){.deadline = NOW + 16 * QM_S, .need = 17 * QM_S};
    assert_int_equal(judge(&others[0], others + 1, 3), QM_TURN_GO);
}

/* --- between processes --------------------------------------------------- */

static qm_turn *
ask(uint8_t number, qm_turn_verdict expected)
{
    const uint8_t uuid[QM_UUID_LEN] = {number};
    const qm_wish wish = {.deadline = INT64_MAX};
    qm_turn_verdict verdict;
    qm_turn *turn;

    CHECK_OK(qm__runtime_prepare(uuid, &err));
    CHECK_OK(qm__turn_ask(uuid, &turn, &err));
    CHECK_OK(qm__turn_look(turn, &wish, &verdict, &err));
    assert_int_equal(verdict, expected);
    return turn;
}

/* Takes a turn, says so, and waits to be killed. */
static pid_t
copier(uint8_t number)
{
    int ready[2];
    char byte;
    pid_t pid;

    assert_int_equal(pipe(ready), 0);
    pid = fork();
    if (pid == 0) {
        (void) ask(number, QM_TURN_GO);
        (void) !write(ready[1], "x", 1);
        for (;;)
            pause();
    }
    assert_int_equal(read(ready[0], &byte, 1), 1);
    (void) close(ready[0]);
    (void) close(ready[1]);
    return pid;
}

/* Only a waiter that is urgent lifts the bandwidth limits. */
static void
check_sharers(const qm_turn *turn)
{
    const qm_wish patient = {.deadline = INT64_MAX, .urgent_at = INT64_MAX};
    g_autoptr(qm_turn) waiter = ask(QM_TURNS + 1, QM_TURN_WAIT);
    qm_turn_verdict verdict;

    assert_int_equal(qm__turn_sharers(turn), 0);
    CHECK_OK(qm__turn_look(waiter, &patient, &verdict, &err));
    assert_int_equal(qm__turn_sharers(turn), 1 + QM_TURNS);
}

static void
the_dead_have_no_turn(void **state)
{
    const qm_wish wish = {.deadline = INT64_MAX};
    g_autofree char *dir = g_dir_make_tmp("turn.XXXXXX", NULL);
    const char *argv[] = {"rm", "-r", dir, NULL};
    qm_turn_verdict verdict;
    pid_t pids[QM_TURNS];
    qm_turn *turn;

    assert_true(g_setenv("QM_RUN_DIR", dir, TRUE));
    for (uint8_t i = 0; i < QM_TURNS; i++)
        pids[i] = copier(i);
    turn = ask(QM_TURNS, QM_TURN_WAIT);
    check_sharers(turn);
    for (int i = 0; i < QM_TURNS; i++) {
        assert_int_equal(kill(pids[i], SIGKILL), 0);
        assert_int_equal(waitpid(pids[i], NULL, 0), pids[i]);
        CHECK_OK(qm__turn_look(turn, &wish, &verdict, &err));
        assert_int_equal(verdict, QM_TURN_GO);
    }
    qm__turn_end(turn);
    g_unsetenv("QM_RUN_DIR");
    assert_true(g_spawn_sync(NULL, (char **) argv, NULL, G_SPAWN_SEARCH_PATH,
                             NULL, NULL, NULL, NULL, NULL, NULL));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_few_at_a_time),
        cmocka_unit_test(in_order),
        cmocka_unit_test(what_is_in_vain_is_known_at_once),
        cmocka_unit_test(the_dead_have_no_turn),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
