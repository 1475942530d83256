/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * This process's entries; src/events/operations.c has their files.
 */
#include "config.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>
#include "base/daemon.h"
#include "base/fail.h"
#include "base/runtime.h"
#include "registry.h"
#include "base/key-file.h"
#include "base/plain.h"
#include "events/event-log.h"

#define PROGRESS_MAX 160 /* bytes */

struct qm_op_entry {
    char *path;
    int fd; /* holds the lock */
    bool cancelled;
};

G_LOCK_DEFINE_STATIC(own);
static GSList *own; /* qm_op_entry, the innermost first */

qm_op_entry *
qm__op_register(const char *operation, const char *subject)
{
    int64_t now = g_get_real_time();
    g_autofree char *dir = qm__ops_directory();
    g_autofree char *draft = g_build_filename(dir, ".XXXXXX", NULL);
    g_autofree char *text =
        g_strdup_printf("%d\n%" PRIi64 "\n%s\n%s", (int) getpid(), now,
                        operation, subject != NULL ? subject : "");
    g_autoptr(qm_op_entry) entry = NULL;
    int fd = qm__ops_prepare(dir)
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
    qm__op_remove(entry->path);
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
            qm__op_file(QM_OP_FILE_PROGRESS, ((qm_op_entry *) e->data)->path);

        (void) qm__store_text(path, line, NULL); /* only people read it */
    }
    G_UNLOCK(own);
}

bool
qm__op_limit(const qm_op_entry *entry, uint64_t bandwidth, const char *scope,
             GError **error)
{
    g_autofree char *text = g_strdup_printf("%" PRIu64 " %s", bandwidth, scope);
    g_autofree char *path = NULL;

    if (bandwidth == 0)
        return true;
    /* A node that was restarted in standby gets its reporter with undrain. */
    if (!qm__reporter_runs() && !g_str_has_prefix(scope, "to="))
        return qm__fail(error, QM_ERROR_REFUSED,
                        "--bandwidth needs quickmigd, which has not been "
                        "started on this node: use another node, or see "
                        "quickmig doctor");
    if (entry == NULL)
        return qm__fail(error, QM_ERROR_IO,
                        "cannot set --bandwidth: %s is full or read-only",
                        qm__run_dir());
    path = qm__op_file(QM_OP_FILE_LIMIT, entry->path);
    return qm__store_text(path, text, error);
}

static bool
is_cancelled(qm_op_entry *entry)
{
    g_autofree char *path = qm__op_file(QM_OP_FILE_CANCEL, entry->path);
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
    g_autofree char *entry = qm__op_file("", id),
                    *path = qm__op_file(QM_OP_FILE_CANCEL, id);

    if (g_file_test(entry, G_FILE_TEST_IS_REGULAR))
        (void) qm__store_text(path, "", NULL); /* else cancel times out */
}
