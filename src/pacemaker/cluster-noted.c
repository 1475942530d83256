/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Keeps the verdicts (verdict.c) in /var/lib/quickmig/nodes/NAME: they outlast
 * Pacemaker's status, its history and its configuration.  The reporter judges a
 * fencing when it happens; without one, the first start does.  While /var is
 * full or read-only, the current verdicts are in /run/quickmig/verdicts.
 *
 * Invariant: the cluster is read after the notes and under their lock, so a
 * boot is never judged by a status from before it was noted.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include "base/boot.h"
#include "base/each.h"
#include "base/fail.h"
#include "base/fd.h"
#include "base/key-file.h"
#include "base/log.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "cluster-noted.h"
#include "internal.h"

#define NOW    "last-boot"
#define BEFORE "earlier-boot"
#define PATIENCE                                                               \
    (2 * QM_S) /* of an action, with another holder of the lock                \
                */
#define LOCK_POLL (10 * QM_MS)

static const qm_key keys[] = {
    QM_KEY("id", qm_verdict, boot),
    QM_KEY("fate", qm_verdict, fate),
    QM_KEY("fencings", qm_verdict, known.done),
    QM_KEY("confirmations", qm_verdict, known.confirmed),
    QM_KEY("last_us", qm_verdict, known.last_us),
    QM_KEY("counted", qm_verdict, counted),
    QM_KEY("notified", qm_verdict, notified),
    QM_KEY("certain", qm_verdict, certain),
    QM_KEY("witnessed", qm_verdict, witnessed),
    QM_KEY("by_wait", qm_verdict, by_wait),
    QM_KEY("flaw", qm_verdict, flaw),
    QM_KEY("early_s", qm_verdict, early_s),
    QM_KEY("judged_at", qm_verdict, judged_at),
    QM_KEY("time_us", qm_verdict, time_us),
    {0},
};

/* --- the files ----------------------------------------------------------- */

typedef enum { IN_VAR, IN_RUN } place;

static char *
notes_dir(place where)
{
    return where == IN_VAR ? g_build_filename(qm__state_dir(), "nodes", NULL)
                           : g_build_filename(qm__run_dir(), "verdicts", NULL);
}

/* Pacemaker ignores the case of node names. */
static char *
path_of(place where, const char *node)
{
    g_autofree char *dir = notes_dir(where), *lower = g_ascii_strdown(node, -1);
    g_autofree char *name = g_uri_escape_string(lower, NULL, FALSE);

    if (*name == '.')
        *name = '_';
    return g_build_filename(dir, name, NULL);
}

static bool
has_overflow(const char *node)
{
    g_autofree char *path = path_of(IN_RUN, node);

    return g_file_test(path, G_FILE_TEST_EXISTS);
}

static void
read_verdict(GKeyFile *file, const char *group, qm_verdict *v)
{
    (void) qm__keys_get(file, group, keys, v); /* none is required */
    if (v->fate > QM_FATE_GONE)
        *v = (qm_verdict){0};
}

qm_node_notes
qm__notes_load(const char *node)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autofree char *overflow = path_of(IN_RUN, node);
    g_autofree char *path = path_of(IN_VAR, node);
    qm_node_notes n = {0};

    /* A damaged file says nothing, and is written again. */
    if (g_key_file_load_from_file(file, overflow, G_KEY_FILE_NONE, NULL) ||
        g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL)) {
        read_verdict(file, NOW, &n.now);
        read_verdict(file, BEFORE, &n.before);
    }
    return n;
}

static char *
text_of(const qm_node_notes *n)
{
    g_autoptr(GKeyFile) file = g_key_file_new();

    qm__keys_put(file, NOW, keys, &n->now);
    qm__keys_put(file, BEFORE, keys, &n->before);
    return g_key_file_to_data(file, NULL, NULL);
}

static bool
write_notes(place where, const char *node, const char *text, GError **error)
{
    g_autofree char *dir = notes_dir(where), *path = path_of(where, node);

    (void) mkdir(dir, 0700); /* the write reports what is wrong */
    return g_file_set_contents_full(path, text, -1,
                                    G_FILE_SET_CONTENTS_CONSISTENT |
                                        G_FILE_SET_CONTENTS_DURABLE,
                                    0600, error);
}

static bool
store(const char *node, const qm_node_notes *n, GError **error)
{
    const qm_node_notes stored = qm__notes_load(node);
    g_autofree char *overflow = path_of(IN_RUN, node);
    g_autofree char *text = text_of(n), *before = text_of(&stored);
    bool unchanged = strcmp(text, before) == 0, overflows = has_overflow(node);

    if (unchanged && !overflows)
        return true;
    if (write_notes(IN_VAR, node, text, NULL) &&
        (!overflows || unlink(overflow) == 0))
        return true;
    return unchanged || write_notes(IN_RUN, node, text, error);
}

/* The directory itself is locked, which works on a read-only file system. */
typedef qm_fd notes_lock;

