/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A worker is found and ended by the process that it is, and by nothing else.
 */
#include "config.h"
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "unit.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "engine/engine-private.h"
#include "engine/job-record.h"
#include "engine/migrate/vault/save-window.h"

static const uint8_t uuid[QM_UUID_LEN] = {1, 2, 3};
#define DEADLINE INT64_C(123456789012)

static char dir[] = "/tmp/qm-worker.XXXXXX";

static void (*while_waiting)(void); /* for a worker's end; NULL: nothing */

int __real_poll(struct pollfd *fds, nfds_t n, int timeout);
int __wrap_poll(struct pollfd *fds, nfds_t n, int timeout);

int
__wrap_poll(struct pollfd *fds, nfds_t n, int timeout)
{
    int ready = __real_poll(fds, n, timeout);

    if (while_waiting != NULL)
        while_waiting();
    return ready;
}

/* What clang makes of poll() with _FORTIFY_SOURCE. */
int __poll_chk(struct pollfd *fds, nfds_t n, int timeout, size_t size);

int
__poll_chk(struct pollfd *fds, nfds_t n, int timeout, size_t size)
{
    return __wrap_poll(fds, n, timeout);
}

/* A child that has its slot, and waits to be killed. */
static pid_t
start_job(qm_job_kind kind, const char *purpose)
{
    int ready[2];
    char byte;
    pid_t pid;

    assert_int_equal(pipe(ready), 0);
    pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        g_autofree char *path = qm__slot_path(uuid, qm__job_row(kind)->slot);
        qm_lock *lock;

        if (!qm__lock_take(path, "a job", qm__deadline_in(5 * QM_S), &lock,
                           NULL) ||
            !qm__job_register(uuid, kind, purpose, NULL))
            _exit(1);
        (void) !write(ready[1], "", 1);
        for (;;)
            (void) pause();
    }
    close(ready[1]);
    assert_int_equal(read(ready[0], &byte, 1), 1);
    close(ready[0]);
    return pid;
}

static qm_job_rule
contend(qm_slot slot, qm_newcomer who, const char *purpose, int64_t silence)
{
    return qm__job_contend(uuid, slot,
                           &(qm_contender){who, purpose, DEADLINE, silence});
}

/* @silence 0: in any case. */
static bool
reap(int64_t silence)
{
    return contend(QM_SLOT_GUEST,
                   silence == 0 ? QM_BY_START_OR_STOP : QM_BY_OTHER, NULL,
                   silence) == QM_RULE_KILL;
}

static qm_job_rule
migrate(qm_slot slot, const char *purpose)
{
    return contend(slot, QM_BY_MIGRATION, purpose, INT64_MAX);
}

static void
expect_killed(pid_t pid)
{
    int status;

    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), SIGKILL);
}

static void
test_reaped(void **state)
{
    pid_t pid = start_job(QM_JOB_RECEIVE, NULL);

    assert_true(reap(0));
    expect_killed(pid);
    assert_false(reap(0)); /* there is none */
}

static void
test_one_that_goes_on_is_left(void **state)
{
    pid_t pid = start_job(QM_JOB_RECEIVE, NULL);

    qm__job_alive(uuid);
    assert_false(reap(3600 * QM_S));
    assert_int_equal(waitpid(pid, NULL, WNOHANG), 0);
    assert_true(reap(0));
    expect_killed(pid);
}

static pid_t next;

static void
start_next(void)
{
    while_waiting = NULL;
    next = start_job(QM_JOB_RECEIVE, NULL);
}

/* It had been waiting for the first one's lock. */
static void
test_the_next_one_is_found(void **state)
{
    pid_t pid = start_job(QM_JOB_RECEIVE, NULL);

    while_waiting = start_next;
    assert_true(reap(0));
    expect_killed(pid);
    assert_true(reap(0));
    expect_killed(next);
}

