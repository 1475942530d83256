/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * I/O with deadlines.  Opening a FIFO stands in for a call that hangs.
 */
#include "config.h"
#include <errno.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>
#include "unit.h"
#include "base/io-spares.h"
#include "base/share.h"
#include "base/timeouts.h"
#include "ops/diagnose/cluster-status.h"
#include "virt/health-report.h"

static char *lock_path, *fifo;

static bool
is_locked(void)
{
    struct flock lock = {.l_type = F_WRLCK};
    int fd = open(lock_path, O_RDWR);

    assert_int_equal(fcntl(fd, F_OFD_GETLK, &lock), 0);
    close(fd);
    return lock.l_type != F_UNLCK;
}

static bool
is_unlocked_within(int64_t time)
{
    int64_t deadline = qm__deadline_in(time);

    while (is_locked() && !qm__passed(deadline))
        g_usleep(QM_MS);
    return !is_locked();
}

static qm_share *
hang_with_lock(int *ret_fd)
{
    qm_share *s = qm__share_new_for_disk(fifo, INT64_MAX);
    struct flock lock = {.l_type = F_WRLCK};

    *ret_fd = qm__share_openat(s, AT_FDCWD, lock_path, O_RDWR | O_CREAT, 0600);
    g_assert_cmpint(qm__share_lock(s, *ret_fd, F_OFD_SETLK, &lock), ==, 0);
    qm__share_set_deadline(s, qm__deadline_in(300 * QM_MS));
    g_assert_cmpint(qm__share_openat(s, AT_FDCWD, fifo, O_WRONLY, 0), ==, -1);
    g_assert_cmpint(errno, ==, ETIMEDOUT);
    return s;
}

static void
expect_lock_until_call_ends(void)
{
    assert_false(is_unlocked_within(200 * QM_MS));
    close(open(fifo, O_RDONLY));
    assert_true(is_unlocked_within(30 * QM_S));
}

static void
lock_outlasts_close(void **state)
{
    int fd;
    qm_share *s = hang_with_lock(&fd);

    assert_int_equal(qm__share_close(s, fd), -1);
    qm__share_free(s);
    expect_lock_until_call_ends();
}

/* As Pacemaker ends an action, whose output it reads to the end. */
static void
lock_outlasts_process_group(void **state)
{
    int output[2], fd, status;
    char byte;

    assert_int_equal(pipe(output), 0);
    if (fork() == 0) {
        setpgid(0, 0);
        hang_with_lock(&fd);
        kill(-getpid(), SIGKILL);
    }
    close(output[1]);
    assert_int_equal(read(output[0], &byte, 1), 0);
    assert_true(wait(&status) > 0 && WTERMSIG(status) == SIGKILL);
    expect_lock_until_call_ends();
}

static void
session_continues_after_late_call(void **state)
{
    int fd, reader;
    g_autoptr(qm_share) s = hang_with_lock(&fd);
    char text[8];

    assert_int_equal(qm__share_pwrite(s, fd, "dropped", 8, 0), -1);
    reader = open(fifo, O_RDONLY);
    qm__share_set_deadline(s, INT64_MAX);
    assert_int_equal(qm__share_pwrite(s, fd, "ok", 3, 0), 3);
    assert_int_equal(qm__share_pread(s, fd, text, sizeof text, 0), 3);
    assert_string_equal(text, "ok");
    assert_int_equal(read(reader, text, 1), 0); /* the late file was closed */
    assert_int_equal(qm__share_close(s, fd), 0);
    assert_false(is_locked());
    close(reader);
}

static int64_t
run_getpid(const qm_io_call *call, void *data)
{
    return getpid();
}

/* Starts a process that locks the file and exits, with or without a call that
 * hangs.  Returns its helper. */
static pid_t
helper_of_process(int nice, bool hangs)
{
    int result[2], fd, status;
    pid_t helper = 0;

    assert_int_equal(pipe(result), 0);
    if (fork() == 0) {
        qm_share *s = qm__share_new_for_disk(fifo, INT64_MAX);

        setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + nice);
        helper = (pid_t) qm__share_call(s, &(qm_io_call){.run = run_getpid},
                                        NULL, NULL);
        qm__share_free(s);
        if (hangs)
            hang_with_lock(&fd);
        _exit(write(result[1], &helper, sizeof helper) != sizeof helper);
    }
    close(result[1]);
    assert_int_equal(read(result[0], &helper, sizeof helper), sizeof helper);
    close(result[0]);
    assert_true(wait(&status) > 0 && status == 0 && helper > 0);
    return helper;
}

static int
queued_bytes(void)
{
    int queued;

    assert_int_equal(ioctl(qm__io_spares_fd(), TIOCOUTQ, &queued), 0);
    return queued;
}

static void
await_spare(void)
{
    int64_t deadline = qm__deadline_in(30 * QM_S);

    while (queued_bytes() == 0)
        assert_true(qm__poll_again(QM_MS, deadline));
}

