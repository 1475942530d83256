/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Finds out whether a start failed for its storage.  libvirt reports a disk
 * that it cannot open like any other failure, so the storage itself is asked.
 */
#include "config.h"
#include "engine-outage.h"
#include "engine-private.h"
#include "guest/disk-host.h"
#include "storage-wait.h"
#include "vault/vault-storage.h"
#include "vm-layers.h"

#define ANSWER_TIME (10 * QM_S)

static bool
reach_layer(const qm_layer *layer, const qm_disk_host *host, uint64_t *version,
            GError **error)
{
    g_autoptr(qm_open_disk) disk = NULL;
    uint8_t block[QM_DISK_BLOCK];

    if (layer->protocol != NULL && layer->lun == NULL)
        return true; /* only QEMU can open it */
    if (!qm__disk_open(layer, host, false, &disk, error) ||
        (disk->readable && !qm__disk_read(disk, 0, block, sizeof block, error)))
        return false;
    if (layer->use != QM_USE_SHARED)
        *version += disk->size + (uint64_t) disk->mtime_us;
    return true;
}

static qm_disk_host
host_of(const qm_engine *e)
{
    return qm__disk_host(e->params.hypervisor,
                         MIN(qm__deadline_in(ANSWER_TIME), e->t.end));
}

bool
qm__engine_reach_storage(qm_engine *e, uint64_t *ret_version, GError **error)
{
    g_autoptr(GPtrArray) layers = NULL;
    qm_disk_host host = host_of(e);
    uint64_t version = 0;

    qm__vault_set_deadline(e->vault, host.deadline);
    if (!qm_vault_read_record(e->vault, &e->record, error) ||
        !qm__engine_need_xml(e, error) ||
        !qm__vm_layers(e->xml, e->sources, e->record.state == QM_STATE_SAVED,
                       &layers, error))
        return false;
    qm__disk_complete_chains(layers, &host);
    for (guint i = 0; i < layers->len; i++) {
        host = host_of(e);
        if (!reach_layer(layers->pdata[i], &host, &version, error))
            return false;
    }
    *ret_version = version;
    return true;
}

/* A target that is starting answers without its LUNs or access lists, and a
 * file system that is not mounted is an empty directory. */
static bool
may_be_outage(const qm_engine *e, const GError *error)
{
    if (error->domain != QM_ERROR)
        return false;
    switch ((qm_error_code) error->code) {
    case QM_ERROR_IO:
    case QM_ERROR_TIMEOUT:
    case QM_ERROR_LOST:
    case QM_ERROR_NOT_FOUND:
    case QM_ERROR_AUTH:
        return true;
    case QM_ERROR_UNFORMATTED:
        return e->url != NULL && qm__vault_directory(e->url) != NULL;
    default:
        return false;
    }
}

/* Storage that the start has waited for in vain may be back by now. */
static bool
is_outage(qm_engine *e, const GError *failure)
{
    g_autoptr(GError) why = NULL;
    uint64_t version;

    if (e->unmounted)
        return true;
    if (!may_be_outage(e, failure))
        return false;
    if (e->storage_failed || qm__is_lost(failure))
        return true;
    return e->vault != NULL && e->vm != NULL &&
           qm__remaining(e->t.end) > QM_S &&
           !qm__engine_reach_storage(e, &version, &why) &&
           may_be_outage(e, why);
}

static void
record(qm_engine *e, int64_t failed_at, bool finished)
{
    g_autoptr(GError) why = NULL;

    if (!qm__storage_wait_add(e->resource, &e->params, failed_at, finished,
                              &why))
        qm__engine_report(e, "storage", "an outage would need a cleanup: %s",
                          why->message);
}

/* Only a file system that hangs makes a start miss its deadlines. */
void
qm__engine_start_begins(qm_engine *e)
{
    record(e, e->began + e->t.action, false);
}

void
qm__engine_start_ended(qm_engine *e, const GError *failure)
{
    if (failure == NULL || !is_outage(e, failure)) {
        qm__storage_wait_remove(e->resource);
        return;
    }
    record(e, qm__now(), true);
    qm__engine_report(e, "storage",
                      "the storage is unreachable; quickmigd allows a start on "
                      "this node again when it is back");
}