/* It does what takes long, and must not be cut off. */
static void
test_a_busy_one_is_left(void **state)
{
    pid_t pid = start_job(QM_JOB_RECEIVE, NULL);

    qm__job_busy(uuid, 3600 * QM_S);
    g_usleep(2 * QM_MS);
    assert_false(reap(QM_MS));
    assert_int_equal(waitpid(pid, NULL, WNOHANG), 0);
    qm__job_alive(uuid);
    g_usleep(2 * QM_MS);
    assert_true(reap(QM_MS));
    expect_killed(pid);
}

static int64_t fake_time;

static int64_t
fake_clock(void)
{
    return fake_time;
}

static time_t
last_heard(void)
{
    g_autofree char *path = qm__vm_path(uuid, "worker");
    struct stat st;

    assert_int_equal(stat(path, &st), 0);
    return st.st_mtime;
}

/* By the heartbeat's file: is it within a minute of now? */
static bool
beats_after(int64_t time)
{
    fake_time += time;
    qm__job_heartbeat();
    return ABS(last_heard() - g_get_monotonic_time() / QM_S) < 60;
}

static void
test_heartbeat(void **state)
{
    pid_t pid = start_job(QM_JOB_RECEIVE, NULL);

    qm__set_clock(fake_clock);
    qm__job_busy(uuid, 600 * QM_S);
    assert_false(beats_after(700 * QM_S)); /* not for another process */
    assert_true(reap(0));
    expect_killed(pid);

    assert_true(qm__job_register(uuid, QM_JOB_RECEIVE, NULL, NULL));
    qm__job_busy(uuid, 600 * QM_S);
    assert_false(beats_after(500 * QM_S));
    assert_true(beats_after(200 * QM_S));
    qm__job_expendable(uuid);
    assert_false(beats_after(86400 * QM_S));
    qm__job_unregister(uuid, QM_SLOT_GUEST);
    qm__set_clock(NULL);
}

const uint8_t *__wrap_qm__engine_uuid(const qm_engine *e);

const uint8_t *
__wrap_qm__engine_uuid(const qm_engine *e)
{
    return uuid;
}

static void
test_precopy_finishes_when_asked(void **state)
{
    pid_t pid = start_job(QM_JOB_PRECOPY, "n2");
    static qm_engine e = {.migration.precopy = true};

    assert_false(qm__engine_may_finish(&e));
    assert_int_equal(migrate(QM_SLOT_GUEST, "n2"), QM_RULE_FINISH);
    assert_true(qm__engine_may_finish(&e));
    assert_true(reap(0));
    expect_killed(pid);
}

/* Its id belongs to somebody else by now. */
static void
test_another_process_is_left(void **state)
{
    g_autofree char *path = qm__vm_path(uuid, "worker");
    g_autofree char *text = NULL;
    pid_t pid = start_job(QM_JOB_RECEIVE, NULL);

    text = g_strdup_printf("%d 12345 \n", (int) pid);
    assert_true(g_file_set_contents(path, text, -1, NULL));
    assert_false(reap(0));
    assert_int_equal(waitpid(pid, NULL, WNOHANG), 0);
    assert_int_equal(kill(pid, SIGKILL), 0);
    expect_killed(pid);
}

static void
test_asked_to_finish(void **state)
{
    int64_t deadline;
    pid_t pid;

    assert_int_equal(migrate(QM_SLOT_GUEST, "n2"), QM_RULE_WAIT); /* none */
    pid = start_job(QM_JOB_PRECOPY, "n2 a");
    assert_false(qm__job_is_asked(uuid, QM_SLOT_GUEST, NULL));
    assert_int_equal(migrate(QM_SLOT_GUEST, "n2 a"), QM_RULE_FINISH);
    assert_true(qm__job_is_asked(uuid, QM_SLOT_GUEST, &deadline));
    assert_int_equal(deadline, DEADLINE);
    assert_int_equal(migrate(QM_SLOT_GUEST, "n2 a"), QM_RULE_WAIT);
    assert_true(reap(0));
    expect_killed(pid);
    /* The next one is not asked by what was left. */
    pid = start_job(QM_JOB_PRECOPY, "n2 a");
    assert_false(qm__job_is_asked(uuid, QM_SLOT_GUEST, NULL));
    assert_true(reap(0));
    expect_killed(pid);
}

