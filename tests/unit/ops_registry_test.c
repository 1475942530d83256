/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * An operation is listed exactly as long as it and its process last.
 */
#include "config.h"
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>
#include "ops/registry.h"
#include "unit.h"

static guint
count(void)
{
    g_autoptr(GArray) ops = qm__ops_running();

    return ops->len;
}

static void
listed_while_it_runs(void **state)
{
    qm_op_entry *entry = qm__op_register("vault edit", "two\nlines");
    g_autoptr(GArray) ops = qm__ops_running();
    const qm_running_op *op;

    assert_int_equal(ops->len, 1);
    op = &g_array_index(ops, qm_running_op, 0);
    assert_string_equal(op->operation, "vault edit");
    assert_string_equal(op->subject, "two\nlines");
    assert_int_equal(op->pid, getpid());
    assert_int_equal(count(), 1); /* listing did not drop the lock */
    qm__op_unregister(entry);
    assert_int_equal(count(), 0);
}

static void
vanishes_with_its_process(void **state)
{
    struct pollfd watch = {.fd = qm__ops_watch(), .events = POLLIN};
    char events[4096];
    pid_t pid = fork();

    assert_true(pid >= 0);
    if (pid == 0) {
        (void) qm__op_register("balance", NULL);
        (void) raise(SIGSTOP);
        _exit(1);
    }
    assert_int_equal(waitpid(pid, NULL, WUNTRACED), pid);
    assert_int_equal(count(), 1);
    assert_true(read(watch.fd, events, sizeof events) > 0);
    assert_int_equal(poll(&watch, 1, 0), 0);
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    assert_int_equal(poll(&watch, 1, 10000), 1);
    assert_int_equal(count(), 0);
    assert_int_equal(close(watch.fd), 0);
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(listed_while_it_runs),
        cmocka_unit_test(vanishes_with_its_process),
    };
    g_autofree char *dir = g_dir_make_tmp("qm-registry-XXXXXX", NULL);
    g_autofree char *remove = g_strconcat("rm -r ", dir, NULL);
    int failed;

    if (dir == NULL || !g_setenv("QM_RUN_DIR", dir, TRUE))
        return 1;
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    return !g_spawn_command_line_sync(remove, NULL, NULL, NULL, NULL) || failed;
}
