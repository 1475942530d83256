/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "vm-block.h"
#include "vm-internal.h"

static bool
run_size(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    return virDomainGetBlockInfo(args->domain, args->in, args->data, 0) == 0;
}

bool
qm__vm_disk_size(qm_vm *vm, const char *target, int64_t deadline,
                 uint64_t *ret_size, uint64_t *ret_device, GError **error)
{
    static const qm__vm_op op = {"querying a disk's size", run_size,
                                 QM_CALL_DOMAIN};
    virDomainBlockInfo info;

    if (!qm__vm_call(vm, &op, target, deadline, NULL, QM_VM_OUT(&info), error))
        return false;
    *ret_size = info.capacity;
    if (ret_device != NULL)
        *ret_device = info.physical;
    return true;
}

/* As "TARGET DESTINATION". */
static bool
run_copy(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_auto(GStrv) words = g_strsplit(args->in, " ", 2);
    const unsigned *flags = args->data;

    return virDomainBlockCopy(args->domain, words[0], words[1], NULL, 0,
                              *flags) == 0;
}

bool
qm__vm_copy_disk(qm_vm *vm, const char *target, const char *destination,
                 bool reuse, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"copying a disk", run_copy,
                                 QM_CALL_DOMAIN | QM_CALL_ONCE};
    unsigned flags = VIR_DOMAIN_BLOCK_COPY_TRANSIENT_JOB |
                     (reuse ? VIR_DOMAIN_BLOCK_COPY_REUSE_EXT : 0);
    g_autofree char *text = g_strconcat(target, " ", destination, NULL);

    return qm__vm_call(vm, &op, text, deadline, NULL, QM_VM_IN(&flags), error);
}

static bool
run_progress(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    return virDomainGetBlockJobInfo(args->domain, args->in, args->data, 0) >= 0;
}

bool
qm__vm_copy_progress(qm_vm *vm, const char *target, int64_t deadline,
                     uint64_t *ret_done, uint64_t *ret_total, GError **error)
{
    static const qm__vm_op op = {"querying a copy", run_progress,
                                 QM_CALL_DOMAIN};
    virDomainBlockJobInfo info;

    if (!qm__vm_call(vm, &op, target, deadline, NULL, QM_VM_OUT(&info), error))
        return false;
    *ret_done = info.cur;
    *ret_total = info.end;
    return true;
}

static bool
run_end(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    const unsigned *flags = args->data;

    return virDomainBlockJobAbort(args->domain, args->in, *flags) == 0;
}

bool
qm__vm_end_copy(qm_vm *vm, const char *target, bool pivot, int64_t deadline,
                GError **error)
{
    static const qm__vm_op op = {"ending a copy", run_end,
                                 QM_CALL_DOMAIN | QM_CALL_ONCE};
    unsigned flags = VIR_DOMAIN_BLOCK_JOB_ABORT_ASYNC |
                     (pivot ? VIR_DOMAIN_BLOCK_JOB_ABORT_PIVOT : 0);

    return qm__vm_call(vm, &op, target, deadline, NULL, QM_VM_IN(&flags),
                       error);
}
