/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Any change of a node attribute aborts Pacemaker's transition.  After a
 * migrate_to, the next transition may then restart the VM: it has no stickiness
 * while it is on two nodes.  So nothing is changed while any VM migrates.
 *
 * /run/quickmig/attributes has a file for each wanted value.  An empty one is a
 * deletion, and is removed when that is done.
 */
#include "config.h"
#include <stdio.h>
#include <unistd.h>
#include "attributes.h"
#include "base/each.h"
#include "base/key-file.h"
#include "base/log.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "engine/local.h"
#include "engine/outage/storage-wait.h"
#include "pacemaker/cib.h"
#include "pacemaker/cluster-attributes.h"
#include "pacemaker/model/published.h"
#include "pacemaker/rest.h"
#include "rating/uplinks.h"
#include "pacemaker/attribute-batch.h"

#define CALL        (10 * QM_S)
#define AT_ONCE     100 /* changes in one update of the CIB */
#define BAN         "no"
#define LAST_RESORT "last"

/* Other files of the directory. */
#define LOCK       ".lock"
#define PENDING    ".pending"
#define EXPIRED    ".expired" /* a survey's results, during a migration */
#define SURVEY_DUE ".survey"

typedef struct {
    char *name, *value, *banned_vault;
} change;

struct qm_attr_batch {
    const qm_cib *cib;
    const char *self;
    GQueue changes;
};

/* @name NULL: the directory. */
static char *
path_of(const char *name)
{
    return g_build_filename(qm__run_dir(), "attributes", name, NULL);
}

static char *
load(const char *name)
{
    g_autofree char *path = path_of(name);
    char *text = NULL;

    (void) g_file_get_contents(path, &text, NULL, NULL);
    return text;
}

static bool
store(const char *name, const char *text)
{
    g_autofree char *path = path_of(name), *draft = NULL;
    g_autoptr(GError) why = NULL;

    /* A pass must not take a temporary file for an attribute. */
    draft = g_strdup_printf("%s/attributes/.%d", qm__run_dir(), (int) getpid());
    if (qm__runtime_prepare(NULL, &why) && qm__store_text(draft, text, &why))
        return rename(draft, path) == 0;
    qm__warning("cannot update a node attribute: %s", why->message);
    return false;
}

/* True: it existed. */
static bool
drop(const char *name)
{
    g_autofree char *path = path_of(name);

    return unlink(path) == 0;
}

static bool
exists(const char *name)
{
    g_autofree char *text = load(name);

    return text != NULL;
}

static bool
write_now(const char *name, const char *value, int64_t deadline)
{
    g_autoptr(GError) why = NULL;

    if (qm__cluster_tell(name, value, MIN(deadline, qm__deadline_in(CALL)),
                         &why))
        return true;
    qm__warning("%s", why->message);
    return false;
}

static bool
has_value(const qm_cib *cib, const char *self, const char *name,
          const char *value)
{
    const char *now = qm__cib_transient(cib, self, name);
    g_autofree char *text = qm__attribute_text(value != NULL ? value : "");

    return g_str_equal(now != NULL ? now : "", text);
}

/* --- wanted values ------------------------------------------------------- */

static bool
set_wanted(const char *name, const char *value)
{
    const char *text = value != NULL ? value : "";
    g_autofree char *before = load(name);

    return !qm__same(before, text) && store(name, text);
}

/* It is read under the lock, so that the newest value is written last. */
static bool
write_wanted(const char *name, int64_t deadline)
{
    g_autofree char *path = path_of(LOCK), *text = NULL, *after = NULL;
    g_autoptr(qm_lock) lock = NULL;

    if (!qm__lock_take(path, "a node attribute", deadline, &lock, NULL))
        return false;
    text = load(name);
    if (text != NULL && !write_now(name, *text != '\0' ? text : NULL, deadline))
        return false;
    after = load(name);
    if (qm__same(text, "") && qm__same(after, ""))
        (void) drop(name);
    return true;
}

static void
write_when_safe(const char *name, int64_t deadline)
{
    if (qm__cluster_is_migrating(deadline) || !write_wanted(name, deadline))
        (void) store(PENDING, "");
}

bool
qm__attribute_want(const char *name, const char *value)
{
    return set_wanted(name, value) && store(PENDING, "");
}

void
qm__attribute_publish(const char *name, const char *value, int64_t deadline)
{
    (void) set_wanted(name, value);
    write_when_safe(name, deadline);
}

void
qm__attribute_withdraw(const char *name, int64_t deadline)
{
    (void) drop(name);
    (void) qm__cluster_tell(name, NULL, deadline,
                            NULL); /* Pacemaker may end, too */
}

void
qm__attributes_reconcile(const qm_cib *cib, const char *self, int64_t deadline)
{
    g_autofree char *dir = path_of(NULL);

    if (qm__attributes_pending() && qm__cluster_is_migrating(deadline))
        return;
    (void) drop(PENDING);
    QM_EACH_FILE (name, dir) {
        g_autofree char *text = *name != '.' ? load(name) : NULL;

        if (text != NULL &&
            (*text == '\0' || !has_value(cib, self, name, text)))
            write_when_safe(name, deadline);
    }
    if (drop(EXPIRED))
        (void) store(SURVEY_DUE, "");
}

