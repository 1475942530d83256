/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Disks on iSCSI LUNs, read in a session that never registers.
 */
#include "config.h"
#include "base/secret.h"
#include "disk/disk.h"
#include "storage/scsi/reservation.h"
#include "base/url.h"
#include "disk/tool-image.h"
#include "lun-server.h"

static bool
find_secret(const qm_url *url, const qm_disk_host *host, char **ret,
            GError **error)
{
    return url->user == NULL ||
           host->secret(host, qm__url_secret_name(url), ret, error);
}

static bool
log_in(const qm_url *url, const qm_disk_host *host, qm_lun **ret_lun,
       GError **error)
{
    qm_lun_params params = {.url = url, .nexus = QM_NEXUS_READER};
    g_autoptr(qm_secret_text) secret = NULL;

    if (!find_secret(url, host, &secret, error))
        return false;
    params.chap_secret = secret;
    return qm__lun_open(&params, host->deadline, ret_lun, error);
}

static bool
iscsi_match(const qm_disk *layer)
{
    return layer->url != NULL;
}

/* Portals do not count: a target has several. */
static void
iscsi_identity(const qm_disk *layer, const qm_disk_host *host, GPtrArray *ids)
{
    g_autofree char *iqn = g_ascii_strdown(layer->url->iqn, -1);
    g_autoptr(qm_lun) lun = NULL;

    g_ptr_array_add(ids, g_strdup_printf("iscsi %s %d", iqn, layer->url->lun));
    if (log_in(layer->url, host, &lun, NULL))
        qm__disk_identify_lun(qm__lun_info(lun)->serial,
                              qm__lun_info(lun)->size, ids);
}

static bool
iscsi_open(const qm_disk *layer, const qm_disk_host *host, bool sync,
           qm_open_disk *disk, GError **error)
{
    g_autoptr(qm_lun) lun = NULL;
    g_auto(qm_pr_state) state = {0};

    if (!log_in(layer->url, host, &lun, error))
        return false;
    /* Not every target has reservations; a lost session fails the reads. */
    if (qm__pr_read(lun, host->deadline, &state, NULL) &&
        qm__key_is_ours(state.holder))
        disk->holder = state.holder;
    disk->readable = true;
    disk->size = qm__lun_info(lun)->size;
    disk->handle = g_steal_pointer(&lun);
    return true;
}

static bool
iscsi_read(qm_open_disk *disk, uint64_t offset, void *buf, size_t length,
           GError **error)
{
    return qm__lun_read(disk->handle, offset, buf, length, disk->deadline,
                        error);
}

static void
iscsi_close(qm_open_disk *disk)
{
    qm__lun_close(disk->handle);
}

static bool
iscsi_describe(const qm_disk *layer, const qm_disk_host *host,
               qm_tool_image *image, GError **error)
{
    g_autoptr(qm_secret_text) secret = NULL;
    qm_lun_server *server;

    if (!find_secret(layer->url, host, &secret, error) ||
        !qm__lun_server_start(layer->url, secret, host->deadline, &server,
                              error))
        return false;
    image->servers = g_slist_prepend(image->servers, server);
    qm__tool_image_set(image, "driver", "nbd", "server.type", "unix",
                       "server.path", qm__lun_server_name(server),
                       "server.abstract", "on", NULL);
    return true;
}

const qm_disk_ops qm__disk_iscsi_ops = {
    .match = iscsi_match,
    .identity = iscsi_identity,
    .open = iscsi_open,
    .read = iscsi_read,
    .close = iscsi_close,
    .describe = iscsi_describe,
};
