/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A file gets its visible name only once it is locked and complete.  A visible
 * file without a lock therefore belongs to a dead process, and anyone may
 * remove it.  Hidden files have its progress, its bandwidth limit, a request to
 * cancel it, and the lists of the other nodes.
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
#include "base/each.h"
#include "base/key-file.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "event-log.h"
#include "operations.h"

#define FIELDS 4 /* one a line: pid, start time, operation, subject */
/* Has the time until which it is valid, then a key file. */
#define OF_NODE      ".node-"
#define VALID        (60 * QM_S)
#define EXPORTED_MAX 64

static const qm_key keys[] = {
    QM_KEY("operation", qm_running_op, operation, .required = true),
    QM_KEY("subject", qm_running_op, subject),
    QM_KEY("progress", qm_running_op, progress),
    QM_KEY("limit", qm_running_op, limit),
    QM_KEY("since_us", qm_running_op, since_us),
    {0},
};

char *
qm__op_file(const char *prefix, const char *entry)
{
    g_autofree char *id = g_path_get_basename(entry);

    return g_strconcat(qm__run_dir(), "/ops/", prefix, id, NULL);
}

void
qm__op_remove(const char *path)
{
    g_autofree char *progress = qm__op_file(QM_OP_FILE_PROGRESS, path),
                    *cancel = qm__op_file(QM_OP_FILE_CANCEL, path),
                    *limit = qm__op_file(QM_OP_FILE_LIMIT, path);

    (void) unlink(limit);
    (void) unlink(progress);
    (void) unlink(cancel);
    (void) unlink(path);
}

char *
qm__ops_directory(void)
{
    return g_build_filename(qm__run_dir(), "ops", NULL);
}

bool
qm__ops_prepare(const char *dir)
{
    return qm__runtime_prepare(NULL, NULL) &&
           (mkdir(dir, 0700) == 0 || errno == EEXIST);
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
        qm__op_remove(path); /* its process has died */
    (void) close(fd);
    return locked;
}

static void
add_entry(GArray *ops, const char *path)
{
    g_autofree char *text = NULL,
                    *progress = qm__op_file(QM_OP_FILE_PROGRESS, path);
    g_autofree char *limit = qm__op_file(QM_OP_FILE_LIMIT, path);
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
    (void) g_file_get_contents(limit, &op.limit, NULL, NULL);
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
    g_autofree char *path = qm__ops_directory();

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
    g_autofree char *path = qm__op_file(OF_NODE, node),
                    *draft = qm__op_file(".draft-", node);
    g_autofree char *dated =
        g_strdup_printf("%" PRIi64 "\n%s", qm__deadline_in(VALID), text);

    if (*text == '\0' || !qm__store_text(draft, dated, NULL) ||
        rename(draft, path) != 0)
        (void) unlink(path);
}

static void
add_imported(GArray *ops, const char *node)
{
    g_autofree char *path = qm__op_file(OF_NODE, node), *text = NULL;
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
    g_autofree char *dir = qm__ops_directory();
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
    g_autofree char *dir = qm__ops_directory();
    int fd =
        qm__ops_prepare(dir) ? inotify_init1(IN_NONBLOCK | IN_CLOEXEC) : -1;

    if (fd < 0 || inotify_add_watch(
                      fd, dir, IN_MOVED_TO | IN_CLOSE_WRITE | IN_DELETE) >= 0)
        return fd;
    (void) close(fd); /* nothing was written */
    return -1;
}
