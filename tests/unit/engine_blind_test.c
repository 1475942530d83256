/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A stop while the vault is away is not kept from its end by a worker of
 * quickmigd, which waits for the same vault.
 */
#include "config.h"
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include "unit.h"
#include "engine/action/stop-steps.h"
#include "engine/job-record.h"

#define VAULT "/vm/vault"

static const uint8_t uuid[QM_UUID_LEN] = {0xb1, 1, 2, 3};
static char dir[] = "/tmp/qm-blind.XXXXXX";

/* A child that is the VM's worker, and has its lock until it is killed. */
static pid_t
start_worker(void)
{
    g_autofree char *path = qm__vm_path(uuid, "lock");
    int ready[2];
    char byte;
    pid_t pid;

    assert_int_equal(pipe(ready), 0);
    pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        qm_lock *lock;

        if (!qm__lock_take(path, "receive", qm__deadline_in(QM_S), &lock,
                           NULL) ||
            !qm__job_register(uuid, QM_JOB_RECEIVE, NULL, NULL))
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

static void
ends_the_worker(void **state)
{
    static int nobody; /* never looked into */
    qm_engine e = {.params = {.vault = VAULT,
                              .hypervisor = "test:///default",
                              .stop_action = QM_STOP_POWEROFF},
                   .action = "stop",
                   .cluster = (qm_cluster *) &nobody};
    qm_local note = {.name = "web"}; /* a start was cut off */
    qm_stopping s = {.e = &e};
    int status;
    pid_t pid;

    memcpy(note.uuid, uuid, sizeof note.uuid);
    CHECK_OK(qm__local_write(VAULT, &note, &err));
    pid = start_worker();
    qm__timeouts_for(10000, qm__now(), &e.t);
    s.vm = note;
    CHECK_OK(qm__stop_power_off(&s, &err));
    CHECK_OK(qm__stop_release(&s, &err));
    assert_true(s.done);
    assert_int_equal(waitpid(pid, &status, WNOHANG), pid);
    assert_true(WIFSIGNALED(status));
    qm__lock_release(e.lock);
    qm__vm_close(e.vm);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ends_the_worker),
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
