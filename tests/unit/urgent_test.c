/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Going first, and no longer than that: what a process must not leave behind in
 * its threads, and never gives to its children.
 */
#include "config.h"
#include "unit.h"
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>
#include <glib.h>
#include "base/urgent.h"

typedef struct {
    GAsyncQueue *go, *told;
} asked;

static gpointer
answer(gpointer data)
{
    asked *a = data;

    while (GPOINTER_TO_INT(g_async_queue_pop(a->go)) == 1)
        g_async_queue_push(a->told,
                           GINT_TO_POINTER(1 + (sched_getscheduler(0) &
                                                ~SCHED_RESET_ON_FORK)));
    return NULL;
}

static int
policy_of_thread(const asked *a)
{
    g_async_queue_push(a->go, GINT_TO_POINTER(1));
    return GPOINTER_TO_INT(g_async_queue_pop(a->told)) - 1;
}

static int
policy_of_child(void)
{
    int status;
    pid_t pid = fork();

    if (pid == 0)
        _exit(sched_getscheduler(0));
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WEXITSTATUS(status);
}

static gpointer
join(gpointer data)
{
    int before = sched_getscheduler(0);

    qm__urgent_join();
    assert_int_equal(before, SCHED_OTHER);
    return GINT_TO_POINTER(1 + (sched_getscheduler(0) & ~SCHED_RESET_ON_FORK));
}

static int
policy_of_new_thread(void)
{
    return GPOINTER_TO_INT(g_thread_join(g_thread_new("new", join, NULL))) - 1;
}

static bool
may_go_first(void)
{
    const struct sched_param first = {.sched_priority = 1}, usual = {0};

    return sched_setscheduler(0, SCHED_RR, &first) == 0 &&
           sched_setscheduler(0, SCHED_OTHER, &usual) == 0;
}

static void
test_all_threads_for_a_while(void **state)
{
    asked a = {g_async_queue_new(), g_async_queue_new()};
    int urgent = may_go_first() ? SCHED_RR : SCHED_OTHER;
    GThread *thread = g_thread_new("old", answer, &a);

    assert_int_equal(policy_of_thread(&a), SCHED_OTHER);
    assert_int_equal(policy_of_new_thread(), SCHED_OTHER);
    for (int i = 0; i < 2; i++) {
        qm__urgent_begin();
        qm__urgent_begin();
        assert_int_equal(sched_getscheduler(0) & ~SCHED_RESET_ON_FORK, urgent);
        assert_int_equal(policy_of_thread(&a), urgent);
        assert_int_equal(policy_of_new_thread(), urgent);
        assert_int_equal(policy_of_child(), SCHED_OTHER);
        qm__urgent_end();
        qm__urgent_end();
        assert_int_equal(sched_getscheduler(0), SCHED_OTHER);
        assert_int_equal(policy_of_thread(&a), SCHED_OTHER);
        assert_int_equal(policy_of_new_thread(), SCHED_OTHER);
    }
    g_async_queue_push(a.go, GINT_TO_POINTER(2));
    (void) g_thread_join(thread);
    g_async_queue_unref(a.go);
    g_async_queue_unref(a.told);
}

/* Somebody has given this thread another policy: it keeps it. */
static void
test_a_chosen_policy_stays(void **state)
{
    const struct sched_param usual = {0};

    assert_int_equal(sched_setscheduler(0, SCHED_BATCH, &usual), 0);
    qm__urgent_begin();
    assert_int_equal(sched_getscheduler(0), SCHED_BATCH);
    qm__urgent_end();
    assert_int_equal(sched_getscheduler(0), SCHED_BATCH);
    assert_int_equal(sched_setscheduler(0, SCHED_OTHER, &usual), 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_threads_for_a_while),
        cmocka_unit_test(test_a_chosen_policy_stays),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
