/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The log is the union of three files.  Receivers have their own, because their
 * URLs are secret.  A third one in /run takes what a full disk refuses.
 *
 * Invariant: what qm__ev_log_trim() keeps depends only on the events, so nodes
 * that have exchanged theirs end up with the same log.
 */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include "base/each.h"
#include "base/fail.h"
#include "base/fd.h"
#include "base/key-file.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "event-log.h"

#define KEPT      4000       /* of each quota */
#define SLACK     500        /* lines too many before a rewrite */
#define FILE_MAX  (32 << 20) /* while no reporter compacts it */
#define LOCK_TIME QM_S
#define RETRY     (5 * QM_S)

typedef enum { EVENTS, RECEIVERS, OVERFLOW, FILES } log_file;

static int64_t retry_at; /* of a rewrite that has failed; 0: none has */

/* FILES: the directory. */
static char *
path_of(log_file which)
{
    static const char *const names[FILES + 1] = {"log", "receivers"};

    return which == OVERFLOW ? qm__ev_run_path("overflow/log")
                             : g_build_filename(qm__state_dir(), "events",
                                                names[which], NULL);
}

static log_file
file_of(const qm_ev *ev)
{
    return ev->type == QM_EV_RECEIVER ? RECEIVERS : EVENTS;
}

char *
qm__ev_run_path(const char *name)
{
    return g_build_filename(qm__run_dir(), "events", name, NULL);
}

bool
qm__ev_log_init(const char *self, GError **error)
{
    g_autofree char *dir = path_of(FILES), *name = qm__ev_run_path("self");
    g_autofree char *overflow = qm__ev_run_path("overflow");

    if (!qm__runtime_prepare(NULL, error))
        return false;
    (void) g_mkdir_with_parents(dir, 0700); /* one of the two will do */
    (void) g_mkdir_with_parents(overflow, 0700);
    return qm__store_text(name, self, error);
}

char *
qm__ev_self(void)
{
    g_autofree char *path = qm__ev_run_path("self");
    char *name;

    return g_file_get_contents(path, &name, NULL, NULL)
               ? name
               : g_strdup(g_get_host_name());
}

/* --- reading ------------------------------------------------------------- */

/* False: it exists, but cannot be read. */
static bool
read_file(log_file which, GPtrArray *log)
{
    g_autofree char *path = path_of(which), *text = NULL;
    g_autoptr(GError) why = NULL;
    size_t length;

    if (!g_file_get_contents(path, &text, &length, &why))
        return why->code == G_FILE_ERROR_NOENT;
    for (size_t at = 0, n; at < length; at += n + 1) {
        qm_ev *ev;

        n = strcspn(text + at, "\n"); /* a crash may have left zeros */
        text[at + n] = '\0';
        if (n > 0 && (ev = qm__ev_parse(text + at)) != NULL)
            g_ptr_array_add(log, ev);
    }
    return true;
}

/* The overflow comes first: a rewrite moves its events to the others. */
static GPtrArray *
read_all(bool *ret_whole)
{
    GPtrArray *log =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__ev_free);

    *ret_whole = true;
    for (int which = OVERFLOW; which >= EVENTS; which--)
        *ret_whole &= read_file((log_file) which, log);
    return log;
}

static int
by_time(gconstpointer a, gconstpointer b)
{
    const qm_ev *x = *(qm_ev *const *) a, *y = *(qm_ev *const *) b;

    return x->time_us != y->time_us ? (x->time_us > y->time_us ? 1 : -1)
                                    : strcmp(x->id, y->id);
}

/* Commands, migrations and receipts have their own, so they displace no
 * incident. */
static unsigned
quota_of(const qm_ev *ev)
{
    return ev->topic == QM_TOPIC_COMMAND     ? 1
           : ev->topic == QM_TOPIC_RECEIPT   ? 2
           : ev->topic == QM_TOPIC_MIGRATION ? 3
                                             : 0;
}

bool
qm__ev_log_trim(GPtrArray *log)
{
    g_autoptr(GHashTable) seen = g_hash_table_new(g_str_hash, g_str_equal);
    unsigned counts[4] = {0}, before = log->len;
    bool secret = false;

    g_ptr_array_sort(log, by_time);
    for (guint i = log->len; i-- > 0;) {
        qm_ev *ev = log->pdata[i];
        bool receiver = ev->type == QM_EV_RECEIVER;
        char *identity = receiver ? ev->key : ev->id;

        if (!g_hash_table_contains(seen, identity) &&
            (receiver || counts[quota_of(ev)]++ < KEPT)) {
            g_hash_table_add(seen, identity);
            continue;
        }
        secret |= receiver;
        g_ptr_array_remove_index(log, i);
    }
    return secret || before - log->len > SLACK;
}

