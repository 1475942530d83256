/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Runs the migration test, one at a time, and keeps its result until the node
 * reboots.  Below /run/quickmig/migration-test are its lock, its result, and
 * while it runs the scratch domain's disk and FIFOs.
 */
#include "config.h"
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/fd.h"
#include "base/key-file.h"
#include "base/reason.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "domain/scratch/scratch.h"
#include "hints/job.h"
#include "image/stream.h"
#include "pacemaker/patch.h"
#include "migration-test.h"

#define AT_MOST    (60 * QM_S)
#define CALL       (10 * QM_S)
#define DISK_SIZE  (1 << 20) /* bytes */
#define REASON_MAX 400       /* bytes */
#define GROUP      "test"

typedef struct {
    qm_rehearsal_state state;
    int64_t time;
    char *reason;
    char *programs; /* see stamp_programs() */
} stored;

static const qm_key keys[] = {
    QM_KEY("state", stored, state, .required = true),
    QM_KEY("time", stored, time),
    QM_KEY("reason", stored, reason),
    QM_KEY("programs", stored, programs),
    {0},
};

static char *
path_of(const char *file)
{
    return g_build_filename(qm__run_dir(), "migration-test", file, NULL);
}

/* Changes with each update.  Version numbers do not: distributions backport. */
static char *
stamp_programs(void)
{
    struct utsname host = {0};
    g_autofree char *qemu = g_strconcat(
        "/usr/bin/qemu-system-", uname(&host) == 0 ? host.machine : "", NULL);
    const char *const files[] = {
        qemu,
        "/usr/libexec/qemu-kvm",
        "/usr/sbin/libvirtd",
        "/usr/sbin/virtqemud",
        QM_PATCH_TOOL,
        QM_LIBEXECDIR "/quickmig/quickmig-pcmk",
        "/run/libvirt/qemu/driver.pid", /* a restart reads qemu.conf again */
    };
    GString *stamp = g_string_new(NULL);
    struct stat s;

    for (size_t i = 0; i < G_N_ELEMENTS(files); i++)
        if (stat(files[i], &s) == 0)
            g_string_append_printf(stamp, "%lld.%ld ",
                                   (long long) s.st_ctim.tv_sec,
                                   s.st_ctim.tv_nsec);
    return g_string_free(stamp, FALSE);
}

static qm_rehearsal *
take_result(stored *s)
{
    g_autofree char *now = stamp_programs();
    qm_rehearsal *r = g_new0(qm_rehearsal, 1);

    r->state = s->state;
    r->time = s->time;
    r->reason = g_steal_pointer(&s->reason);
    r->outdated = g_strcmp0(s->programs, now) != 0;
    qm__keys_clear(keys, s);
    return r;
}

qm_rehearsal *
qm__migration_test_load(void)
{
    g_autofree char *path = path_of("result");
    stored s = {0};

    if (qm__keys_load(path, GROUP, keys, &s))
        return take_result(&s);
    qm__keys_clear(keys, &s);
    return NULL;
}

/* --- the scratch domain -------------------------------------------------- */

static bool
open_scratch(int64_t deadline, qm_lock **ret_lock, qm_vm **ret_vm,
             GError **error)
{
    g_autofree char *dir = path_of(NULL), *lock = path_of("lock");
    g_auto(qm_fd) fd = -1;
    uint8_t uuid[QM_UUID_LEN];

    if (!qm__runtime_prepare(NULL, error))
        return false;
    /* QEMU's user has to reach the disk.  A failure shows at the lock. */
    (void) mkdir(dir, 0700);
    fd = open(dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0)
        (void) fchmod(fd, 0711);
    qm__scratch_uuid(QM_SCRATCH_MIGRATION, uuid);
    return qm__lock_take(lock, "the migration test", deadline, ret_lock,
                         error) &&
           qm__vm_open(NULL, uuid, qm__deadline_in(CALL), ret_vm, error);
}

