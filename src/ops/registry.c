/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A file gets its visible name only once it is locked and complete.  A visible
 * file without a lock therefore belongs to a dead process, and anyone may
 * remove it.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/runtime.h"
#include "base/each.h"
#include "registry.h"

#define FIELDS 4 /* one a line: pid, start time, operation, subject */

struct qm_op_entry {
    char *path;
    int fd; /* holds the lock */
};

static char *
directory(void)
{
    return g_build_filename(qm__run_dir(), "ops", NULL);
}

static bool
make_directory(const char *dir)
{
    return qm__runtime_prepare(NULL, NULL) &&
           (mkdir(dir, 0700) == 0 || errno == EEXIST);
}

qm_op_entry *
qm__op_register(const char *operation, const char *subject)
{
    int64_t now = g_get_real_time();
    g_autofree char *dir = directory();
    g_autofree char *draft = g_build_filename(dir, ".XXXXXX", NULL);
    g_autofree char *text =
        g_strdup_printf("%d\n%" PRIi64 "\n%s\n%s", (int) getpid(), now,
                        operation, subject != NULL ? subject : "");
    g_autoptr(qm_op_entry) entry = NULL;
    int fd = make_directory(dir)
                 ? g_mkstemp_full(draft, O_RDWR | O_CLOEXEC, 0600)
                 : -1;

    if (fd < 0)
        return NULL;
    entry = g_new0(qm_op_entry, 1);
    entry->fd = fd;
    entry->path = g_strdup_printf("%s/%d-%" PRIi64, dir, (int) getpid(), now);
    if (flock(fd, LOCK_EX | LOCK_NB) == 0 &&
        write(fd, text, strlen(text)) == (ssize_t) strlen(text) &&
        rename(draft, entry->path) == 0)
        return g_steal_pointer(&entry);
    (void) unlink(draft); /* it is never listed */
    return NULL;
}

void
qm__op_unregister(qm_op_entry *entry)
{
    if (entry == NULL)
        return;
    (void) unlink(entry->path); /* or the next listing removes it */
    (void) close(entry->fd);
    g_free(entry->path);
    g_free(entry);
}

static bool
is_locked(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    bool locked;

    if (fd < 0)
        return false;
    locked = flock(fd, LOCK_SH | LOCK_NB) < 0;
    if (!locked)
        (void) unlink(path); /* its process has died */
    (void) close(fd);
    return locked;
}

static void
add_entry(GArray *ops, const char *path)
{
    g_autofree char *text = NULL;
    g_auto(GStrv) fields = NULL;
    qm_running_op op;
    gint64 pid;

    if (!is_locked(path) || !g_file_get_contents(path, &text, NULL, NULL))
        return;
    fields = g_strsplit(text, "\n", FIELDS);
    if (g_strv_length(fields) != FIELDS ||
        !g_ascii_string_to_signed(fields[0], 10, 1, INT32_MAX, &pid, NULL))
        return;
    op = (qm_running_op){.pid = (int) pid,
                         .since_us = g_ascii_strtoll(fields[1], NULL, 10),
                         .operation = g_strdup(fields[2]),
                         .subject =
                             fields[3][0] != '\0' ? g_strdup(fields[3]) : NULL};
    g_array_append_val(ops, op);
}

static void
clear_op(gpointer p)
{
    qm_running_op *op = p;

    g_free(op->operation);
    g_free(op->subject);
}

static gint
oldest_first(gconstpointer a, gconstpointer b)
{
    const qm_running_op *x = a, *y = b;

    return (x->since_us > y->since_us) - (x->since_us < y->since_us);
}

GArray *
qm__ops_running(void)
{
    GArray *ops = g_array_new(FALSE, FALSE, sizeof(qm_running_op));
    g_autofree char *path = directory();

    g_array_set_clear_func(ops, clear_op);
    QM_EACH_FILE (name, path) {
        g_autofree char *file = g_build_filename(path, name, NULL);

        if (name[0] != '.')
            add_entry(ops, file);
    }
    g_array_sort(ops, oldest_first);
    return ops;
}

int
qm__ops_watch(void)
{
    g_autofree char *dir = directory();
    int fd = make_directory(dir) ? inotify_init1(IN_NONBLOCK | IN_CLOEXEC) : -1;

    if (fd < 0 || inotify_add_watch(
                      fd, dir, IN_MOVED_TO | IN_CLOSE_WRITE | IN_DELETE) >= 0)
        return fd;
    (void) close(fd); /* nothing was written */
    return -1;
}
