/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What tells this boot of the host from any other: the kernel's boot id and
 * the start of PID 1, hashed.  PID 1 counts because a host may be a container
 * that restarts below a running kernel.  Nothing of it is stored on disk, so
 * nothing on disk has to be trusted.
 */
#include "config.h"
#include <string.h>
#include <quickmig/error.h>
#include <quickmig/names.h>
#include "fail.h"
#include "boot.h"
#include "proc.h"

#define BOOT_ID   "/proc/sys/kernel/random/boot_id"
#define PID1_STAT "/proc/1/stat"

static bool
read_proc(const char *path, char **ret_text, GError **error)
{
    g_autoptr(GError) cause = NULL;

    if (g_file_get_contents(path, ret_text, NULL, &cause))
        return true;
    return qm__fail(error, QM_ERROR_IO, "cannot read the boot ID: %s",
                    cause->message);
}

bool
qm__boot_identity(uint8_t *ret_boot, GError **error)
{
    g_autofree char *id = NULL, *stat = NULL;
    g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);
    uint8_t digest[32];
    gsize digest_length = sizeof digest;
    const char *start;
    size_t length;

    if (!read_proc(BOOT_ID, &id, error) || !read_proc(PID1_STAT, &stat, error))
        return false;
    g_strchomp(id);
    start = qm__stat_find(stat, QM_STAT_STARTED);
    length = strspn(start, G_CSET_DIGITS);
    if (*id == '\0' || length == 0)
        return qm__fail(
            error, QM_ERROR_IO,
            "cannot determine when this node booted: %s has no start time",
            PID1_STAT);
    g_checksum_update(sum, (const guchar *) id, -1);
    g_checksum_update(sum, (const guchar *) "\n", 1);
    g_checksum_update(sum, (const guchar *) start, (gssize) length);
    g_checksum_get_digest(sum, digest, &digest_length);
    memcpy(ret_boot, digest, QM_UUID_LEN);
    return true;
}
