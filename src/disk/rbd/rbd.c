/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * RBD images, read with the same Ceph user as the guest's QEMU.
 */
#include "config.h"
#include "base/secret.h"
#include "base/timeouts.h"
#include "domain/rbd/rbd-source.h"
#include "rbd.h"
#include "disk/recent-writes.h"
#include "base/refuse.h"
#include "disk/tool-image.h"
#include "base/url.h"

bool
qm__rbd_is_fenceable(const qm_disk *layer)
{
    return qm__layer_is_rbd(layer) && layer->use == QM_USE_EXCLUSIVE;
}

bool
qm__rbd_connect(const qm_disk *layer, const qm_disk_host *host, qm_ceph **ret,
                GError **error)
{
    g_auto(qm_rbd_source) s = {0};
    g_autoptr(qm_ceph) c = NULL;
    g_autoptr(qm_secret_text) key = NULL;
    bool ok;

    if (!qm__rbd_source_read(layer, &s, error) ||
        (s.secret != NULL && !host->secret(host, s.secret, &key, error)))
        return false;
    ok = qm__ceph_open(&(qm_ceph_params){.monitors = s.monitors,
                                         .user = s.user,
                                         .key = key,
                                         .config = s.config,
                                         .pool = s.pool,
                                         .space = s.space},
                       host->deadline, &c, error) &&
         qm__rbd_open(c, s.image, host->deadline, error);
    if (ok)
        *ret = g_steal_pointer(&c);
    return ok;
}

static void
rbd_identity(const qm_disk *layer, const qm_disk_host *host, GPtrArray *ids)
{
    qm__disk_network_ops.identity(layer, host, ids);
}

static bool
open_image(const qm_disk *layer, const qm_disk_host *host, bool sync,
           qm_open_disk *disk, GError **error)
{
    g_autoptr(qm_ceph) c = NULL;

    if (!qm__rbd_connect(layer, host, &c, error) ||
        !qm__rbd_stat(c, host->deadline, &disk->size, &disk->mtime_us, error))
        return false;
    disk->readable = true;
    disk->handle = g_steal_pointer(&c);
    return true;
}

static bool
read_image(qm_open_disk *disk, uint64_t offset, void *buf, size_t length,
           GError **error)
{
    return qm__rbd_read(disk->handle, offset, buf, length, disk->deadline,
                        error);
}

static void
close_image(qm_open_disk *disk)
{
    qm__ceph_close(disk->handle);
}

/* A rollback to any snapshot undoes what was written since the latest one.
 * Without an answer, the rest of the sample has to do. */
static void
add_recent(qm_open_disk *disk, qm_recent_writes *writes)
{
    int64_t deadline = qm__deadline_in(qm__remaining(disk->deadline) / 2);
    g_autoptr(GArray) extents = NULL;

    if (!qm__rbd_since_snapshot(disk->handle, QM_RECENT_SLOTS, deadline,
                                &extents, NULL))
        return;
    QM_EACH_ITEM (const qm_rbd_extent, x, extents) {
        uint32_t part =
            (uint32_t) MIN(x->length, QM_RECENT_BLOCKS * QM_DISK_BLOCK);

        qm__recent_add(writes, x->offset, part);
        qm__recent_add(writes, x->offset + x->length - part, part);
    }
}

static bool
has_owner_client(const GArray *clients, const qm_disk_owner *owner)
{
    QM_EACH_ITEM (const qm_rbd_client, c, clients)
        if (c->generation == owner->generation)
            return true;
    return false;
}

static bool
check_fencing(const qm_disk *layer, const qm_disk_host *host,
              const qm_disk_owner *owner, unsigned *ret_blocked, GError **error)
{
    g_autoptr(qm_ceph) image = NULL;
    g_autoptr(GArray) clients = NULL;
    g_autofree char *version = NULL;

    if (!qm__rbd_connect(layer, host, &image, error) ||
        !qm__rbd_clients_read(image, host->deadline, &clients, &version, error))
        return false;
    /* Only doctor's advice depends on it. */
    (void) qm__rbd_count_blocklist(image, host->deadline, ret_blocked, NULL);
    if (owner->node == NULL || has_owner_client(clients, owner))
        return true;
    return qm__rbd_may_blocklist(image, host->deadline, error) &&
           qm__refuse(error,
                      "%s has not recorded its QEMU's Ceph client; it may lack "
                      "librbd1",
                      owner->node);
}

static bool
describe(const qm_disk *layer, const qm_disk_host *host, qm_tool_image *image,
         GError **error)
{
    g_auto(qm_rbd_source) s = {0};
    g_auto(GStrv) monitors = NULL;

    if (!qm__rbd_source_read(layer, &s, error))
        return false;
    qm__tool_image_set(image, "driver", "rbd", "pool", s.pool, "namespace",
                       s.space, "image", s.image, "snapshot", image->snapshot,
                       "user", s.user, "conf", s.config, NULL);
    monitors = g_strsplit(s.monitors != NULL ? s.monitors : "", ",", 0);
    for (unsigned i = 0; monitors[i] != NULL; i++) {
        g_autofree char *host_key = g_strdup_printf("server.%u.host", i);
        g_autofree char *port_key = g_strdup_printf("server.%u.port", i);
        const char *port;
        g_autofree char *name = qm__portal_split(monitors[i], &port);

        qm__tool_image_set(image, host_key, name, port_key,
                           port != NULL ? port : "0", NULL);
    }
    return s.secret == NULL || qm__tool_image_set_secret(image, "key-secret",
                                                         host, s.secret, error);
}

const qm_disk_ops qm__disk_rbd_ops = {
    .match = qm__layer_is_rbd,
    .identity = rbd_identity,
    .open = open_image,
    .read = read_image,
    .close = close_image,
    .recent = add_recent,
    .check_fencing = check_fencing,
    .copy_creates = true,
    .describe = describe,
    .images = &qm__rbd_images,
};
