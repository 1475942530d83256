/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: only the very process that has registered is killed.
 *
 * A record is "PID START-TIME:KIND PURPOSE", and its modification time is the
 * heartbeat.  A request is "PID DEADLINE".
 */
#include "config.h"
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "base/crash.h"
#include "base/fd.h"
#include "base/key-file.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "job-record.h"

#define GONE_AT_MOST  (2 * QM_S)
#define LONG_AGO      (30 * 24 * 3600 * QM_S)
#define BEAT_EVERY    (100 * QM_MS)
#define STAT_STARTED  22 /* field of /proc/PID/stat, counted from 1 */
#define AFTER_COMMAND 3  /* the field behind the command in parentheses */

/* Below /run/quickmig/vm/UUID. */
static const struct {
    const char *lock, *record, *request;
    qm_job_kind unrecorded;
} slots[] = {
    [QM_SLOT_GUEST] = {"lock", "worker", "go", QM_JOB_PLAIN},
    [QM_SLOT_DATA] = {"data-job.lock", "data-job-yields", "data-job-displaced",
                      QM_JOB_DATA_OTHER},
};

typedef struct {
    char *path, *text;
    qm_job_kind kind;
    pid_t pid;
    uint64_t started;
    const char *purpose; /* in @text */
} record;

static void
clear_record(record *r)
{
    g_free(r->path);
    g_free(r->text);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(record, clear_record)

char *
qm__slot_path(const uint8_t *uuid, qm_slot slot)
{
    return qm__vm_path(uuid, slots[slot].lock);
}

pid_t
qm__slot_holder(const uint8_t *uuid, qm_slot slot)
{
    g_autofree char *path = qm__slot_path(uuid, slot);
    pid_t pid;

    return qm__lock_holder(path, &pid, NULL) ? pid : 0;
}

/* When the process was started, in clock ticks since boot; with the process id
 * that names it for good.  0: there is none. */
static uint64_t
start_time(pid_t pid)
{
    g_autofree char *path = g_strdup_printf("/proc/%d/stat", (int) pid);
    g_autofree char *text = NULL;
    g_auto(GStrv) fields = NULL;
    const char *rest;

    if (!g_file_get_contents(path, &text, NULL, NULL))
        return 0;
    rest = strrchr(text, ')');
    if (rest == NULL)
        return 0;
    fields = g_strsplit(rest + 2, " ", -1);
    if (g_strv_length(fields) <= STAT_STARTED - AFTER_COMMAND)
        return 0;
    return g_ascii_strtoull(fields[STAT_STARTED - AFTER_COMMAND], NULL, 10);
}

/* --- the job's side ------------------------------------------------------ */

/* This process's job in QM_SLOT_GUEST. */
static struct {
    pid_t pid; /* 0: none */
    uint8_t uuid[QM_UUID_LEN];
    int64_t next_beat;
} own;

char *
qm__job_purpose(const char *target, const char *secret)
{
    return g_strjoin(" ", target, secret, NULL); /* NULL ends it */
}

bool
qm__job_register(const uint8_t *uuid, qm_job_kind kind, const char *purpose,
                 GError **error)
{
    const qm_job_row *row = qm__job_row(kind);
    g_autofree char *path = qm__vm_path(uuid, slots[row->slot].record);
    g_autofree char *text = NULL;

    qm__job_unregister(uuid, row->slot); /* one that was killed */
    if (row->record == NULL)
        return true;
    text = g_strdup_printf("%d %" PRIu64 ":%s %s\n", (int) getpid(),
                           start_time(getpid()), row->record,
                           purpose != NULL ? purpose : "");
    if (!qm__store_text(path, text, error))
        return false;
    if (row->slot == QM_SLOT_GUEST) {
        own.pid = getpid();
        memcpy(own.uuid, uuid, QM_UUID_LEN);
        qm__job_alive(uuid);
        QM_CRASH_POINT("registered");
    }
    return true;
}

/* A request to yield also concerns the next job, until its sender has ended. */
void
qm__job_unregister(const uint8_t *uuid, qm_slot slot)
{
    qm__note_remove(uuid, slots[slot].record);
    if (slot != QM_SLOT_GUEST)
        return;
    qm__note_remove(uuid, slots[slot].request);
    own.pid = 0;
}

/* The file's time is that of the monotonic clock: nobody sets that one. */
void
qm__job_busy(const uint8_t *uuid, int64_t time)
{
    g_autofree char *path = qm__vm_path(uuid, slots[QM_SLOT_GUEST].record);
    struct timespec heard[2];

    (void) clock_gettime(CLOCK_MONOTONIC, &heard[0]); /* cannot fail */
    heard[0].tv_sec += time / QM_S;
    heard[1] = heard[0];
    (void) utimensat(AT_FDCWD, path, heard, AT_SYMLINK_NOFOLLOW);
    own.next_beat = time < 0 ? INT64_MAX : qm__deadline_in(time + BEAT_EVERY);
}

void
qm__job_heartbeat(void)
{
    if (own.pid == getpid() && qm__passed(own.next_beat))
        qm__job_alive(own.uuid);
}

void
qm__job_alive(const uint8_t *uuid)
{
    qm__job_busy(uuid, 0);
}

void
qm__job_expendable(const uint8_t *uuid)
{
    qm__job_busy(uuid, -LONG_AGO);
}

bool
qm__job_is_asked(const uint8_t *uuid, qm_slot slot, int64_t *ret_deadline)
{
    g_autofree char *path = qm__vm_path(uuid, slots[slot].request);
    g_autofree char *text = NULL;
    int64_t deadline = 0;
    int pid = 0;

    if (!g_file_get_contents(path, &text, NULL, NULL))
        return false;
    (void) sscanf(text, "%d %" SCNd64, &pid, &deadline); /* both are optional */
    if (ret_deadline != NULL)
        *ret_deadline = deadline;
    return slot == QM_SLOT_GUEST ||
           (pid > 0 && pid == qm__slot_holder(uuid, QM_SLOT_GUEST));
}

/* --- reading a record ---------------------------------------------------- */

static bool
find_kind(const char *name, qm_slot slot, qm_job_kind *ret)
{
    for (qm_job_kind kind = 0; kind < QM_JOB_KINDS; kind++)
        if (qm__job_row(kind)->slot == slot &&
            g_strcmp0(qm__job_row(kind)->record, name) == 0) {
            *ret = kind;
            return true;
        }
    return false;
}

/* A dead worker's record stays, to show that it was interrupted. */
static bool
read_record(const uint8_t *uuid, qm_slot slot, record *r)
{
    char kind[16] = "";
    int pid = 0, end = 0;

    r->path = qm__vm_path(uuid, slots[slot].record);
    if (!g_file_get_contents(r->path, &r->text, NULL, NULL))
        return false;
    (void) sscanf(g_strchomp(r->text), "%d%n %" SCNu64 "%n:%15s%n", &pid, &end,
                  &r->started, &end, kind, &end); /* as far as it goes */
    r->pid = pid;
    r->purpose = r->text + end + (r->text[end] == ' ');
    if (pid <= 0 ||
        (slot == QM_SLOT_DATA && pid != qm__slot_holder(uuid, slot)))
        return false;
    return find_kind(kind, slot, &r->kind);
}

bool
qm__job_is_recorded(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, slots[QM_SLOT_GUEST].record);

    return g_file_test(path, G_FILE_TEST_EXISTS);
}

