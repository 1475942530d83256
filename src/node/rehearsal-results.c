/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * This node's results of rehearsals.  Each is stored with the survey's digest
 * of its inputs, and is outdated while the current digest differs.
 *
 *   RESOURCE.result  the last rehearsal
 *   interval         the parameter verify_interval, in seconds
 *   due              what the daemon is to rehearse
 *   started          as old as the daemon
 *   publish          locked by whoever publishes
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <glib/gstdio.h>
#include "base/log.h"
#include "base/runtime.h"
#include "pacemaker/cluster.h"
#include "engine/rehearsal/migration-test.h"
#include "node/reconcile/attributes.h"
#include "rehearsals.h"
#include "survey-publish.h"
#include "base/key-file.h"

#define SUFFIX   ".result"
#define GROUP    "rehearsal"
#define INTERVAL (86400 * QM_S)
#define CALL     (10 * QM_S)

/* --- files --------------------------------------------------------------- */

static const qm_key keys[] = {
    QM_KEY("state", qm_rehearsal, state),
    QM_KEY("time", qm_rehearsal, time),
    QM_KEY("reason", qm_rehearsal, reason),
    QM_KEY("inspected", qm_rehearsal, inspected),
    {0},
};

char *
qm__rehearsal_path(const char *file)
{
    g_autofree char *dir = g_build_filename(qm__run_dir(), "rehearsal", NULL);

    (void) g_mkdir(dir, 0700); /* it is mostly there */
    return g_build_filename(dir, file, NULL);
}

static char *
result_path(const char *resource)
{
    g_autofree char *file = g_strconcat(resource, SUFFIX, NULL);

    return qm__rehearsal_path(file);
}

/* "": there is none. */
static char *
read_text(const char *path)
{
    char *text;

    return g_file_get_contents(path, &text, NULL, NULL) ? text : g_strdup("");
}

static void
write_text(const char *path, const char *text)
{
    g_autoptr(GError) why = NULL;

    if (!qm__store_text(path, text, &why)) {
        qm__warning("%s", why->message);
        (void) g_unlink(path); /* an old result must not pass for the new one */
    }
}

char *
qm__rehearsal_inputs(const char *resource)
{
    g_autofree char *path = survey_file(survey_dir(), resource, ".inputs");

    return read_text(path);
}

static qm_rehearsal *
load(const char *resource, unsigned *ret_repeats)
{
    g_autofree char *path = result_path(resource);
    g_autofree char *then = NULL, *now = NULL;
    g_autoptr(GKeyFile) file = g_key_file_new();
    qm_rehearsal *r;

    *ret_repeats = 0;
    if (!g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL))
        return NULL;
    then = g_key_file_get_string(file, GROUP, "inputs", NULL);
    now = qm__rehearsal_inputs(resource);
    r = g_new0(qm_rehearsal, 1);
    qm__keys_get(file, GROUP, keys, r);
    if (r->state != QM_REHEARSAL_PASSED && r->state != QM_REHEARSAL_FAILED)
        r->state = QM_REHEARSAL_UNVERIFIED;
    r->outdated = g_strcmp0(then, now) != 0;
    *ret_repeats =
        (unsigned) g_key_file_get_uint64(file, GROUP, "repeats", NULL);
    return r;
}

qm_rehearsal *
qm__rehearsal_load(const char *resource)
{
    unsigned repeats;

    return load(resource, &repeats);
}

void
qm__rehearsal_store(const char *resource, const qm_rehearsal *r,
                    const char *inputs)
{
    g_autofree char *path = result_path(resource), *text = NULL;
    g_autoptr(GKeyFile) file = g_key_file_new();
    unsigned repeats;
    g_autoptr(qm_rehearsal) last = load(resource, &repeats);
    bool repeated =
        last != NULL && last->state != QM_REHEARSAL_PASSED && !last->outdated;

    qm__keys_put(file, GROUP, keys, r);
    g_key_file_set_string(file, GROUP, "inputs", inputs);
    g_key_file_set_uint64(file, GROUP, "repeats", repeated ? repeats + 1 : 0);
    text = g_key_file_to_data(file, NULL, NULL);
    write_text(path, text);
}

/* @keep: the resources whose results are not deleted; NULL: all. */
static GHashTable *
load_all(GHashTable *keep)
{
    GHashTable *results = qm__rehearsals_parse(NULL, 0);
    g_autofree char *dir = qm__rehearsal_path(NULL);

    QM_EACH_FILE (name, dir) {
        g_autofree char *path = g_build_filename(dir, name, NULL);
        g_autofree char *resource = NULL;
        qm_rehearsal *r;

        if (!g_str_has_suffix(name, SUFFIX))
            continue;
        resource = g_strndup(name, strlen(name) - strlen(SUFFIX));
        if (keep != NULL && !g_hash_table_contains(keep, resource))
            (void) g_unlink(path); /* the next survey tries again */
        else if ((r = qm__rehearsal_load(resource)) != NULL)
            g_hash_table_insert(results, g_steal_pointer(&resource), r);
    }
    return results;
}

