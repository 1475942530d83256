/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which processes count as left behind by a failed restore, and what is said
 * of one that libvirt does not know.  This program is its own QEMU: started
 * with arguments, it waits to be killed.
 */
#include "config.h"
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uuid/uuid.h>
#include "base/timeouts.h"
#include "unit.h"
#include "virt/vm-internal.h"
#include "virt/stall.h"
#include "vault_fixture.h"
#include "base/runtime.h"

#define OURS   "aaaaaaaa-bbbb-4ccc-8ddd-e7e7e7e7e7e7"
#define OTHERS "aaaaaaaa-bbbb-4ccc-8ddd-e8e8e8e8e8e8"

#define HALF_DEAD "-half-dead"

static const char *self;

/* Returns when it has been executed. */
static pid_t
start(const char *uuid, const char *last)
{
    int ready[2];
    char byte;
    pid_t pid;

    assert_int_equal(pipe(ready), 0);
    pid = fork();
    if (pid == 0) {
        dup2(ready[1], 1);
        execl(self, "qemu", "-S", "-uuid", uuid, last, "defer", NULL);
        _exit(1);
    }
    close(ready[1]);
    assert_int_equal(read(ready[0], &byte, 1), 1);
    close(ready[0]);
    return pid;
}

static void
need_pidfd(void)
{
    int fd = (int) syscall(SYS_pidfd_open, getpid(), 0);

    if (fd < 0)
        skip(); /* old valgrinds do not know it */
    close(fd);
}

static bool
is_alive(pid_t pid)
{
    return waitpid(pid, NULL, WNOHANG) == 0;
}

static void
end(pid_t pid)
{
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
}

static void
test_kill(void **state)
{
    int64_t since = qm__boottime();
    pid_t orphan, other, running;

    need_pidfd();
    orphan = start(OURS, "-incoming");
    other = start(OTHERS, "-incoming");
    running = start(OURS, "-daemonize");
    assert_int_equal(qm__vm_kill_orphans(OURS, since), 1);
    assert_false(is_alive(orphan));
    assert_true(is_alive(other));
    assert_true(is_alive(running));
    assert_int_equal(qm__vm_kill_orphans(OURS, since), 0);
    end(other);
    end(running);
}

/* One that was there before our restore began is not ours. */
static void
test_older(void **state)
{
    pid_t older = start(OURS, "-incoming");
    int64_t since = qm__boottime() + QM_S; /* start times are cut to ticks */

    assert_int_equal(qm__vm_kill_orphans(OURS, since), 0);
    assert_true(is_alive(older));
    end(older);
}

/* The last resort makes no difference, but for the VM. */
static void
test_last_resort(void **state)
{
    pid_t loader, other, running;
    uuid_t uuid;

    need_pidfd();
    assert_int_equal(uuid_parse(OURS, uuid), 0);
    loader = start(OURS, "-incoming");
    other = start(OTHERS, "-incoming");
    running = start(OURS, "-daemonize");
    assert_int_equal(qm__vm_kill(uuid, QM_KILL_REQUESTED), 2);
    assert_false(is_alive(loader));
    assert_false(is_alive(running));
    assert_true(is_alive(other));
    assert_int_equal(qm__vm_kill(uuid, QM_KILL_REQUESTED), 0);
    end(other);
}

/* libvirt forgets a domain whose status it cannot read.  Its QEMU runs on:
 * that is not "not running"; and ending the VM ends it. */
static void
test_forgotten(void **state)
{
    int64_t late = qm__deadline_in(20 * QM_S);
    g_autoptr(qm_vm) vm = NULL;
    qm_vm_state now = QM_VM_ENDING;
    uuid_t uuid;
    pid_t qemu;

    need_pidfd();
    assert_int_equal(uuid_parse(OURS, uuid), 0);
    CHECK_OK(qm__vm_open("test:///default", uuid, late, &vm, &err));
    qemu = start(OURS, "-daemonize");
    CHECK_FAILS(qm__vm_get_state(vm, late, &now, &err), QM_ERROR_MISMATCH);
    assert_int_equal(now, QM_VM_ENDING);
    assert_true(is_alive(qemu));
    CHECK_OK(qm__vm_destroy(vm, QM_KILL_REQUESTED, late, &err));
    assert_false(is_alive(qemu));
    CHECK_OK(qm__vm_get_state(vm, late, &now, &err));
    assert_int_equal(now, QM_VM_NONE);
}