bool
qm__attributes_pending(void)
{
    return exists(PENDING) || exists(EXPIRED);
}

bool
qm__attributes_need_survey(void)
{
    return drop(SURVEY_DUE);
}

void
qm__attributes_begin(void)
{
    g_autofree char *dir = path_of(NULL);

    QM_EACH_FILE (name, dir) {
        g_autofree char *text = *name != '.' ? load(name) : NULL;

        if (text != NULL && *text != '\0')
            (void) drop(name);
    }
}

void
qm__attributes_end(const qm_cib *cib, const char *self, int64_t deadline)
{
    g_autoptr(GStrvBuilder) banned = g_strv_builder_new();
    g_autoptr(GError) why = NULL;
    g_auto(GStrv) names = NULL;

    QM_EACH (r, cib->primitives) {
        g_autofree char *name = g_strconcat(QM_TOLD_ELIGIBLE, r->id, NULL);

        if (has_value(cib, self, name, BAN))
            g_strv_builder_add(banned, r->id);
    }
    names = g_strv_builder_end(banned);
    if (names[0] != NULL && !qm__cluster_change(self, QM_TOLD_ELIGIBLE, names,
                                                LAST_RESORT, deadline, &why))
        qm__info("%s", why->message);
    if (!has_value(cib, self, QM_TOLD_UPLINKS, NULL))
        qm__attribute_publish(QM_TOLD_UPLINKS, NULL, deadline);
}

/* --- batches ------------------------------------------------------------- */

static void
free_change(gpointer data)
{
    change *c = data;

    g_free(c->name);
    g_free(c->value);
    g_free(c->banned_vault);
    g_free(c);
}

qm_attr_batch *
qm__attr_batch_new(const qm_cib *cib, const char *self)
{
    qm_attr_batch *batch = g_new(qm_attr_batch, 1);

    *batch = (qm_attr_batch){cib, self, G_QUEUE_INIT};
    return batch;
}

void
qm__attr_batch_free(qm_attr_batch *batch)
{
    if (batch != NULL)
        g_queue_clear_full(&batch->changes, free_change);
    g_free(batch);
}

void
qm__attr_batch_add(qm_attr_batch *batch, const char *name, const char *value,
                   const char *banned_vault)
{
    change *c;

    if (has_value(batch->cib, batch->self, name, value))
        return;
    c = g_new(change, 1);
    *c = (change){g_strdup(name), g_strdup(value), g_strdup(banned_vault)};
    g_queue_push_tail(&batch->changes, c);
}

void
qm__attr_batch_drop(qm_attr_batch *batch, const char *prefix)
{
    for (guint left = batch->changes.length; left > 0; left--) {
        change *c = g_queue_pop_head(&batch->changes);

        if (g_str_has_prefix(c->name, prefix))
            free_change(c);
        else
            g_queue_push_tail(&batch->changes, c);
    }
}

/* One that still waits for its vault has left no note. */
static bool
is_starting(const char *resource)
{
    g_autoptr(qm_storage_wait) start =
        qm__storage_wait_find(resource, INT64_MAX);

    return start != NULL && !start->finished && !qm__passed(start->failed_at);
}

/* A start that has begun meanwhile may succeed, and a ban would stop it. */
static bool
bans_own_guest(const change *c)
{
    g_auto(qm_local) note = {0};

    return c->banned_vault != NULL &&
           (is_starting(c->name + strlen(QM_TOLD_ELIGIBLE)) ||
            qm__local_read(c->banned_vault, &note, NULL));
}

static bool
apply(const change *c)
{
    bool written = bans_own_guest(c) || write_now(c->name, c->value, INT64_MAX);

    return bans_own_guest(c) ? write_now(c->name, LAST_RESORT, INT64_MAX)
                             : written;
}

/* Returns the first change that is left. */
static const GList *
write_ahead(const qm_attr_batch *batch, const GList *next, int64_t deadline)
{
    g_autoptr(GHashTable) values = g_hash_table_new(g_str_hash, g_str_equal);
    g_autoptr(GError) why = NULL;

    for (unsigned n = 0; next != NULL && n < AT_ONCE; next = next->next, n++) {
        const change *c = next->data;

        if (!bans_own_guest(c))
            g_hash_table_insert(values, c->name, c->value);
    }
    if (g_hash_table_size(values) > 1 &&
        !qm__attributes_write_ahead(batch->cib, batch->self, values, deadline,
                                    &why))
        qm__info("%s", why->message);
    return next;
}

/* What the CIB has must reach the attribute manager, whatever the deadline. */
static bool
apply_all(qm_attr_batch *batch, int64_t deadline)
{
    const GList *c = batch->changes.head;

    while (c != NULL && !qm__passed(deadline)) {
        int64_t call = MIN(deadline, qm__deadline_in(CALL));

        if (qm__cluster_is_migrating(call)) {
            (void) store(EXPIRED, "");
            return false;
        }
        for (const GList *end = write_ahead(batch, c, call); c != end;
             c = c->next)
            if (!apply(c->data))
                return false;
    }
    return c == NULL;
}

bool
qm__attr_batch_apply(qm_attr_batch *batch, int64_t deadline)
{
    bool complete = apply_all(batch, deadline);

    g_queue_clear_full(&batch->changes, free_change);
    return complete;
}
