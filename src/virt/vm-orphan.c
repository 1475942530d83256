/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * QEMU processes that libvirt does not know, or does not end.
 *
 * Unknown ones: libvirt forgets a running domain whose status it cannot read
 * when it starts (the file system was full, or libvirt is older than before),
 * and then says that there is none.  So nobody is told that a VM does not run
 * before its process was looked for, too.
 *
 * Orphans: a failed restore left them behind and libvirt does not know them.
 * They hold the disks' image locks, so that the VM could not be started.
 * Invariant: only a process is killed that (1) lives in our PID namespace,
 * (2) has this VM's UUID and waits for a saved state (-incoming), and (3) was
 * started after our restore began: its guest has never run.
 *
 * Hung ones, of a VM that is to be destroyed: (1) and the UUID.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
#include "base/each.h"
#include "base/fail.h"
#include "base/fd.h"
#include "base/proc.h"
#include "base/uuid-text.h"
#include "domain/scratch/scratch.h"
#include "vm-internal.h"
#include "base/timeouts.h"
#include "base/runtime.h"
#include "stall.h"

#define CMDLINE_MAX (1024 * 1024)
#define GONE_IN     (5 * QM_S)
#define PF_EXITING  4

int64_t
qm__boottime(void)
{
    struct timespec t = {0};

    (void) clock_gettime(CLOCK_BOOTTIME, &t); /* cannot fail */
    return t.tv_sec * QM_S + t.tv_nsec / 1000;
}

/* Why this thread's search of /proc has missed a process that may exist. */
static thread_local int missed;

