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
#include "base/each.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "storage-wait.h"
#include "base/key-file.h"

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

static const qm_key failure_keys[] = {
    QM_KEY("resource", qm_storage_wait, resource, .required = true),
    QM_KEY("vault", qm_storage_wait, vault, .required = true),
    QM_KEY("hypervisor", qm_storage_wait, hypervisor),
    QM_KEY("failed_at", qm_storage_wait, failed_at),
    QM_KEY("finished", qm_storage_wait, finished),
    {0},
};

static const qm_key schedule_keys[] = {
    QM_KEY("failed_at", qm_storage_wait, failed_at),
    QM_KEY("settled", qm_storage_wait, settled),
    QM_KEY("polls", qm_storage_wait, polls),
    QM_KEY("retries", qm_storage_wait, retries),
    QM_KEY("retried_at", qm_storage_wait, retried_at),
    QM_KEY("next_poll", qm_storage_wait, next_poll),
    {0},
};

void
qm__storage_wait_free(qm_storage_wait *wait)
{
    if (wait == NULL)
        return;
    qm__keys_clear(failure_keys, wait);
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
save(const qm_storage_wait *wait, const char *dir, const qm_key *keys,
     GError **error)
{
    g_autofree char *path = path_of(dir, wait->resource);

    return qm__runtime_prepare(NULL, error) &&
           qm__keys_save(path, GROUP, keys, wait, error);
}

bool
qm__storage_wait_add(const char *resource, const qm_params *params,
                     int64_t failed_at, bool finished, GError **error)
{
    const qm_storage_wait wait = {.resource = (char *) resource,
                                  .vault = (char *) params->vault,
                                  .hypervisor = (char *) params->hypervisor,
                                  .failed_at = failed_at,
                                  .finished = finished};

    return save(&wait, FAILURES, failure_keys, error);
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
    return save(wait, SCHEDULES, schedule_keys, error);
}

/* A missing file reads as zeros: the schedule of no failure. */
static void
read_schedule(qm_storage_wait *wait)
{
    g_autofree char *path = path_of(SCHEDULES, wait->resource);
    qm_storage_wait last = {0};

    (void) qm__keys_load(path, GROUP, schedule_keys, &last);
    wait->retried_at = last.retried_at;
    if (wait->failed_at - wait->retried_at < ROW_ENDS)
        wait->retries = last.retries;
    wait->next_poll = wait->failed_at + back_off(wait);
    if (last.failed_at != wait->failed_at)
        return;
    wait->settled = last.settled;
    wait->polls = last.polls;
    wait->next_poll = last.next_poll;
}

static qm_storage_wait *
read_wait(const char *path)
{
    g_autoptr(qm_storage_wait) wait = g_new0(qm_storage_wait, 1);

    if (!g_str_has_suffix(path, ".ini") ||
        !qm__keys_load(path, GROUP, failure_keys, wait))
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

    QM_EACH_FILE (name, parent) {
        g_autofree char *path = g_build_filename(parent, name, NULL);
        g_autoptr(qm_storage_wait) wait = read_wait(path);

        if (wait != NULL && !wait->settled && wait->failed_at <= now)
            g_ptr_array_add(all, g_steal_pointer(&wait));
    }
    g_ptr_array_sort(all, by_next_poll);
    return all;
}