int64_t
qm__ev_log_complete_since(const GPtrArray *log)
{
    const qm_ev *first =
        log->len > 0 ? log->pdata[log->len - MIN(log->len, KEPT)] : NULL;

    return first != NULL ? first->time_us : INT64_MAX;
}

GPtrArray *
qm__ev_log_load(void)
{
    bool whole;
    GPtrArray *log = read_all(&whole);

    (void) qm__ev_log_trim(log);
    return log;
}

GHashTable *
qm__ev_open(const GPtrArray *log)
{
    GHashTable *open = g_hash_table_new(g_str_hash, g_str_equal);

    QM_EACH_IN (qm_ev, ev, log) {
        if (ev->level >= QM_LEVEL_WARNING)
            g_hash_table_insert(open, ev->key, ev);
        else if (ev->level == QM_LEVEL_END)
            g_hash_table_remove(open, ev->key);
    }
    return open;
}

int
qm__ev_log_watch(void)
{
    const uint32_t mask = IN_MODIFY;
    g_autofree char *dir = path_of(FILES),
                    *overflow = qm__ev_run_path("overflow");
    g_auto(qm_fd) fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);

    return fd >= 0 && inotify_add_watch(fd, dir, mask) >= 0 &&
                   inotify_add_watch(fd, overflow, mask) >= 0
               ? fcntl(fd, F_DUPFD_CLOEXEC, 0)
               : -1;
}

/* --- writing ------------------------------------------------------------- */

/* NULL: it is busy, or no reporter has run in this boot. */
static qm_lock *
lock_log(void)
{
    g_autofree char *path = qm__ev_run_path("log.lock");
    qm_lock *lock = NULL;

    (void) qm__lock_take(path, "the event log", qm__deadline_in(LOCK_TIME),
                         &lock, NULL);
    return lock;
}

static bool
rewrite(log_file which, const GPtrArray *log)
{
    g_autoptr(GString) text = g_string_new(NULL);
    g_autofree char *path = path_of(which);

    QM_EACH_IN (const qm_ev, ev, log)
        if (file_of(ev) == which)
            g_string_append_printf(text, "%s\n", ev->line);
    return g_file_set_contents_full(path, text->str, -1,
                                    G_FILE_SET_CONTENTS_CONSISTENT |
                                        G_FILE_SET_CONTENTS_DURABLE,
                                    0600, NULL);
}

/* Even a rewrite that fails counts as a change, after which this is called. */
GPtrArray *
qm__ev_log_compact(void)
{
    g_autoptr(qm_lock) lock = lock_log();
    g_autofree char *overflow = path_of(OVERFLOW);
    bool whole;
    GPtrArray *log = read_all(&whole);
    bool due =
        qm__ev_log_trim(log) || g_file_test(overflow, G_FILE_TEST_EXISTS);

    if (!qm__passed(retry_at))
        return log;
    retry_at = 0;
    if (!due)
        return log;
    if (whole && lock != NULL && rewrite(RECEIVERS, log) &&
        rewrite(EVENTS, log))
        (void) unlink(overflow); /* there may be none */
    else
        retry_at = qm__deadline_in(RETRY);
    return log;
}

bool
qm__ev_log_wants_retry(void)
{
    return retry_at != 0 && qm__passed(retry_at);
}

/* The line before may be torn, so this one also begins with a newline. */
static bool
append(log_file which, const qm_ev *ev)
{
    g_autofree char *path = path_of(which);
    g_autofree char *text = g_strconcat("\n", ev->line, "\n", NULL);
    g_auto(qm_fd) fd = open(
        path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) != 0)
        return false;
    errno = ENOSPC;
    return st.st_size < FILE_MAX &&
           write(fd, text, strlen(text)) == (ssize_t) strlen(text) &&
           (which != RECEIVERS || fdatasync(fd) == 0);
}

/* An agent must not wait long, so it also writes without the lock. */
bool
qm__ev_log_add(const qm_ev *ev, GError **error)
{
    g_autoptr(qm_lock) lock = lock_log();

    return append(file_of(ev), ev) || append(OVERFLOW, ev) ||
           qm__fail(error, QM_ERROR_IO, "cannot write to %s/events: %s",
                    qm__state_dir(), g_strerror(errno));
}

bool
qm__ev_post(qm_ev_type type, const char *subject, const char *node,
            const char *detail)
{
    g_autoptr(qm_ev) ev =
        qm__ev_new(g_get_real_time(), type, subject, node, detail);

    return qm__ev_log_add(ev, NULL);
}

void
qm__ev_resolve(qm_ev_type type, const char *subject, const char *detail)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GHashTable) open = qm__ev_open(log);
    g_autofree char *key = qm__ev_key(type, subject);

    if (g_hash_table_contains(open, key))
        (void) qm__ev_post(type, subject, NULL,
                           detail); /* else it stays open */
}