/* It is the last test: the earlier ones run without spares. */
static void
processes_share_helpers(void **state)
{
    pid_t first, second;

    qm__io_spares_open();
    first = helper_of_process(0, false);
    await_spare();
    assert_int_equal(helper_of_process(0, true), first);

    /* It is no spare while its call hangs, and then has no lock any more. */
    assert_false(is_unlocked_within(200 * QM_MS));
    assert_int_equal(queued_bytes(), 0);
    expect_lock_until_call_ends();
    await_spare();
    assert_int_not_equal(helper_of_process(1, false), first);
    assert_int_equal(helper_of_process(0, false), first);

    await_spare();
    kill(first, SIGSTOP);
    second = helper_of_process(0, false);
    assert_int_not_equal(second, first);
    kill(first, SIGKILL);

    await_spare();
    kill(second, SIGKILL);
    assert_int_not_equal(helper_of_process(0, false), second);
}

static void
mounts_are_found(void **state)
{
    g_autoptr(GPtrArray) m = qm__mounts_parse(
        "1 0 0:1 / / rw - 9p root rw\n"
        "2 1 0:2 / /vm rw shared:1 - autofs systemd-1 rw\n"
        "3 2 0:3 / /vm rw shared:2 master:3 - nfs4 nas:/vm rw\n"
        "4 3 8:1 / /vm/local rw - ext4 /dev/sda1 rw\n"
        "5 1 0:5 / /a\\040b rw - fuse.bindfs /v rw\n"
        "damaged - \n");

    assert_string_equal(qm__mounts_find(m, "/vm/a")->source, "nas:/vm");
    assert_int_equal(qm__mounts_find(m, "/a b")->kind, QM_FS_FUSE);
    assert_null(qm__mounts_find(m, "/vm/local/a"));
    assert_null(qm__mounts_find(m, "/vms"));
}

static void
stalls_are_reported(void **state)
{
    g_autoptr(GString) r = g_string_new("1 bad=paused:%zz");
    g_autofree char *text = NULL, *fallback = NULL;

    qm__health_report_add_stall(r, "web", QM_GUEST_NO_STORAGE, "a db=good/1");
    assert_int_equal(qm__health_report_stall(r->str, "web", QM_S, &text),
                     QM_GUEST_NO_STORAGE);
    assert_string_equal(text, "a db=good/1");
    assert_int_equal(qm__health_report_find(r->str, "db", 1, QM_S),
                     QM_GUEST_UNKNOWN);
    assert_int_equal(qm__health_report_stall(r->str, "web", 999 * QM_S, NULL),
                     QM_GUEST_UNKNOWN);
    qm__health_report_stall(r->str, "bad", QM_S, &fallback);
    assert_string_equal(fallback, "paused by an I/O error");
}

static qm_guest_health
health_after(qm_guest_health stall, qm_state state, uint64_t generation)
{
    g_autoptr(GString) entries = g_string_new(NULL);
    g_autoptr(GHashTable) nodes =
        g_hash_table_new_full(g_str_hash, g_str_equal, NULL, g_free);
    qm_vm_report vm = {.target = &(qm_vm_ref){.resource = (char *) "web"},
                       .record = {.state = state,
                                  .generation = generation,
                                  .owner.name = "n1"}};

    qm__health_report_add_stall(entries, "web", stall, "why");
    qm__health_report_add(entries, "web", 4, stall);
    g_hash_table_insert(
        nodes, (char *) "n1",
        qm__health_report_format(entries->str, g_get_real_time()));
    return qm__vm_health(nodes, &vm);
}

static void
pause_ends_with_its_generation(void **state)
{
    assert_int_equal(health_after(QM_GUEST_IO_ERROR, QM_STATE_RUNNING, 4),
                     QM_GUEST_IO_ERROR);
    assert_int_equal(health_after(QM_GUEST_IO_ERROR, QM_STATE_RUNNING, 5),
                     QM_GUEST_UNKNOWN);
    assert_int_equal(health_after(QM_GUEST_IO_ERROR, QM_STATE_SAVED, 4),
                     QM_GUEST_UNKNOWN);
    assert_int_equal(health_after(QM_GUEST_NO_STORAGE, QM_STATE_RUNNING, 5),
                     QM_GUEST_NO_STORAGE);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lock_outlasts_close),
        cmocka_unit_test(lock_outlasts_process_group),
        cmocka_unit_test(session_continues_after_late_call),
        cmocka_unit_test(mounts_are_found),
        cmocka_unit_test(stalls_are_reported),
        cmocka_unit_test(pause_ends_with_its_generation),
        cmocka_unit_test(processes_share_helpers),
    };
    g_autofree char *dir = g_dir_make_tmp("share-XXXXXX", NULL);
    int failed;

    lock_path = g_build_filename(dir, "lock", NULL);
    fifo = g_build_filename(dir, "fifo", NULL);
    g_assert_cmpint(mkfifo(fifo, 0600), ==, 0);
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    unlink(lock_path);
    unlink(fifo);
    rmdir(dir);
    return failed;
}