bool
qm__job_runs(const uint8_t *uuid, qm_job_kind kind)
{
    qm_slot slot = qm__job_row(kind)->slot;
    g_auto(record) r = {0};

    return read_record(uuid, slot, &r) && r.kind == kind &&
           r.pid == qm__slot_holder(uuid, slot);
}

/* --- ending a job -------------------------------------------------------- */

/* How long nothing was heard, µs; below 0: it is busy. */
static int64_t
silence_of(const char *path)
{
    struct timespec now;
    struct stat st;

    if (lstat(path, &st) < 0 || clock_gettime(CLOCK_MONOTONIC, &now) < 0)
        return INT64_MAX;
    return (now.tv_sec - st.st_mtim.tv_sec) * QM_S +
           (now.tv_nsec - st.st_mtim.tv_nsec) / 1000;
}

/* Only the very process that registered: ids are used again. */
static bool
kill_process(pid_t pid, uint64_t started)
{
    int fd = (int) syscall(SYS_pidfd_open, pid, 0);
    struct pollfd p = {.fd = fd, .events = POLLIN};
    bool ours;

    if (fd < 0)
        return false;
    /* The id cannot change hands while the descriptor is open. */
    ours = started != 0 && start_time(pid) == started &&
           syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0) == 0;
    if (ours)
        (void) poll(&p, 1, GONE_AT_MOST / QM_MS);
    (void) close(fd);
    return ours;
}