/* With one free descriptor, /proc can be listed, but nothing in it read. */
static void
test_few_descriptors(void **state)
{
    pid_t qemu = start(OURS, "-daemonize");
    g_autoptr(GArray) all = NULL;
    struct rlimit before, few;
    int next = dup(STDIN_FILENO);
    bool runs = true;
    uuid_t uuid;

    assert_int_equal(uuid_parse(OURS, uuid), 0);
    assert_int_equal(close(next), 0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    for (int spare = 0; spare <= 1; spare++) {
        bool one, any;

        few = (struct rlimit){(rlim_t) (next + spare), before.rlim_max};
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &few), 0);
        one = qm__vm_has_process(uuid, &runs, NULL);
        any = qm__vm_processes(&all, NULL);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
        assert_false(one);
        assert_false(any);
    }
    CHECK_OK(qm__vm_has_process(uuid, &runs, &err));
    assert_true(runs);
    end(qemu);
    CHECK_OK(qm__vm_has_process(uuid, &runs, &err));
    assert_false(runs);
}

/* A thread that hangs in the kernel outlives the process's first one: what it
 * has begun to write may still land. */
static void
test_half_dead(void **state)
{
    int64_t late = qm__deadline_in(20 * QM_S);
    g_autoptr(qm_vm) vm = NULL;
    qm_vm_state now = QM_VM_ENDING;
    uuid_t uuid;
    pid_t qemu;

    need_pidfd();
    assert_int_equal(uuid_parse(OURS, uuid), 0);
    CHECK_OK(qm__vm_open("test:///default", uuid, late, &vm, &err));
    qemu = start(OURS, HALF_DEAD);
    CHECK_FAILS(qm__vm_get_state(vm, late, &now, &err), QM_ERROR_MISMATCH);
    end(qemu);
    CHECK_OK(qm__vm_get_state(vm, late, &now, &err));
    assert_int_equal(now, QM_VM_NONE);
}

/* Like a QEMU that waits for NFS in exit(), a zombie has no arguments. */
static void
test_exiting(void **state)
{
    pid_t qemu = start(OURS, "-daemonize");
    siginfo_t info;
    uuid_t uuid;

    g_setenv("QM_RUN_DIR", ((fixture *) *state)->dir, TRUE);
    assert_int_equal(uuid_parse(OURS, uuid), 0);
    CHECK_OK(qm__runtime_prepare(uuid, &err));
    g_strfreev(qm__vm_open_files(uuid, false)); /* as a monitor does */
    assert_false(qm__vm_is_exiting(uuid));
    kill(qemu, SIGKILL);
    assert_int_equal(waitid(P_PID, (id_t) qemu, &info, WEXITED | WNOWAIT), 0);
    assert_int_equal(qm__vm_started(uuid), 0);
    assert_true(qm__vm_is_exiting(uuid));
    end(qemu);
    assert_false(qm__vm_is_exiting(uuid));
}

/* In the child: only this thread is left. */
static void *
go_on_alone(void *first)
{
    (void) pthread_join(*(pthread_t *) first, NULL);
    (void) !write(1, "x", 1);
    (void) pause(); /* until it is killed */
    return NULL;
}

static void
die_by_half(void)
{
    static pthread_t first, other;

    first = pthread_self();
    assert_int_equal(pthread_create(&other, NULL, go_on_alone, &first), 0);
    pthread_exit(NULL);
}

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_kill),
        cmocka_unit_test(test_older),
        cmocka_unit_test(test_last_resort),
        cmocka_unit_test(test_forgotten),
        cmocka_unit_test(test_few_descriptors),
        cmocka_unit_test(test_half_dead),
        cmocka_unit_test_setup_teardown(test_exiting, fixture_set_up_empty,
                                        fixture_tear_down),
    };

    if (argc > 1) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (strcmp(argv[4], HALF_DEAD) == 0)
            die_by_half();
        (void) !write(1, "x", 1);
        pause();
        return 0;
    }
    self = argv[0];
    return cmocka_run_group_tests(tests, NULL, NULL);
}
