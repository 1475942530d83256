/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Finds out whether a start failed for its storage.  libvirt reports a disk
 * that it cannot open like any other failure, so the storage itself is asked,
 * or QEMU where nothing else can open it.
 */
#include "config.h"
#include "base/daemon.h"
#include "base/fail.h"
#include "start-failure.h"
#include "engine/engine-private.h"
#include "virt/disk-host.h"
#include "virt/vm-scratch.h"
#include "storage-wait.h"
#include "vault/vault-storage.h"

#define ANSWER_TIME (10 * QM_S)
#define PROBE_TIME  (20 * QM_S)
#define JUST_FAILED (30 * QM_S)

static bool
reach_layer(const qm_disk *layer, const qm_disk_host *host, uint64_t *version,
            GError **error)
{
    g_autoptr(qm_open_disk) disk = NULL;
    uint8_t block[QM_DISK_BLOCK];

    if ((layer->device && layer->path != NULL &&
         !qm__disk_ping(layer, host, error)) ||
        !qm__disk_open(layer, host, false, &disk, error) ||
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

/* A snapshot records a gated LUN as the socket of a gate that does not run. */
static bool
is_gate(qm_engine *e, const qm_disk *layer)
{
    g_autofree char *socket =
        qm__gate_socket(qm__engine_uuid(e), layer->target);

    return g_strcmp0(layer->host, socket) == 0;
}

/* What a start opens. */
static bool
list_layers(qm_engine *e, GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) layers = NULL;

    if (!qm__engine_disks(
            e,
            QM_DISKS_READ_ONLY |
                (e->record.state == QM_STATE_SAVED ? QM_DISKS_PLUGGED : 0),
            &layers, error))
        return false;
    for (guint i = layers->len; i-- > 0;)
        if (is_gate(e, layers->pdata[i]))
            g_ptr_array_remove_index(layers, i);
    *ret = g_steal_pointer(&layers);
    return true;
}

bool
qm__engine_reach_storage(qm_engine *e, uint64_t *ret_version, GError **error)
{
    g_autoptr(GPtrArray) layers = NULL;
    g_autoptr(GPtrArray) for_qemu = g_ptr_array_new();
    qm_disk_host host = host_of(e);
    uint64_t version = 0;

    qm__vault_set_deadline(e->vault, host.deadline);
    if (!qm_vault_read_record(e->vault, &e->record, error) ||
        !list_layers(e, &layers, error))
        return false;
    qm__disk_complete_chains(layers, &host);
    QM_EACH_IN (qm_disk, layer, layers) {
        g_autoptr(GError) why = NULL;

        host = host_of(e);
        if (reach_layer(layer, &host, &version, &why))
            continue;
        if (layer->element == NULL ||
            !g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED))
            return qm__propagate(error, &why);
        g_ptr_array_add(for_qemu, layer);
    }
    if (for_qemu->len > 0 &&
        !qm__probe_disks(host.uri, e->xml, for_qemu,
                         MIN(qm__deadline_in(PROBE_TIME), e->t.end), error))
        return false;
    *ret_version = version;
    return true;
}

bool
qm__engine_can_fence_owner(qm_engine *e, GError **error)
{
    const qm_disk_owner owner = {e->record.owner.name, e->record.generation};
    g_autoptr(GPtrArray) layers = NULL;
    unsigned blocked;

    if (!qm__engine_disks(e, QM_DISKS_BOOT, &layers, error))
        return false;
    QM_EACH_IN (const qm_disk, layer, layers) {
        const qm_disk_ops *type = qm__disk_type(layer);
        qm_disk_host host = host_of(e);

        if (type->check_fencing != NULL && layer->depth == 0 &&
            !type->check_fencing(layer, &host, &owner, &blocked, error))
            return false;
    }
    return true;
}

/* QEMU has no deadline for opening a network disk, so it uses up the start's.
 */
static bool
may_have_hung_in_qemu(qm_engine *e, const GError *failure)
{
    g_autoptr(GPtrArray) layers = NULL;

    if (failure->code != QM_ERROR_TIMEOUT || e->xml == NULL ||
        !list_layers(e, &layers, NULL))
        return false;
    for (guint i = 0; i < layers->len; i++)
        if (((qm_disk *) layers->pdata[i])->element != NULL)
            return true;
    return false;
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

    if (e->unmounted || e->start.locked_out)
        return true;
    if (!may_be_outage(e, failure))
        return false;
    if (e->start.storage_failed || qm__is_lost(failure) ||
        may_have_hung_in_qemu(e, failure))
        return true;
    return e->vault != NULL && e->vm != NULL &&
           qm__remaining(e->t.end) > QM_S &&
           !qm__engine_reach_storage(e, &version, &why) &&
           (may_be_outage(e, why) ||
            g_error_matches(why, QM_ERROR, QM_ERROR_BUSY));
}

static void
record(qm_engine *e, qm_storage_wait wait)
{
    g_autoptr(GError) why = NULL;

    wait.resource = (char *) e->resource;
    wait.vault = (char *) e->params.vault;
    wait.hypervisor = (char *) e->params.hypervisor;
    if (!qm__storage_wait_add(&wait, &why))
        qm__engine_report(e, "storage", "an outage would be retried late: %s",
                          why->message);
}

/* Only a file system that hangs makes a start miss its deadlines. */
void
qm__engine_start_begins(qm_engine *e)
{
    record(e, (qm_storage_wait){.failed_at = e->began + e->t.action});
}

void
qm__engine_start_ended(qm_engine *e, const GError *failure)
{
    if (failure == NULL || !is_outage(e, failure)) {
        qm__storage_wait_remove(e->resource);
        return;
    }
    record(e, (qm_storage_wait){.failed_at = qm__now(), .finished = true});
    qm__reconcile_request();
    qm__engine_report(e, "storage",
                      "the storage is unreachable; quickmigd allows a start on "
                      "this node again when it is back");
}

bool
qm__start_has_just_failed(const qm_engine *e)
{
    g_autoptr(qm_storage_wait) wait =
        qm__storage_wait_find(e->resource, qm__now());
    g_auto(qm_local) note = {0};

    return wait != NULL && !qm__passed(wait->failed_at + JUST_FAILED) &&
           (!qm__local_read(e->params.vault, &note, NULL) ||
            qm__vm_started(note.uuid) == 0);
}

void
qm__engine_start_unsettled(qm_engine *e)
{
    if (e->resource != NULL)
        record(e, (qm_storage_wait){.failed_at = qm__now(),
                                    .finished = true,
                                    .unsettled = true});
    qm__engine_report(e, "stop",
                      "a start was interrupted, and its vault is unreachable; "
                      "the next probe or start here settles its record");
}