/* Another job may have been waiting for the lock, and have it by now. */
static bool
kill_job(const record *r)
{
    bool killed = kill_process(r->pid, r->started);
    g_autofree char *now = NULL;

    if (g_file_get_contents(r->path, &now, NULL, NULL) &&
        strcmp(g_strchomp(now), r->text) == 0)
        (void) unlink(r->path);
    return killed;
}

bool
qm__job_kill(const uint8_t *uuid, qm_slot slot)
{
    g_auto(record) r = {0};

    return read_record(uuid, slot, &r) && kill_job(&r);
}

/* Even an empty file asks a worker to finish, so a full /run is no obstacle. */
static bool
ask(const uint8_t *uuid, qm_slot slot, int64_t deadline)
{
    g_autofree char *path = qm__vm_path(uuid, slots[slot].request);
    g_auto(qm_fd) fd =
        open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (fd >= 0)
        (void) dprintf(fd, "%d %" PRIi64 "\n", (int) getpid(), deadline);
    return fd >= 0;
}

/* What is left to do to a pre-copy.  Its image_secret may be outdated. */
static qm_job_rule
refine_finish(const uint8_t *uuid, qm_slot slot, const record *r,
              const qm_contender *c)
{
    if (g_strcmp0(r->purpose, c->purpose) != 0)
        return QM_RULE_KILL;
    if (qm__job_is_asked(uuid, slot, NULL))
        return QM_RULE_WAIT_IF_ALIVE;
    return ask(uuid, slot, c->deadline) ? QM_RULE_FINISH : QM_RULE_KILL;
}

qm_job_rule
qm__job_contend(const uint8_t *uuid, qm_slot slot, const qm_contender *c)
{
    g_auto(record) r = {0};
    qm_job_rule rule;

    if (!read_record(uuid, slot, &r)) {
        rule = qm__job_row(slots[slot].unrecorded)->rules[c->who];
        return rule == QM_RULE_REFUSE && qm__slot_holder(uuid, slot) != 0
                   ? rule
                   : QM_RULE_WAIT;
    }
    rule = qm__job_row(r.kind)->rules[c->who];
    if (rule == QM_RULE_FINISH)
        rule = refine_finish(uuid, slot, &r, c);
    if (rule == QM_RULE_YIELD)
        (void) ask(uuid, slot, c->deadline); /* or it is killed afterwards */
    if (rule == QM_RULE_FINISH || rule == QM_RULE_YIELD)
        return rule;
    if (rule == QM_RULE_KILL ||
        (rule == QM_RULE_WAIT_IF_ALIVE && silence_of(r.path) >= c->silence))
        return kill_job(&r) ? QM_RULE_KILL : QM_RULE_WAIT;
    return QM_RULE_WAIT;
}
