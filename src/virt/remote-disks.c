/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/mounts.h"
#include "disk-host.h"
#include "domain/edit/error-policy.h"
#include "remote-disks.h"
#include "storage/nfs-mount.h"
#include "vm-busy.h"
#include "vm-internal.h"
#include "vm-room.h"

/* A deleted ISO image must not pause a guest.  Gives a volume its path. */
static bool
is_remote(const qm_disk_host *host, qm_disk *d)
{
    g_autoptr(qm_mount) mount = NULL;

    if (!d->drive && !d->device && qm__disk_resolve(d, host, NULL) &&
        d->path != NULL)
        mount = qm__remote_mount(d->path);
    return mount != NULL;
}

static bool
is_on_nfs(char *path)
{
    g_autoptr(GPtrArray) paths = g_ptr_array_new(), mounts = NULL;

    g_ptr_array_add(paths, path);
    mounts = qm__nfs_mounts(paths);
    return mounts->len > 0;
}

/* Those on a shared file system. */
static bool
find_disks(const char *xml, const char *uri, int64_t deadline, GPtrArray **ret,
           GError **error)
{
    qm_disk_host host = qm__disk_host(uri, deadline);

    if (!qm__disks_parse(xml, ret, error))
        return false;
    for (guint i = (*ret)->len; i-- > 0;)
        if (!is_remote(&host, (*ret)->pdata[i]))
            g_ptr_array_remove_index(*ret, i);
    return true;
}

char *
qm__remote_disks_pause_on_error(const char *uri, const char *xml,
                                int64_t deadline)
{
    g_autoptr(GPtrArray) disks = NULL;
    char *changed = NULL;

    if (!find_disks(xml, uri, deadline, &disks, NULL))
        return NULL; /* libvirt will report it */
    QM_EACH_IN (const qm_disk, d, disks) {
        g_autofree char *last = changed;

        /* Other file systems may not support O_DIRECT. */
        changed = qm__disk_pause_on_error(last != NULL ? last : xml, d->target,
                                          is_on_nfs(d->path));
    }
    return changed;
}

GStrv
qm__remote_disks_deferred(const char *uri, const char *xml, int64_t deadline)
{
    g_autoptr(GStrvBuilder) lines = g_strv_builder_new();
    g_autoptr(GPtrArray) disks = NULL;

    if (!find_disks(xml, uri, deadline, &disks, NULL))
        return g_strv_builder_end(lines);
    QM_EACH_IN (const qm_disk, d, disks) {
        g_autofree char *line =
            qm__disk_missing_policies(xml, d->target, is_on_nfs(d->path));

        if (line != NULL)
            g_strv_builder_add(lines, line);
    }
    return g_strv_builder_end(lines);
}

bool
qm__vm_remote_disks(qm_vm *vm, int64_t deadline, qm_remote_disks *ret,
                    GError **error)
{
    g_autofree char *xml = NULL, *names = NULL;
    g_autoptr(GPtrArray) disks = NULL;
    g_auto(GStrv) failed = NULL;
    guint n_failed = 0;

    if (!qm__vm_failed_disks(vm, deadline, &names, error) ||
        !qm__vm_live_xml(vm, deadline, &xml, error) ||
        !find_disks(xml, vm->uri, deadline, &disks, error))
        return false;
    failed = g_strsplit(names != NULL ? names : "", ", ", 0);
    *ret = (qm_remote_disks){0};
    QM_EACH_IN (const qm_disk, d, disks) {
        n_failed += g_strv_contains((const char *const *) failed, d->target);
        ret->cached |= d->writable && !d->direct_io;
        ret->unflushed |= d->writable && d->ignores_flush;
    }
    ret->failed = n_failed > 0 && n_failed == g_strv_length(failed);
    return true;
}

bool
qm__vm_waits_for_server(qm_vm *vm, int64_t deadline)
{
    qm_remote_disks disks;

    return qm__vm_remote_disks(vm, deadline, &disks, NULL) && disks.failed &&
           !disks.cached;
}
