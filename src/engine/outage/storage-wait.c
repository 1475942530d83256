/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: only the agent writes these files, so quickmigd cannot lose a
 * failure that has just been recorded.
 */
#include "config.h"
#include <glib/gstdio.h>
#include "base/each.h"
#include "base/key-file.h"
#include "base/runtime.h"
#include "storage-wait.h"

#define FAILURES "storage-wait"
#define GROUP    "start"

static const qm_key keys[] = {
    QM_KEY("resource", qm_storage_wait, resource, .required = true),
    QM_KEY("vault", qm_storage_wait, vault, .required = true),
    QM_KEY("hypervisor", qm_storage_wait, hypervisor),
    QM_KEY("failed_at", qm_storage_wait, failed_at),
    QM_KEY("finished", qm_storage_wait, finished),
    QM_KEY("unsettled", qm_storage_wait, unsettled),
    {0},
};

void
qm__storage_wait_free(qm_storage_wait *wait)
{
    if (wait == NULL)
        return;
    qm__keys_clear(keys, wait);
    g_free(wait);
}

/* The suffix tells them from files that are being written. */
static char *
path_of(const char *resource)
{
    g_autofree char *name = g_uri_escape_string(resource, NULL, FALSE);

    return g_strdup_printf("%s/" FAILURES "/%s.ini", qm__run_dir(), name);
}

bool
qm__storage_wait_add(const qm_storage_wait *wait, GError **error)
{
    g_autofree char *path = path_of(wait->resource);

    return qm__runtime_prepare(NULL, error) &&
           qm__keys_save(path, GROUP, keys, wait, error);
}

void
qm__storage_wait_remove(const char *resource)
{
    g_autofree char *path = path_of(resource);

    (void) g_unlink(path); /* there may be none */
}

static qm_storage_wait *
load(const char *path, int64_t now)
{
    g_autoptr(qm_storage_wait) wait = g_new0(qm_storage_wait, 1);

    return qm__keys_load(path, GROUP, keys, wait) && wait->failed_at <= now
               ? g_steal_pointer(&wait)
               : NULL;
}

qm_storage_wait *
qm__storage_wait_find(const char *resource, int64_t now)
{
    g_autofree char *path = path_of(resource);

    return load(path, now);
}

GPtrArray *
qm__storage_wait_list(int64_t now)
{
    GPtrArray *all =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__storage_wait_free);
    g_autofree char *parent = g_build_filename(qm__run_dir(), FAILURES, NULL);

    QM_EACH_FILE (name, parent) {
        g_autofree char *path = g_build_filename(parent, name, NULL);
        qm_storage_wait *wait =
            g_str_has_suffix(name, ".ini") ? load(path, now) : NULL;

        if (wait != NULL)
            g_ptr_array_add(all, wait);
    }
    return all;
}
