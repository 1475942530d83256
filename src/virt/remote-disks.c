/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A request can be retried only if nothing that the guest saw completed has
 * failed with it.  So a disk gets an error policy together with cache='none'.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include "base/share.h"
#include "base/strv.h"
#include "disk-host.h"
#include "domain/edit/error-policy.h"
#include "remote-disks.h"
#include "vm-busy.h"
#include "vm-internal.h"
#include "vm-room.h"

/* A deleted ISO image must not pause a guest, nor a conflict between the
 * reservations of a guest cluster.  libvirt rejects a policy for a disk that
 * another process serves. */
static bool
may_pause(const qm_disk *d)
{
    return !d->drive && !(d->passthrough && d->shareable) &&
           (d->local || d->pool != NULL || d->protocol != NULL);
}

/* Those that may pause the guest.  Gives volumes their paths. */
static bool
find_disks(const char *xml, const char *uri, int64_t deadline, GPtrArray **ret,
           GError **error)
{
    qm_disk_host host = qm__disk_host(uri, deadline);

    if (!qm__disks_parse(xml, ret, error))
        return false;
    for (guint i = (*ret)->len; i-- > 0;)
        if (may_pause((*ret)->pdata[i]))
            (void) qm__disk_resolve((*ret)->pdata[i], &host,
                                    NULL); /* no path */
        else
            g_ptr_array_remove_index(*ret, i);
    return true;
}

/* A file server is not asked: all support it, and an open could wait for the
 * delegation of a failed node. */
static bool
refuses_direct_io(const char *path, int64_t deadline)
{
    g_autoptr(qm_mount) mount = qm__remote_mount(path);
    g_autoptr(qm_share) share = NULL;
    int fd;

    if (mount != NULL && mount->kind == QM_FS_SHARED)
        return false;
    share = qm__share_new(path, deadline);
    fd = qm__share_openat(share, AT_FDCWD, path,
                          O_RDONLY | O_NONBLOCK | O_DIRECT, 0);
    if (fd < 0)
        return errno == EINVAL;
    (void) qm__share_close(share, fd); /* nothing was written */
    return false;
}

/* A gate, which QEMU reaches through a socket, has no cache on the way. */
static bool
is_on_server(const qm_disk *d)
{
    return d->protocol != NULL && (d->host == NULL || d->host[0] != '/');
}

static bool
bypasses_cache(const qm_disk *d, int64_t deadline)
{
    if (d->direct_io || (d->protocol != NULL && !is_on_server(d)))
        return false;
    for (const qm_disk *layer = d; layer != NULL; layer = layer->backing)
        if (layer->path != NULL && !layer->device &&
            refuses_direct_io(layer->path, deadline))
            return false;
    return true;
}

/* A client library reports a write that failed in its cache to one flush only.
 * A retry would hide the loss from the guest. */
static bool
hides_lost_writes(const qm_disk *d)
{
    return is_on_server(d) && d->writable && d->caches_writes;
}

char *
qm__disks_pause_on_error(const char *uri, const char *xml, int64_t deadline)
{
    g_autoptr(GPtrArray) disks = NULL;
    char *changed = NULL;

    if (!find_disks(xml, uri, deadline, &disks, NULL))
        return NULL; /* libvirt will report it */
    QM_EACH_IN (const qm_disk, d, disks) {
        g_autofree char *last = NULL;

        if (hides_lost_writes(d))
            continue;
        last = changed;
        changed = qm__disk_pause_on_error(last != NULL ? last : xml, d->target,
                                          bypasses_cache(d, deadline));
    }
    return changed;
}

GStrv
qm__disks_deferred(const char *uri, const char *xml, int64_t deadline)
{
    g_autoptr(GStrvBuilder) lines = g_strv_builder_new();
    g_autoptr(GPtrArray) disks = NULL;

    if (!find_disks(xml, uri, deadline, &disks, NULL))
        return g_strv_builder_end(lines);
    QM_EACH_IN (const qm_disk, d, disks) {
        g_autofree char *line =
            d->writable && !hides_lost_writes(d)
                ? qm__disk_missing_policies(xml, d->target,
                                            bypasses_cache(d, deadline))
                : NULL;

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

    if (!qm__vm_failed_disks(vm, deadline, &names, error) ||
        !qm__vm_live_xml(vm, deadline, &xml, error) ||
        !find_disks(xml, vm->uri, deadline, &disks, error))
        return false;
    failed = g_strsplit(names != NULL ? names : "", ", ", 0);
    *ret = (qm_remote_disks){0};
    QM_EACH_IN (const qm_disk, d, disks) {
        g_autoptr(qm_mount) mount =
            d->path != NULL && !d->device ? qm__remote_mount(d->path) : NULL;
        bool cached = d->path != NULL && d->writable && !d->direct_io;

        ret->lost_writes |= cached && qm__strv_has(failed, d->target);
        if (mount == NULL)
            continue;
        ret->failed |= qm__strv_has(failed, d->target);
        ret->cached |= cached;
        ret->unflushed |= d->writable && d->ignores_flush;
    }
    ret->lost_writes |= ret->failed && ret->cached;
    return true;
}

bool
qm__vm_can_retry(qm_vm *vm, int64_t deadline)
{
    qm_remote_disks disks;

    return !qm__vm_remote_disks(vm, deadline, &disks, NULL) ||
           !disks.lost_writes;
}