static void
unlock_notes(notes_lock lock)
{
    (void) flock(lock, LOCK_UN); /* a child forked meanwhile shares it */
    qm__fd_close(lock);
}
G_DEFINE_AUTO_CLEANUP_FREE_FUNC(notes_lock, unlock_notes, -1)

static bool
lock_notes(int64_t deadline, notes_lock *ret, GError **error)
{
    g_autofree char *dir = notes_dir(IN_VAR);
    g_auto(qm_fd) fd = -1;

    if (g_mkdir_with_parents(dir, 0700) != 0 ||
        (fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        return qm__fail(error, QM_ERROR_IO, "opening %s: %s", dir,
                        g_strerror(errno));
    while (flock(fd, LOCK_EX | LOCK_NB) != 0)
        if (!qm__poll_again(LOCK_POLL, deadline))
            return qm__fail(error, QM_ERROR_BUSY,
                            "another process holds the lock of %s", dir);
    *ret = fd;
    fd = -1;
    return true;
}

/* --- one step ------------------------------------------------------------ */

/* @s has its history.  The rest comes from @cib. */
static bool
advance(qm_node_notes *n, const qm_cib *cib, const char *node, const char *boot,
        qm_sighting *s, int64_t deadline, GError **error)
{
    qm_doubt doubt;

    s->standing = qm__standing(cib, node);
    s->doubt = qm__doubt_of(cib, node);
    s->now = qm__now();
    s->now_us = g_get_real_time();
    if (s->standing != QM_STANDING_MEMBER &&
        !qm__watchdog_of(cib, node, deadline, &s->watchdog, error))
        return false;
    qm__verdict_advance(n, boot, s);
    doubt = qm__verdict_doubt(n, s);
    if (doubt.flaw != s->doubt.flaw) /* or the next look, on any node */
        (void) qm__doubt_publish(node, doubt, deadline, NULL);
    return true;
}

/* Is the last entry the one that the owner knew of?  This only ever refuses. */
static bool
is_known(const qm_fencings *history, int64_t known_us)
{
    return ABS(history->last_us - known_us) <= QM_CLOCK_TOLERANCE &&
           history->last_us <= g_get_real_time();
}

/* A full or read-only disk must not prevent a failover. */
bool
qm__notes_inquire(qm_inquiry *q, int64_t deadline, GError **error)
{
    g_autoptr(GHashTable) histories = NULL;
    g_auto(notes_lock) lock = -1;
    const qm_verdict *verdict;
    qm_sighting s = {0};
    qm_node_notes n;

    (void) lock_notes(MIN(deadline, qm__deadline_in(PATIENCE)), &lock, NULL);
    n = q->unstored.now.fate != QM_FATE_UNKNOWN ? q->unstored
                                                : qm__notes_load(q->node);
    g_clear_pointer(&q->cib, qm__cib_unref);
    if (!qm__cib_load_without_vms(deadline, &q->cib, error) ||
        !qm__fencing_histories(deadline, &histories, error))
        return false;
    s.history = qm__fencings_of(histories, q->node);
    s.old_history = s.history.done > 0 && is_known(&s.history, q->known_us);
    if (!advance(&n, q->cib, q->node, q->boot, &s, deadline, error))
        return false;
    if (n.now.fate < QM_FATE_UNPROVEN && s.standing != QM_STANDING_REMOVED &&
        s.standing != QM_STANDING_SHUT_DOWN && s.standing != QM_STANDING_MEMBER)
        q->unstored = (qm_node_notes){0}; /* nothing to keep */
    else if (lock < 0 || !store(q->node, &n, NULL))
        q->unstored = n;
    verdict = qm__verdict_on(&n, q->boot, &s);
    q->verdict = verdict != NULL ? *verdict : (qm_verdict){0};
    q->pending = s.history.pending;
    q->removed = s.standing == QM_STANDING_REMOVED;
    return true;
}

void
qm__inquiry_clear(qm_inquiry *q)
{
    g_clear_pointer(&q->cib, qm__cib_unref);
}

/* --- for the reporter ---------------------------------------------------- */

typedef struct {
    qm_watch *watch;
    const qm_cib *cib;
    GHashTable *histories, *boots;
    int64_t deadline;
} cluster_view;

static void
log_verdict(const char *node, const qm_verdict *v)
{
    if (v->fate == QM_FATE_GONE)
        qm__notice("%s was fenced: recorded", node);
    else
        qm__warning("%s counts as fenced, but may still run: %s; power it off, "
                    "then: stonith_admin --confirm %s",
                    node, qm__watchdog_flaw_text(v->flaw), node);
}

static bool
was_no_wait(const qm_watch *w)
{
    return w->confirmed ||
           (w->took_us != 0 &&
            (w->wait_s == 0 || w->took_us + QM_S < w->wait_s * QM_S));
}

static bool
is_own_boot(const char *published)
{
    uint8_t boot[QM_UUID_LEN], own[QM_UUID_LEN];
    int64_t time_us;

    return published != NULL &&
           qm__boot_value_parse(published, boot, &time_us) &&
           qm__boot_identity(own, NULL) && memcmp(boot, own, sizeof own) == 0;
}

static bool
update_node(const cluster_view *c, const char *node, GError **error)
{
    qm_node_notes n = qm__notes_load(node);
    qm_sighting s = {.boot = g_hash_table_lookup(c->boots, node),
                     .history = qm__fencings_of(c->histories, node),
                     .watching = true};
    qm_fate was = n.now.fate;

    if (s.boot != NULL && *s.boot == '\0')
        s.boot = NULL;
    s.own = is_own_boot(s.boot);
    if (c->watch->fenced != NULL &&
        g_ascii_strcasecmp(c->watch->fenced, node) == 0) {
        n.now.notified = true;
        if (was_no_wait(c->watch))
            n.now.certain = s.history.done + 1;
    }
    c->watch->pending |= s.history.pending;
    if (!advance(&n, c->cib, node, NULL, &s, c->deadline, error) ||
        !store(node, &n, error))
        return false;
    if (n.now.fate >= QM_FATE_UNPROVEN &&
        (n.now.fate != was || n.now.time_us == s.now_us))
        log_verdict(node, &n.now);
    return true;
}

bool
qm__notes_update(qm_watch *w, int64_t deadline, GError **error)
{
    g_autoptr(GHashTable) histories = NULL, boots = NULL;
    g_auto(notes_lock) lock = -1;
    g_autoptr(qm_cib) cib = NULL;
    qm_sbd sbd = qm__sbd_read();
    cluster_view c;

    if (!lock_notes(deadline, &lock, error) ||
        !qm__cib_load_without_vms(deadline, &cib, error) ||
        !qm__fencing_histories(deadline, &histories, error) ||
        !qm__attribute_boots(deadline, &boots, error))
        return false;
    c = (cluster_view){w, cib, histories, boots, deadline};
    w->pending = false;
    w->wait_s = qm__shorter_wait(w->wait_s, qm__watchdog_wait(cib, NULL, &sbd));
    QM_EACH (n, cib->nodes)
        if (!n->remote && !update_node(&c, n->name, error))
            return false;
    return w->fenced == NULL || qm__cib_node(cib, w->fenced) != NULL ||
           update_node(&c, w->fenced, error);
}

static bool
is_current(const qm_cib *cib, const char *node)
{
    const char *boot = qm__cib_transient(cib, node, QM_ATTRIBUTE_BOOT);
    const qm_verdict v = qm__notes_load(node).now;

    switch (qm__standing(cib, node)) {
    case QM_STANDING_MEMBER:
        return v.fate == QM_FATE_UP &&
               qm__doubt_of(cib, node).flaw == QM_WATCHDOG_SOUND &&
               (boot == NULL || qm__same_boot(boot, v.boot));
    case QM_STANDING_UNCLEAN:
        return v.fate == QM_FATE_LOST || v.fate == QM_FATE_LEFT;
    case QM_STANDING_SHUT_DOWN:
        return v.fate == QM_FATE_LEFT;
    case QM_STANDING_FENCED:
        return v.fate >= QM_FATE_UNPROVEN && !v.notified;
    default:
        return v.fate != QM_FATE_UNWATCHED;
    }
}

void
qm__notes_refresh(const qm_cib *cib, int64_t deadline)
{
    g_autoptr(GError) why = NULL;
    bool current = true;

    QM_EACH (n, cib->nodes)
        current = current && (n->remote || is_current(cib, n->name));
    if (!current && !qm__notes_update(&(qm_watch){0}, deadline, &why))
        qm__info("cannot record the nodes' states: %s", why->message);
}

void
qm__notes_flush(void)
{
    g_autofree char *dir = notes_dir(IN_RUN);
    g_auto(notes_lock) lock = -1;

    QM_EACH_FILE (name, dir) {
        g_autofree char *node = g_uri_unescape_string(name, NULL);
        qm_node_notes n;

        if (node == NULL || (lock < 0 && !lock_notes(0, &lock, NULL)))
            continue;
        n = qm__notes_load(node);
        (void) store(node, &n, NULL); /* or the next time */
    }
}

static void
unwatch_in(place where)
{
    g_autofree char *dir = notes_dir(where);

    QM_EACH_FILE (name, dir) {
        g_autofree char *node = g_uri_unescape_string(name, NULL);
        qm_node_notes n = qm__notes_load(node != NULL ? node : "");

        if (n.now.fate != QM_FATE_UP)
            continue;
        n.now.fate = QM_FATE_UNWATCHED;
        (void) store(node, &n,
                     NULL); /* Pacemaker is gone: nothing else helps */
    }
}

void
qm__notes_unwatch(int64_t deadline)
{
    g_auto(notes_lock) lock = -1;

    (void) lock_notes(deadline, &lock, NULL); /* this only withdraws trust */
    unwatch_in(IN_VAR);
    unwatch_in(IN_RUN);
}
