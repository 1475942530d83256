/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: a removable medium never keeps a VM from starting, and is not
 * ejected because libvirt or QEMU is in trouble.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/fd.h"
#include "base/share.h"
#include "media.h"
#include "engine/engine-private.h"
#include "virt/disk-host.h"
#include "virt/vm-scratch.h"

#define ANSWER_TIME (20 * QM_S)

/* Leaves most of the action's time to the start. */
static int64_t
check_deadline(const qm_engine *e)
{
    return qm__deadline_in(MIN(ANSWER_TIME, qm__remaining(e->t.end) / 4));
}

/* A drive of the host's own. */
static bool
is_empty(const char *path)
{
    g_auto(qm_fd) fd = open(path, O_RDONLY | O_CLOEXEC);

    return fd < 0 && (errno == ENOMEDIUM || errno == ENXIO);
}

/* What cannot be looked at may be there for QEMU. */
static bool
path_is_missing(const qm_engine *e, const char *path)
{
    g_autoptr(qm_share) share = qm__share_new(path, check_deadline(e));
    struct stat st;

    if (qm__share_fstatat(share, AT_FDCWD, path, &st, 0) != 0)
        return errno != EACCES && errno != EPERM;
    return S_ISBLK(st.st_mode) && is_empty(path);
}

/* libvirt still lists a volume that was deleted on another node. */
static bool
volume_is_missing(qm_engine *e, const qm_disk *medium)
{
    qm_disk_host host = qm__disk_host(e->params.hypervisor, check_deadline(e));
    g_autoptr(GError) why = NULL;
    g_autofree char *path = NULL;

    if (host.volume_path(&host, medium->pool, medium->volume, &path, &why))
        return path != NULL && path_is_missing(e, path);
    qm__engine_report(e, "media", "%s: %s", medium->name, why->message);
    return !g_error_matches(why, QM_ERROR, QM_ERROR_LOST) &&
           !g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT);
}

/* A probe that also fails without the medium says nothing about it. */
static bool
qemu_cannot_open(const qm_media_check *check, const qm_disk *medium)
{
    qm_engine *e = check->engine;
    const char *uri = e->params.hypervisor;
    g_autoptr(GPtrArray) layers = g_ptr_array_new();
    g_autoptr(GError) why = NULL;

    g_ptr_array_add(layers, (qm_disk *) medium);
    if (qm__probe_disks(uri, check->xml, layers, check_deadline(e), &why))
        return false;
    qm__engine_report(e, "media", "%s: %s", medium->name, why->message);
    g_ptr_array_set_size(layers, 0);
    return !g_error_matches(why, QM_ERROR, QM_ERROR_BUSY) &&
           qm__probe_disks(uri, check->xml, layers, check_deadline(e), NULL);
}

static bool
is_missing(const qm_media_check *check, const qm_disk *medium)
{
    if (medium->path != NULL)
        return g_path_is_absolute(medium->path) &&
               path_is_missing(check->engine, medium->path);
    return medium->pool != NULL ? volume_is_missing(check->engine, medium)
                                : qemu_cannot_open(check, medium);
}

/* An action prepares its XML several times, and must wait only once. */
bool
qm__medium_is_missing(const qm_disk *medium, void *opaque)
{
    const qm_media_check *check = opaque;
    static GHashTable *results;
    g_autofree char *key =
        g_strdup_printf("%" PRIi64 " %s", check->engine->began, medium->name);
    void *missing;

    if (results == NULL)
        results = g_hash_table_new(g_str_hash, g_str_equal);
    if (!g_hash_table_lookup_extended(results, key, NULL, &missing)) {
        missing = GINT_TO_POINTER(is_missing(check, medium));
        g_hash_table_insert(results, g_steal_pointer(&key), missing);
    }
    return missing != NULL;
}
