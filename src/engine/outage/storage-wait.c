/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: each file has one writer.  The schedule names the failure that it
 * belongs to, so quickmigd cannot lose one that the agent has just recorded.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include <glib/gstdio.h>
#include "base/runtime.h"
#include "base/timeouts.h"
#include "storage-wait.h"

#define FAILURES  "storage-wait"
#define SCHEDULES "storage-retry"
#define GROUP     "start"

#define POLL_FIRST     (5 * QM_S)
#define POLL_LONGEST   (30 * QM_S)
#define POLLS_PER_STEP 4
/* For starts that fail although the storage answers the polls. */
#define RETRY_FIRST   (15 * QM_S)
#define RETRY_LONGEST (600 * QM_S)
#define ROW_ENDS      (900 * QM_S) /* without a failure after a retry */

void
qm__storage_wait_free(qm_storage_wait *wait)
{
    if (wait == NULL)
        return;
    g_free(wait->resource);
    g_free(wait->vault);
    g_free(wait->hypervisor);
    g_free(wait);
}

/* --- the schedule -------------------------------------------------------- */

static int64_t
doubled(int64_t first, unsigned times, int64_t longest)
{
    return MIN(first << MIN(times, 16), longest);
}

static int64_t
back_off(const qm_storage_wait *wait)
{
    return wait->retries > 0
               ? doubled(RETRY_FIRST, wait->retries - 1, RETRY_LONGEST)
               : 0;
}

void
qm__storage_wait_postpone(qm_storage_wait *wait, int64_t now)
{
    wait->next_poll =
        now + doubled(POLL_FIRST, wait->polls++ / POLLS_PER_STEP, POLL_LONGEST);
}

void
qm__storage_wait_retried(qm_storage_wait *wait, int64_t now)
{
    wait->retries++;
    wait->retried_at = now;
    wait->polls = 0;
    wait->next_poll = now + back_off(wait);
}

/* --- the files ----------------------------------------------------------- */

/* The suffix tells them from files that are being written. */
static char *
path_of(const char *dir, const char *resource)
{
    g_autofree char *name = g_uri_escape_string(resource, NULL, FALSE);

    return g_strdup_printf("%s/%s/%s.ini", qm__run_dir(), dir, name);
}

static bool
save(GKeyFile *file, const char *dir, const char *resource, GError **error)
{
    g_autofree char *path = path_of(dir, resource);
    g_autofree char *parent = g_path_get_dirname(path);
    g_autofree char *text = g_key_file_to_data(file, NULL, NULL);
    g_autoptr(GError) why = NULL;

    if (!qm__runtime_prepare(NULL, error))
        return false;
    if (g_mkdir_with_parents(parent, 0700) == 0 &&
        g_file_set_contents_full(path, text, -1, G_FILE_SET_CONTENTS_CONSISTENT,
                                 0600, &why))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_IO, "cannot write %s: %s", path,
                why != NULL ? why->message : g_strerror(errno));
    return false;
}

bool
qm__storage_wait_add(const char *resource, const qm_params *params,
                     int64_t failed_at, bool finished, GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();

    g_key_file_set_string(file, GROUP, "resource", resource);
    g_key_file_set_string(file, GROUP, "vault", params->vault);
    g_key_file_set_string(file, GROUP, "hypervisor", params->hypervisor);
    g_key_file_set_int64(file, GROUP, "failed_at", failed_at);
    g_key_file_set_boolean(file, GROUP, "finished", finished);
    return save(file, FAILURES, resource, error);
}

void
qm__storage_wait_remove(const char *resource)
{
    g_autofree char *path = path_of(FAILURES, resource);

    (void) g_unlink(path); /* there may be none */
}

bool
qm__storage_wait_update(const qm_storage_wait *wait, GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();

    g_key_file_set_int64(file, GROUP, "failed_at", wait->failed_at);
    g_key_file_set_boolean(file, GROUP, "settled", wait->settled);
    g_key_file_set_uint64(file, GROUP, "polls", wait->polls);
    g_key_file_set_uint64(file, GROUP, "retries", wait->retries);
    g_key_file_set_int64(file, GROUP, "retried_at", wait->retried_at);
    g_key_file_set_int64(file, GROUP, "next_poll", wait->next_poll);
    return save(file, SCHEDULES, wait->resource, error);
}

/* A missing file reads as zeros: the schedule of no failure. */
static void
read_schedule(qm_storage_wait *wait)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autofree char *path = path_of(SCHEDULES, wait->resource);

    (void) g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL);
    wait->retried_at = g_key_file_get_int64(file, GROUP, "retried_at", NULL);
    if (wait->failed_at - wait->retried_at < ROW_ENDS)
        wait->retries =
            (unsigned) g_key_file_get_uint64(file, GROUP, "retries", NULL);
    wait->next_poll = wait->failed_at + back_off(wait);
    if (g_key_file_get_int64(file, GROUP, "failed_at", NULL) != wait->failed_at)
        return;
    wait->settled = g_key_file_get_boolean(file, GROUP, "settled", NULL);
    wait->polls = (unsigned) g_key_file_get_uint64(file, GROUP, "polls", NULL);
    wait->next_poll = g_key_file_get_int64(file, GROUP, "next_poll", NULL);
}

static qm_storage_wait *
read_wait(const char *path)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autoptr(qm_storage_wait) wait = g_new0(qm_storage_wait, 1);

    if (!g_str_has_suffix(path, ".ini") ||
        !g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL))
        return NULL;
    wait->resource = g_key_file_get_string(file, GROUP, "resource", NULL);
    wait->vault = g_key_file_get_string(file, GROUP, "vault", NULL);
    wait->hypervisor = g_key_file_get_string(file, GROUP, "hypervisor", NULL);
    wait->failed_at = g_key_file_get_int64(file, GROUP, "failed_at", NULL);
    wait->finished = g_key_file_get_boolean(file, GROUP, "finished", NULL);
    if (wait->resource == NULL || wait->vault == NULL)
        return NULL;
    read_schedule(wait);
    return g_steal_pointer(&wait);
}

static int
by_next_poll(gconstpointer a, gconstpointer b)
{
    const qm_storage_wait *const *x = a, *const *y = b;

    return ((*x)->next_poll > (*y)->next_poll) -
           ((*x)->next_poll < (*y)->next_poll);
}

GPtrArray *
qm__storage_wait_list(int64_t now)
{
    GPtrArray *all =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__storage_wait_free);
    g_autofree char *parent = g_build_filename(qm__run_dir(), FAILURES, NULL);
    g_autoptr(GDir) dir = g_dir_open(parent, 0, NULL);
    const char *name;

    while (dir != NULL && (name = g_dir_read_name(dir)) != NULL) {
        g_autofree char *path = g_build_filename(parent, name, NULL);
        g_autoptr(qm_storage_wait) wait = read_wait(path);

        if (wait != NULL && !wait->settled && wait->failed_at <= now)
            g_ptr_array_add(all, g_steal_pointer(&wait));
    }
    g_ptr_array_sort(all, by_next_poll);
    return all;
}