/* If image_secret was changed meanwhile, its copy has the wrong encryption. */
static void
test_another_purpose_is_killed(void **state)
{
    static const char *const pairs[][2] = {
        {"n2", "n3"}, {"n2", "n2 a"}, {"n2 a", "n2"}, {"n2 a", "n2 b"}};

    for (size_t i = 0; i < G_N_ELEMENTS(pairs); i++) {
        pid_t pid = start_job(QM_JOB_PRECOPY, pairs[i][0]);

        assert_int_equal(migrate(QM_SLOT_GUEST, pairs[i][1]), QM_RULE_KILL);
        assert_false(qm__job_is_asked(uuid, QM_SLOT_GUEST, NULL));
        expect_killed(pid);
    }
}

static void
end_job(pid_t pid)
{
    assert_int_equal(kill(pid, SIGKILL), 0);
    expect_killed(pid);
}

static void
test_a_job_without_a_record_is_left(void **state)
{
    pid_t action = start_job(QM_JOB_STOP, NULL);
    pid_t restore = start_job(QM_JOB_DATA_OTHER, NULL);

    for (qm_newcomer who = 0; who < QM_NEWCOMERS; who++)
        assert_int_equal(contend(QM_SLOT_GUEST, who, NULL, 0), QM_RULE_WAIT);
    assert_int_equal(migrate(QM_SLOT_DATA, NULL), QM_RULE_REFUSE);
    assert_false(qm__job_kill(uuid, QM_SLOT_DATA));
    end_job(action);
    end_job(restore);
    assert_int_equal(migrate(QM_SLOT_DATA, NULL), QM_RULE_WAIT);
}

static void
test_a_backup_yields_while_the_migration_runs(void **state)
{
    g_autofree char *path = qm__slot_path(uuid, QM_SLOT_GUEST);
    pid_t pid = start_job(QM_JOB_DATA_BACKUP, NULL);
    qm_lock *lock;

    assert_true(qm__lock_take(path, "a migration", 0, &lock, NULL));
    assert_false(qm__job_is_asked(uuid, QM_SLOT_DATA, NULL));
    assert_int_equal(migrate(QM_SLOT_DATA, NULL), QM_RULE_YIELD);
    assert_true(qm__job_is_asked(uuid, QM_SLOT_DATA, NULL));
    qm__lock_release(lock);
    assert_false(qm__job_is_asked(uuid, QM_SLOT_DATA, NULL));
    assert_true(qm__job_kill(uuid, QM_SLOT_DATA));
    expect_killed(pid);
}

static void
test_damaged_note(void **state)
{
    g_autofree char *path = qm__vm_path(uuid, "worker");

    assert_true(g_file_set_contents(path, "-1 7 n2\n", -1, NULL));
    assert_false(reap(0));
    assert_true(g_file_set_contents(path, "", -1, NULL));
    assert_false(reap(0));
    assert_int_equal(migrate(QM_SLOT_GUEST, "n2"), QM_RULE_WAIT);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reaped),
        cmocka_unit_test(test_one_that_goes_on_is_left),
        cmocka_unit_test(test_the_next_one_is_found),
        cmocka_unit_test(test_a_busy_one_is_left),
        cmocka_unit_test(test_heartbeat),
        cmocka_unit_test(test_precopy_finishes_when_asked),
        cmocka_unit_test(test_another_process_is_left),
        cmocka_unit_test(test_asked_to_finish),
        cmocka_unit_test(test_another_purpose_is_killed),
        cmocka_unit_test(test_a_job_without_a_record_is_left),
        cmocka_unit_test(test_a_backup_yields_while_the_migration_runs),
        cmocka_unit_test(test_damaged_note),
    };
    int failed;

    if (mkdtemp(dir) == NULL || setenv("QM_RUN_DIR", dir, 1) != 0 ||
        !qm__runtime_prepare(uuid, NULL))
        return EXIT_FAILURE;
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    {
        g_autofree char *command = g_strdup_printf("rm -rf %s", dir);

        (void) !system(command);
    }
    return failed;
}
