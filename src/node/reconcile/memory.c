/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: each file has one writer.
 */
#include "config.h"
#include "base/key-file.h"
#include "base/runtime.h"
#include "memory.h"

#define GROUP          "vm"
#define MEMO(member)   QM_KEY(#member, qm_memo, member)
#define ACCESS(member) QM_KEY(#member, qm_access, member)

static const qm_key memo_keys[] = {
    MEMO(start.since),
    MEMO(start.retries),
    MEMO(start.retried_at),
    MEMO(operation.since),
    MEMO(operation.retries),
    MEMO(operation.retried_at),
    MEMO(had_obstacle),
    MEMO(settled),
    MEMO(moved_at),
    MEMO(polled_at),
    MEMO(polls),
    {0},
};

static const qm_key access_keys[] = {
    ACCESS(checked_at), ACCESS(since),
    ACCESS(generation), ACCESS(loss),
    ACCESS(silent),     ACCESS(server),
    ACCESS(reachable),  ACCESS(can_fence),
    ACCESS(changing),   {0},
};

char *
qm__memory_path(const char *resource, const char *suffix)
{
    g_autofree char *name = g_uri_escape_string(resource, NULL, FALSE);

    return g_strconcat(qm__run_dir(), "/reconcile/", name, suffix, NULL);
}

qm_memo
qm__memo_load(const char *resource)
{
    g_autofree char *path = qm__memory_path(resource, ".memo");
    qm_memo memo = {0};

    (void) qm__keys_load(path, GROUP, memo_keys, &memo);
    return memo;
}

static char *
memo_text(const qm_memo *memo)
{
    g_autoptr(GKeyFile) file = g_key_file_new();

    qm__keys_put(file, GROUP, memo_keys, memo);
    return g_key_file_to_data(file, NULL, NULL);
}

/* Most VMs never get a file. */
bool
qm__memo_save(const char *resource, const qm_memo *memo, GError **error)
{
    const qm_memo before = qm__memo_load(resource);
    g_autofree char *path = qm__memory_path(resource, ".memo");
    g_autofree char *old = memo_text(&before), *text = memo_text(memo);

    return g_str_equal(old, text) || qm__store_text(path, text, error);
}

qm_access
qm__access_load(const char *resource)
{
    g_autofree char *path = qm__memory_path(resource, ".access");
    qm_access storage = {0};

    (void) qm__keys_load(path, GROUP, access_keys, &storage);
    return storage;
}

bool
qm__access_save(const char *resource, const qm_access *storage, GError **error)
{
    g_autofree char *path = qm__memory_path(resource, ".access");

    return qm__keys_save(path, GROUP, access_keys, storage, error);
}
