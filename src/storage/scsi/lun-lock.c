/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One login of a writer for each node and LUN, by a name that no other LUN of
 * the target uses here: a target ends the earlier one of two sessions of the
 * same initiator with the same ISID.
 *
 * An ISID has room for 24 bits of ours, so two LUNs can come to the same.  The
 * first of them keeps what it has always had, since a target may know the node
 * by it; the other one takes the next name that is free.
 */
#include "config.h"
#include <stdlib.h>
#include "base/fail.h"
#include "lun-internal.h"
#include "lun-lock.h"

#define NAMES_MAX 16 /* that are tried */

struct qm_lun_lock {
    qm_lock *lun;
    qm_lock *name;
    uint32_t isid; /* 24 bits */
};

static uint32_t
draw_isid(const qm_url *url, unsigned attempt)
{
    g_autofree char *text =
        attempt == 0 ? g_strdup_printf("%s %d", url->iqn, url->lun)
                     : g_strdup_printf("%s %d %u", url->iqn, url->lun, attempt);
    g_autofree char *hash =
        g_compute_checksum_for_string(G_CHECKSUM_SHA256, text, -1);

    hash[6] = '\0'; /* 24 bits */
    return (uint32_t) strtoul(hash, NULL, 16);
}

static char *
path_of(const char *text, const char *suffix)
{
    g_autofree char *hash =
        g_compute_checksum_for_string(G_CHECKSUM_SHA1, text, -1);

    return g_strdup_printf("%s/lun/%s%s.lock", qm__run_dir(), hash, suffix);
}

static bool
take_name(const qm_url *url, qm_lun_lock *lock, GError **error)
{
    g_autoptr(GError) why = NULL;

    for (unsigned i = 0; i < NAMES_MAX; i++) {
        g_autofree char *suffix = NULL;
        g_autofree char *path = NULL;

        lock->isid = draw_isid(url, i);
        suffix = g_strdup_printf("-%06x", lock->isid);
        path = path_of(url->iqn, suffix);
        g_clear_error(&why);
        if (qm__lock_take(path, url->iqn, qm__now(), &lock->name, &why))
            return true;
        if (!g_error_matches(why, QM_ERROR, QM_ERROR_BUSY))
            break;
    }
    return qm__propagate(error, &why);
}

bool
qm__lun_lock(const qm_url *url, int64_t deadline, qm_lun_lock **ret_lock,
             GError **error)
{
    g_autoptr(qm_lun_lock) lock = g_new0(qm_lun_lock, 1);
    g_autofree char *name = qm__lun_name(url);
    g_autofree char *id = g_strdup_printf("%s %d", url->iqn, url->lun);
    g_autofree char *path = path_of(id, "");

    if (!qm__runtime_prepare(NULL, error) ||
        !qm__lock_take(path, name, deadline, &lock->lun, error) ||
        !take_name(url, lock, error))
        return false;
    *ret_lock = g_steal_pointer(&lock);
    return true;
}

void
qm__lun_unlock(qm_lun_lock *lock)
{
    if (lock == NULL)
        return;
    qm__lock_release(lock->name);
    qm__lock_release(lock->lun);
    g_free(lock);
}

uint32_t
qm__lun_lock_isid(const qm_lun_lock *lock)
{
    return lock != NULL ? lock->isid : 0;
}