/* --- publishing ---------------------------------------------------------- */

/* NULL: there is nothing to publish. */
static char *
format(GHashTable *results)
{
    g_autofree char *path = qm__rehearsal_path("interval");
    g_autofree char *interval = read_text(path);

    return g_hash_table_size(results) > 0
               ? qm__rehearsals_format(results,
                                       g_ascii_strtoll(interval, NULL, 10))
               : NULL;
}

static void
publish(const char *value, int64_t deadline)
{
    qm__attribute_publish(QM_TOLD_REHEARSALS, value,
                          MIN(deadline, qm__deadline_in(CALL)));
}

qm_lock *
qm__rehearsals_lock(int64_t deadline)
{
    g_autofree char *path = qm__rehearsal_path("publish");
    qm_lock *lock = NULL;

    (void) qm__lock_take(path, "the rehearsals' results", deadline, &lock,
                         NULL);
    return lock;
}

void
qm__rehearsals_publish(int64_t deadline)
{
    g_autoptr(GHashTable) results = load_all(NULL);
    g_autofree char *value = format(results);

    publish(value, deadline);
}

/* --- in a survey --------------------------------------------------------- */

static int64_t
read_interval(const qm_given *given)
{
    const char *text = qm__given_setting(given, "verify_interval");
    int64_t ms = text != NULL ? qm__cib_time(text) : -1;
    int64_t interval = ms >= 0 ? ms * QM_MS : INTERVAL;
    g_autofree char *path = qm__rehearsal_path("interval");
    g_autofree char *old = read_text(path);
    g_autofree char *new = g_strdup_printf("%" PRIi64, interval / QM_S);

    if (strcmp(old, new) != 0)
        write_text(path, new);
    return interval;
}

static bool
is_due(const char *resource, int64_t interval, int64_t up)
{
    int64_t quiet = survey_file_age(survey_dir(), resource, ".inputs");
    qm_rehearsal_timing t = {g_get_real_time(), interval, quiet, up, 0};
    g_autoptr(qm_rehearsal) last = load(resource, &t.repeats);

    return qm__rehearsal_is_due(last, &t);
}

/* One that has found a problem is repeated like a rehearsal that keeps failing.
 */
static bool
is_migration_test_due(int64_t interval, int64_t up)
{
    g_autoptr(qm_rehearsal) last = qm__migration_test_load();
    qm_rehearsal_timing t = {g_get_real_time(), interval, up, up, UINT_MAX};

    if (last != NULL && last->reason != NULL)
        last->state = QM_REHEARSAL_FAILED;
    return qm__rehearsal_is_due(last, &t);
}

static void
list_due(const GPtrArray *vms, int64_t interval)
{
    g_autofree char *path = qm__rehearsal_path("due");
    g_autofree char *dir = qm__rehearsal_path(NULL);
    g_autoptr(GString) due = g_string_new(NULL);
    int64_t up = survey_file_age(dir, "started", "");

    if (is_migration_test_due(interval, up))
        g_string_append(due, QM_DUE_MIGRATION_TEST " ");
    QM_EACH_IN (const survey_vm, vm, vms)
        if (!vm->here && is_due(vm->resource, interval, up))
            g_string_append_printf(due, "%s ", vm->resource);
    if (due->len > 0)
        write_text(path, due->str);
    else
        (void) g_unlink(path); /* mostly there is none */
}

/* A VM that runs here has disproved its failed rehearsal. */
static GHashTable *
results_to_keep(const GPtrArray *vms)
{
    GHashTable *keep = g_hash_table_new(g_str_hash, g_str_equal);

    QM_EACH_IN (const survey_vm, vm, vms) {
        g_autoptr(qm_rehearsal) r =
            vm->here ? qm__rehearsal_load(vm->resource) : NULL;

        if (r == NULL || r->state != QM_REHEARSAL_FAILED)
            g_hash_table_add(keep, vm->resource);
    }
    return keep;
}

/* A requested batch holds the lock: it publishes after its own survey, so that
 * the verdicts are up to date when quickmig verify returns. */
GHashTable *
survey_rehearsals(const survey *s)
{
    const char *told = qm__told_get(s->told, s->self, QM_TOLD_REHEARSALS, NULL);
    g_autoptr(GHashTable) keep = results_to_keep(s->vms);
    g_autoptr(qm_lock) lock = qm__rehearsals_lock(0);
    GHashTable *results = load_all(keep);
    g_autofree char *value = NULL;

    list_due(s->vms, read_interval(s->given));
    value = format(results);
    if (lock != NULL && g_strcmp0(value, told) != 0)
        publish(value, s->deadline);
    return results;
}