/* Reads /proc/@pid/@name, NUL-terminated. */
static char *
read_proc(const char *pid, const char *name, size_t *ret_length)
{
    g_autofree char *path = g_build_filename("/proc", pid, name, NULL);
    g_autofree char *text = g_malloc(CMDLINE_MAX + 1);
    g_auto(qm_fd) fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd >= 0 ? qm__fd_read(fd, text, CMDLINE_MAX) : -1;

    if (n < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
        missed = errno;
    if (n <= 0)
        return NULL;
    text[n] = '\0';
    *ret_length = (size_t) n;
    return g_steal_pointer(&text);
}

/* A process that was killed has none any more, though a thread of it may still
 * wait for a disk that hangs, with a write in its hands: that one has it. */
static char *
read_cmdline(const char *pid, size_t *ret_length)
{
    char *text = read_proc(pid, "cmdline", ret_length);
    g_autofree char *path = NULL;

    if (text != NULL)
        return text;
    path = g_build_filename("/proc", pid, "task", NULL);
    QM_EACH_FILE (name, path) {
        g_autofree char *file = g_build_filename("task", name, "cmdline", NULL);

        if (text == NULL && strcmp(name, pid) != 0)
            text = read_proc(pid, file, ret_length);
    }
    return text;
}

/* The VM that a QEMU runs, as its command line tells. */
static bool
read_uuid(const char *pid, uint8_t *ret_uuid)
{
    size_t length;
    g_autofree char *text = read_cmdline(pid, &length);
    const char *p = text;

    for (; p != NULL && p < text + length; p += strlen(p) + 1) {
        const char *next = p + strlen(p) + 1;

        if (strcmp(p, "-uuid") == 0 && next < text + length)
            return uuid_parse(next, ret_uuid) == 0;
    }
    return false;
}

/* When the process was started, µs of CLOCK_BOOTTIME; 0: not known. */
static int64_t
started(const char *pid)
{
    long hertz = sysconf(_SC_CLK_TCK);

    return hertz > 0
               ? (int64_t) qm__proc_stat(pid, QM_STAT_STARTED) * (QM_S / hertz)
               : 0;
}

/* A QEMU of this VM, and (@loader) one that was started to load a saved
 * state? */
static bool
is_qemu(const char *pid, const char *uuid_text, bool loader)
{
    size_t length;
    g_autofree char *text = read_cmdline(pid, &length);
    bool ours = false, incoming = !loader;

    if (text == NULL)
        return false;
    for (const char *p = text; p < text + length; p += strlen(p) + 1) {
        const char *next = p + strlen(p) + 1;

        if (next < text + length && strcmp(p, "-uuid") == 0)
            ours = g_ascii_strcasecmp(next, uuid_text) == 0;
        else if (strcmp(p, "-incoming") == 0)
            incoming = true;
    }
    return ours && incoming;
}

/* In our PID namespace?  A container's processes show here, too. */
static bool
is_near(const char *pid)
{
    g_autofree char *path = g_build_filename("/proc", pid, "ns", "pid", NULL);
    g_autofree char *theirs = g_file_read_link(path, NULL);
    g_autofree char *mine = g_file_read_link("/proc/self/ns/pid", NULL);

    return mine != NULL && g_strcmp0(theirs, mine) == 0;
}

/* The processes of this host; NULL: see search_was_complete(). */
static GDir *
begin_search(void)
{
    GDir *dir = g_dir_open("/proc", 0, NULL);

    missed = dir != NULL ? 0 : errno != 0 ? errno : EIO;
    return dir;
}

static bool
search_was_complete(const char *whose, GError **error)
{
    return missed == 0 ||
           qm__fail(error, QM_ERROR_IO,
                    "domain %s: looking for its process in /proc: %s", whose,
                    g_strerror(missed));
}

bool
qm__vm_processes(GArray **ret_uuids, GError **error)
{
    g_autoptr(GArray) uuids = g_array_new(FALSE, FALSE, QM_UUID_LEN);
    g_autoptr(GDir) dir = begin_search();
    uint8_t uuid[QM_UUID_LEN];
    const char *name;

    while (dir != NULL && (name = g_dir_read_name(dir)) != NULL)
        if (g_ascii_isdigit(name[0]) && read_uuid(name, uuid) &&
            !qm__is_scratch(uuid) && is_near(name))
            g_array_append_vals(uuids, uuid, 1);
    if (!search_was_complete("?", error))
        return false;
    *ret_uuids = g_steal_pointer(&uuids);
    return true;
}

bool
qm__vm_process(const char *uuid_text, pid_t *ret_pid, GError **error)
{
    g_autoptr(GDir) dir = begin_search();
    const char *name;

    *ret_pid = 0;
    while (dir != NULL && *ret_pid == 0 &&
           (name = g_dir_read_name(dir)) != NULL)
        if (g_ascii_isdigit(name[0]) && is_qemu(name, uuid_text, false) &&
            is_near(name))
            *ret_pid = (pid_t) atoi(name);
    return *ret_pid != 0 || search_was_complete(uuid_text, error);
}

bool
qm__vm_has_process(const uint8_t *uuid, bool *ret, GError **error)
{
    pid_t pid;

    if (!qm__vm_process(QM_UUID_TEXT(uuid), &pid, error))
        return false;
    *ret = pid != 0;
    return true;
}

int64_t
qm__vm_started(const uint8_t *uuid)
{
    char number[16];
    pid_t pid;

    if (!qm__vm_process(QM_UUID_TEXT(uuid), &pid, NULL) || pid == 0)
        return 0;
    g_snprintf(number, sizeof number, "%d", (int) pid);
    return g_get_real_time() - (qm__boottime() - started(number));
}

/* Every monitor needs it, so the last search of /proc is remembered. */
static char *
find_qemu(const uint8_t *uuid)
{
    g_autofree char *last = qm__note_read(uuid, "qemu");
    char text[UUID_STR_LEN], *found;
    pid_t pid;

    uuid_unparse_lower(uuid, text);
    if (last != NULL && is_qemu(last, text, false) && is_near(last))
        return g_steal_pointer(&last);
    if (!qm__vm_process(text, &pid, NULL) || pid == 0)
        return NULL;
    found = g_strdup_printf("%d", (int) pid);
    (void) qm__note_write(uuid, "qemu", found, NULL); /* only a cache */
    return found;
}

bool
qm__vm_is_exiting(const uint8_t *uuid)
{
    g_autofree char *pid = qm__note_read(uuid, "qemu");

    return pid != NULL && (qm__proc_stat(pid, QM_STAT_FLAGS) & PF_EXITING) != 0;
}

/* The mode of a link in /proc/PID/fd is that of the descriptor. */
static bool
is_writable(const char *link)
{
    struct stat st;

    return lstat(link, &st) == 0 && (st.st_mode & S_IWUSR) != 0;
}

GStrv
qm__vm_open_files(const uint8_t *uuid, bool only_writable)
{
    g_autoptr(GStrvBuilder) files = g_strv_builder_new();
    g_autofree char *pid = find_qemu(uuid);
    g_autofree char *path = g_build_filename("/proc", pid, "fd", NULL);
    g_autoptr(GDir) dir = pid != NULL ? g_dir_open(path, 0, NULL) : NULL;
    const char *name;

    if (dir == NULL)
        return NULL;
    while ((name = g_dir_read_name(dir)) != NULL) {
        g_autofree char *link = g_build_filename(path, name, NULL);
        g_autofree char *file = g_file_read_link(link, NULL);

        if (file != NULL && file[0] == '/' &&
            (!only_writable || is_writable(link)))
            g_strv_builder_add(files, file);
    }
    return g_strv_builder_end(files);
}

/* @since: 0: whenever it was started, and whatever it does. */
static bool
kill_if(const char *pid, const char *uuid_text, int64_t since,
        qm_kill_reason reason)
{
    const int64_t tick = QM_S / 100 + 1; /* start times are cut to ticks */
    g_auto(qm_fd) fd = (int) syscall(SYS_pidfd_open, atoi(pid), 0);
    struct pollfd p = {.fd = fd, .events = POLLIN};
    bool killed;

    if (fd < 0)
        return false;
    /* The pidfd is open: the number cannot have gone to another process. */
    killed = is_qemu(pid, uuid_text, since != 0) && is_near(pid) &&
             (since == 0 || started(pid) >= since - tick) &&
             qm__kill_qemu(fd, reason);
    if (killed)
        (void) poll(&p, 1, (int) (GONE_IN / QM_MS)); /* gone, or will be */
    return killed;
}

static unsigned
kill_all(const char *uuid_text, int64_t since, qm_kill_reason reason)
{
    unsigned killed = 0;

    QM_EACH_FILE (name, "/proc")
        if (g_ascii_isdigit(name[0]))
            killed += kill_if(name, uuid_text, since, reason);
    return killed;
}

unsigned
qm__vm_kill_orphans(const char *uuid_text, int64_t since)
{
    return kill_all(uuid_text, MAX(since, 1), QM_KILL_LEFTOVER);
}

unsigned
qm__vm_kill(const uint8_t *uuid, qm_kill_reason reason)
{
    return kill_all(QM_UUID_TEXT(uuid), 0, reason);
}