static void
remove_scratch(qm_vm *vm)
{
    g_autofree char *dir = path_of(NULL), *disk = path_of("disk");

    qm__fifo_sweep(dir);
    if (qm__vm_destroy(vm, QM_KILL_LEFTOVER, qm__deadline_in(CALL), NULL))
        (void) unlink(disk); /* else the next sweep tries again */
}

void
qm__migration_test_sweep(void)
{
    g_autofree char *disk = path_of("disk");
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vm) vm = NULL;

    if (g_file_test(disk, G_FILE_TEST_EXISTS) &&
        open_scratch(0, &lock, &vm, NULL))
        remove_scratch(vm);
}

static bool
start_scratch(qm_vm *vm, int64_t deadline, GError **error)
{
    g_autofree char *disk = path_of("disk");
    g_autofree char *xml = qm__scratch_for_migration(disk);
    g_auto(qm_fd) fd = -1;
    uid_t user;
    gid_t group;

    remove_scratch(vm);
    if (!qm__vm_qemu_user(vm, deadline, &user, &group, error))
        return false;
    fd = open(disk, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0 || ftruncate(fd, DISK_SIZE) != 0 || fchown(fd, user, group) != 0)
        return qm__fail(error, QM_ERROR_IO, "creating %s: %m", disk);
    return qm__vm_create(vm, xml, false, deadline, error);
}

/* --- the test ------------------------------------------------------------ */

/* Only so can a QEMU be noticed and ended when libvirt has lost it. */
static bool
find_process(GError **error)
{
    uint8_t uuid[QM_UUID_LEN];

    qm__scratch_uuid(QM_SCRATCH_MIGRATION, uuid);
    return qm__vm_started(uuid) != 0 ||
           qm__fail(error, QM_ERROR_MISMATCH,
                    "a domain's QEMU cannot be found by its command line");
}

/* Returns the state, and a reason in @why unless all is well. */
static qm_rehearsal_state
test(qm_vm *vm, GError **why)
{
    int64_t deadline = qm__deadline_in(AT_MOST);
    g_autofree char *dir = path_of(NULL);
    bool slow, overlaps;

    if (!qm__cib_test_patch(deadline, &slow, why))
        return QM_REHEARSAL_FAILED;
    if (!start_scratch(vm, deadline, why))
        return QM_REHEARSAL_UNVERIFIED;
    if (!find_process(why) ||
        !qm__migration_try(vm, dir, deadline, &overlaps, why))
        return QM_REHEARSAL_FAILED;
    if (!overlaps)
        g_set_error(why, QM_ERROR, QM_ERROR_UNSUPPORTED, QM_NO_OVERLAP,
                    "this node");
    else if (slow)
        g_set_error(why, QM_ERROR, QM_ERROR_UNSUPPORTED,
                    "Pacemaker applies a patch only to an exact version of the "
                    "CIB, so move and drain have to retry in a busy cluster");
    return QM_REHEARSAL_PASSED;
}

qm_rehearsal *
qm__migration_test_run(void)
{
    g_autofree char *path = path_of("result");
    stored s = {QM_REHEARSAL_UNVERIFIED, g_get_real_time(), NULL, NULL};
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vm) vm = NULL;
    g_autoptr(GError) why = NULL;
    bool opened = open_scratch(qm__deadline_in(AT_MOST), &lock, &vm, &why);

    s.programs = stamp_programs();
    if (opened) {
        void (*before)(int) = signal(SIGPIPE, SIG_IGN);

        s.state = test(vm, &why);
        (void) signal(SIGPIPE, before);
        remove_scratch(vm);
    }
    if (why != NULL) {
        g_autofree char *line = qm__reason_tidy(why->message, NULL, NULL);

        s.reason = qm__reason_fit(line, REASON_MAX);
    }
    if (lock != NULL) /* without a result the test is repeated */
        (void) qm__keys_save(path, GROUP, keys, &s, NULL);
    return take_result(&s);
}
