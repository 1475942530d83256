/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A file gets its visible name only once it is locked and complete.  A visible
 * file without a lock therefore belongs to a dead process, and anyone may
 * remove it.  Hidden files have its progress, a request to cancel it, and the
 * lists of the other nodes.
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
#include "base/key-file.h"
#include "base/plain.h"
#include "base/timeouts.h"
#include "events/event-log.h"

#define FIELDS   4 /* one a line: pid, start time, operation, subject */
#define PROGRESS ".progress-"
#define CANCEL   ".cancel-"
/* Has the time until which it is valid, then a key file. */
#define OF_NODE      ".node-"
#define VALID        (60 * QM_S)
#define PROGRESS_MAX 160 /* bytes */
#define EXPORTED_MAX 64

struct qm_op_entry {
    char *path;
    int fd; /* holds the lock */
    bool cancelled;
};

static const qm_key keys[] = {
    QM_KEY("operation", qm_running_op, operation, .required = true),
    QM_KEY("subject", qm_running_op, subject),
    QM_KEY("progress", qm_running_op, progress),
    QM_KEY("since_us", qm_running_op, since_us),
    {0},
};

G_LOCK_DEFINE_STATIC(own);
static GSList *own; /* qm_op_entry, the innermost first */

/* @entry: its ID or path. */
static char *
side_file(const char *prefix, const char *entry)
{
    g_autofree char *id = g_path_get_basename(entry);

    return g_strconcat(qm__run_dir(), "/ops/", prefix, id, NULL);
}

/* If that fails, the next listing does it. */
static void
remove_entry(const char *path)
{
    g_autofree char *progress = side_file(PROGRESS, path),
                    *cancel = side_file(CANCEL, path);

    (void) unlink(progress);
    (void) unlink(cancel);
    (void) unlink(path);
}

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
        rename(draft, entry->path) == 0) {
        G_LOCK(own);
        own = g_slist_prepend(own, entry);
        G_UNLOCK(own);
        return g_steal_pointer(&entry);
    }
    (void) unlink(draft); /* it is never listed */
    return NULL;
}

void
qm__op_unregister(qm_op_entry *entry)
{
    if (entry == NULL)
        return;
    G_LOCK(own);
    own = g_slist_remove(own, entry);
    G_UNLOCK(own);
    remove_entry(entry->path);
    (void) close(entry->fd);
    g_free(entry->path);
    g_free(entry);
}

void
qm__op_show_progress(const char *text)
{
    g_autofree char *line = qm__one_line(g_strndup(text, PROGRESS_MAX));

    G_LOCK(own);
    for (const GSList *e = own; e != NULL; e = e->next) {
        g_autofree char *path =
            side_file(PROGRESS, ((qm_op_entry *) e->data)->path);

        (void) qm__store_text(path, line, NULL); /* only people read it */
    }
    G_UNLOCK(own);
}

static bool
is_cancelled(qm_op_entry *entry)
{
    g_autofree char *path = side_file(CANCEL, entry->path);
    g_autofree char *id = g_path_get_basename(entry->path);

    if (!entry->cancelled && g_file_test(path, G_FILE_TEST_EXISTS)) {
        entry->cancelled = true;
        (void) qm__ev_post(QM_EV_CANCEL, id, NULL, QM_CANCEL_ACCEPTED);
    }
    return entry->cancelled;
}

bool
qm__op_cancel_requested(void)
{
    bool requested = false;

    G_LOCK(own);
    for (const GSList *e = own; e != NULL; e = e->next)
        requested |= is_cancelled(e->data);
    G_UNLOCK(own);
    return requested;
}

void
qm__op_request_cancel(const char *id)
{
    g_autofree char *entry = side_file("", id), *path = side_file(CANCEL, id);

    if (g_file_test(entry, G_FILE_TEST_IS_REGULAR))
        (void) qm__store_text(path, "", NULL); /* else cancel times out */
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
        remove_entry(path); /* its process has died */
    (void) close(fd);
    return locked;
}

static void
add_entry(GArray *ops, const char *path)
{
    g_autofree char *text = NULL, *progress = side_file(PROGRESS, path);
    g_auto(GStrv) fields = NULL;
    qm_running_op op;
    gint64 pid;

    if (!is_locked(path) || !g_file_get_contents(path, &text, NULL, NULL))
        return;
    fields = g_strsplit(text, "\n", FIELDS);
    if (g_strv_length(fields) != FIELDS ||
        !g_ascii_string_to_signed(fields[0], 10, 1, INT32_MAX, &pid, NULL))
        return;
    op = (qm_running_op){.id = g_path_get_basename(path),
                         .node = qm__ev_self(),
                         .local = true,
                         .pid = (int) pid,
                         .since_us = g_ascii_strtoll(fields[1], NULL, 10),
                         .operation = g_strdup(fields[2]),
                         .subject =
                             fields[3][0] != '\0' ? g_strdup(fields[3]) : NULL};
    (void) g_file_get_contents(progress, &op.progress, NULL, NULL);
    g_array_append_val(ops, op);
}

static void
clear_op(gpointer p)
{
    qm_running_op *op = p;

    qm__keys_clear(keys, op);
    g_free(op->id);
    g_free(op->node);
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

char *
qm__ops_export(void)
{
    g_autoptr(GArray) ops = qm__ops_running();
    g_autoptr(GKeyFile) file = g_key_file_new();

    g_array_set_size(ops, MIN(ops->len, EXPORTED_MAX));
    QM_EACH_ITEM (const qm_running_op, op, ops)
        qm__keys_put(file, op->id, keys, op);
    return g_key_file_to_data(file, NULL, NULL);
}

void
qm__ops_import(const char *node, const char *text)
{
    g_autofree char *path = side_file(OF_NODE, node),
                    *draft = side_file(".draft-", node);
    g_autofree char *dated =
        g_strdup_printf("%" PRIi64 "\n%s", qm__deadline_in(VALID), text);

    if (*text == '\0' || !qm__store_text(draft, dated, NULL) ||
        rename(draft, path) != 0)
        (void) unlink(path);
}

static void
add_imported(GArray *ops, const char *node)
{
    g_autofree char *path = side_file(OF_NODE, node), *text = NULL;
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_auto(GStrv) ids = NULL;
    char *rest;

    if (!g_file_get_contents(path, &text, NULL, NULL) ||
        qm__passed(g_ascii_strtoll(text, &rest, 10)) ||
        !g_key_file_load_from_data(file, rest, strlen(rest), G_KEY_FILE_NONE,
                                   NULL))
        return;
    ids = g_key_file_get_groups(file, NULL);
    for (char **id = ids; *id != NULL; id++) {
        qm_running_op op = {.id = g_strdup(*id), .node = g_strdup(node)};

        if (qm__keys_get(file, *id, keys, &op))
            g_array_append_val(ops, op);
        else
            clear_op(&op);
    }
}

GArray *
qm__ops_of_cluster(void)
{
    g_autofree char *dir = directory();
    GArray *ops = qm__ops_running();

    QM_EACH_FILE (name, dir)
        if (g_str_has_prefix(name, OF_NODE))
            add_imported(ops, name + strlen(OF_NODE));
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
