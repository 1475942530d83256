/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "virt/vm-block.h"
#include "domain/hardware.h"
#include "vm-details.h"
#include "ops/lookup/vm-report.h"
#include "engine/outage/share-outage.h"
#include "vault/vm-disks.h"

static bool
ask_libvirt(const qm_op_context *ctx, const qm_vm_ref *ref, qm_details *ret,
            GError **error)
{
    int64_t deadline = qm__op_deadline(ctx);
    g_autoptr(qm_hardware) hardware = NULL;
    g_autoptr(qm_vm) vm = NULL;
    g_autoptr(qm_mount) hung = qm__outage_of_guest(ret->info.uuid);

    /* Each query would block one of libvirtd's threads. */
    if (hung != NULL && !qm__path_responds(hung->dir, error))
        return false;
    if (!qm__hardware_read(ret->xml, NULL, &hardware, error) ||
        !qm__vm_open(ref->hypervisor, ret->info.uuid, deadline, &vm, error) ||
        !qm__vm_usage(vm, deadline, &ret->usage, error))
        return false;
    for (guint i = 0; i < MIN(hardware->disks->len, QM_DETAILS_DISKS); i++) {
        const qm_disk *disk = hardware->disks->pdata[i];

        /* A drive may be empty, and a disk may wait for the next boot. */
        (void) qm__vm_disk_size(vm, disk->target, deadline, &ret->sizes[i],
                                NULL, NULL);
    }
    return true;
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_details_request *request = in;
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GError) why = NULL;
    qm_details *ret = out;
    qm_record record;

    if (!qm__vm_ref_find(ctx, request->vm, &ref, error) ||
        !qm__vm_ref_open(ctx, ref, 0, &vault, error) ||
        !qm_vault_read_record(vault, &record, error) ||
        !qm__vault_current_xml(vault, false, &ret->xml, error))
        return false;
    ret->info = *qm_vault_get_info(vault);
    ret->resource = g_strdup(ref->resource);
    if (record.state != QM_STATE_RUNNING)
        return true;
    ret->node = g_strdup(record.owner.name);
    if (!ask_libvirt(ctx, ref, ret, &why))
        qm__op_warn(ctx, "the usage of %s is unknown: %s", ret->info.name,
                    why->message);
    return true;
}

const qm_remote_op qm__remote_details = {
    .name = "show",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_details_request, vm)),
    .result = QM_FIELDS(
        QM_FIELDS_INFO(qm_details), QM_FIELD(TEXT, qm_details, resource),
        QM_FIELD(TEXT, qm_details, xml), QM_FIELD(TEXT, qm_details, node),
        QM_FIELD(PLAIN, qm_details, usage.vcpus),
        QM_FIELD(PLAIN, qm_details, usage.cpu_percent),
        QM_FIELD(PLAIN, qm_details, usage.memory),
        QM_FIELD(PLAIN, qm_details, usage.memory_used),
        QM_FIELD(LIST, qm_details, usage.addresses),
        QM_FIELD(PLAIN, qm_details, sizes)),
    .request_size = sizeof(qm_details_request),
    .result_size = sizeof(qm_details),
};
