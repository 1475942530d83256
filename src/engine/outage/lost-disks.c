/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A loss can cost the guest its memory, so it is taken from the path that the
 * guest itself uses: its mount, block device, gate or QEMU.
 */
#include "config.h"
#include <inttypes.h>
#include <unistd.h>
#include "base/each.h"
#include "base/key-file.h"
#include "engine/engine-private.h"
#include "lost-disks.h"
#include "share-outage.h"
#include "virt/stall.h"
#include "virt/vm-busy.h"
#include "virt/vm-ping.h"
#include "engine/access/iscsi/gate-client.h"

#define ANSWER_TIME  (5 * QM_S)
#define RECORD_VALID (60 * QM_S)

static char *
record_path(const char *resource)
{
    g_autofree char *name = g_uri_escape_string(resource, NULL, FALSE);

    return g_build_filename(qm__run_dir(), "lost-disks", name, NULL);
}

/* A record that is missing or left behind only costs time. */
void
qm__loss_record(const char *resource, bool lost)
{
    g_autofree char *path = record_path(resource);
    g_autofree char *until =
        g_strdup_printf("%" PRIi64, qm__deadline_in(RECORD_VALID));

    if (lost)
        (void) qm__store_text(path, until, NULL);
    else
        (void) unlink(path);
}

bool
qm__loss_is_recorded(const char *resource)
{
    g_autofree char *path = resource != NULL ? record_path(resource) : NULL;
    g_autofree char *until = NULL;

    return path != NULL && g_file_get_contents(path, &until, NULL, NULL) &&
           !qm__passed(g_ascii_strtoll(until, NULL, 10));
}

static qm_loss
gates_loss(const qm_local *vm)
{
    qm_loss loss = QM_LOSS_NONE;
    qm_gate_status gate;

    for (char **disk = vm->disks; disk != NULL && *disk != NULL; disk++)
        if (qm__gate_poll(vm->uuid, *disk, qm__deadline_in(QM_GATE_ANSWER_TIME),
                          &gate, NULL) &&
            gate.state == QM_GATE_RECONNECTING)
            loss =
                MAX(loss, gate.unfenced ? QM_LOSS_UNFENCED : QM_LOSS_FENCEABLE);
    return loss;
}

qm_loss
qm__known_loss(const qm_local *vm)
{
    qm_loss loss = gates_loss(vm);

    return loss == QM_LOSS_NONE && qm__loss_is_recorded(vm->resource)
               ? QM_LOSS_FENCEABLE
               : loss;
}

/* A read through QEMU taints the domain, so it only confirms a suspicion. */
static bool
hangs(qm_vm *vm, const qm_disk *layer)
{
    qm_disk_host host = qm__disk_host(NULL, qm__deadline_in(ANSWER_TIME));
    g_autoptr(qm_open_disk) disk = NULL;
    g_autoptr(GError) why = NULL;
    bool answered = true;

    if (qm__disk_open(layer, &host, false, &disk, &why) ||
        why->code == QM_ERROR_UNSUPPORTED)
        return false;
    return qm__vm_ping_disk(vm, layer->target, qm__deadline_in(ANSWER_TIME),
                            qm__deadline_in(2 * ANSWER_TIME), &answered,
                            NULL) &&
           !answered;
}

static bool
device_hangs(const qm_disk *layer)
{
    qm_disk_host host = qm__disk_host(NULL, qm__deadline_in(ANSWER_TIME));

    return !qm__disk_ping(layer, &host, NULL);
}

/* Only the test that the other nodes pass can show that they are better off: a
 * LUN that rejects writes does so on every node. */
static bool
is_unreadable(const qm_disk *layer)
{
    qm_disk_host host = qm__disk_host(NULL, qm__deadline_in(ANSWER_TIME));
    g_autoptr(qm_open_disk) disk = NULL;
    uint8_t block[QM_DISK_BLOCK];

    return !qm__disk_open(layer, &host, false, &disk, NULL) ||
           (disk->readable &&
            !qm__disk_read(disk, 0, block, sizeof block, NULL));
}

/* Of block devices, and the disks to which QEMU connects itself.  @paused: by
 * an I/O error. */
static qm_loss
connections_loss(const uint8_t *uuid, bool paused, bool *ret_any)
{
    int64_t deadline = qm__deadline_in(ANSWER_TIME);
    g_autoptr(GPtrArray) layers = NULL;
    g_autoptr(qm_vm) vm = NULL;
    g_autofree char *xml = NULL;
    qm_loss loss = QM_LOSS_NONE;

    *ret_any = !qm__vm_open(qm__config_params(NULL)->hypervisor, uuid, deadline,
                            &vm, NULL) ||
               !qm__vm_live_xml(vm, deadline, &xml, NULL) ||
               !qm__vm_disks(xml, NULL, QM_DISKS_BOOT, &layers, NULL);
    QM_EACH_IN (const qm_disk, layer, layers) {
        bool device = layer->device && layer->path != NULL;
        bool fenceable = qm__disk_type(layer)->check_fencing != NULL;

        *ret_any |= device || fenceable;
        if ((device && device_hangs(layer)) ||
            (paused && layer->path != NULL && is_unreadable(layer)))
            return QM_LOSS_UNFENCED;
        if (fenceable && loss == QM_LOSS_NONE && hangs(vm, layer))
            loss = QM_LOSS_FENCEABLE;
    }
    return loss;
}

qm_loss
qm__disks_loss(const qm_local *vm, const char *vault, bool *ret_silent,
               bool *ret_server)
{
    g_autoptr(qm_mount) hung = qm__outage_of_disks(vm, vault);
    qm_loss loss = hung != NULL ? QM_LOSS_UNFENCED : gates_loss(vm);
    qm_loss other = QM_LOSS_NONE;

    *ret_silent = false;
    *ret_server = hung != NULL;
    /* An arriving guest has no generation that this node could release. */
    if (vm->generation == 0)
        return loss != QM_LOSS_NONE ? QM_LOSS_UNFENCED : loss;
    if (loss != QM_LOSS_UNFENCED)
        other = connections_loss(
            vm->uuid,
            qm__stall_get(vm->uuid, vm->generation, NULL) == QM_GUEST_IO_ERROR,
            ret_silent);
    return MAX(loss, other);
}
