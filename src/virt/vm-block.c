/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "vm-block.h"
#include "vm-internal.h"

/* For a call whose number is one result, and whose text is the other. */
static void
put_pair(qm__vm_args *args, uint64_t first, uint64_t second)
{
    args->number = first;
    args->out = g_strdup_printf("%" G_GUINT64_FORMAT, second);
}

static bool
get_pair(qm_vm *vm, const qm__vm_op *op, const char *target, int64_t deadline,
         uint64_t *ret_first, uint64_t *ret_second, GError **error)
{
    g_autofree char *text = NULL;

    if (!qm__vm_call(vm, op, target, deadline, &text, ret_first, error))
        return false;
    if (ret_second != NULL)
        *ret_second = g_ascii_strtoull(text, NULL, 10);
    return true;
}

static bool
run_size(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    virDomainBlockInfo info;

    if (virDomainGetBlockInfo(args->domain, args->in, &info, 0) != 0)
        return false;
    put_pair(args, info.capacity, info.physical);
    return true;
}

bool
qm__vm_disk_size(qm_vm *vm, const char *target, int64_t deadline,
                 uint64_t *ret_size, uint64_t *ret_device, GError **error)
{
    static const qm__vm_op op = {"querying a disk's size", run_size,
                                 QM_CALL_DOMAIN};

    return get_pair(vm, &op, target, deadline, ret_size, ret_device, error);
}

/* As "TARGET FLAGS DESTINATION". */
static bool
run_copy(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_auto(GStrv) words = g_strsplit(args->in, " ", 3);

    return virDomainBlockCopy(
               args->domain, words[0], words[2], NULL, 0,
               (unsigned) g_ascii_strtoull(words[1], NULL, 10)) == 0;
}

bool
qm__vm_copy_disk(qm_vm *vm, const char *target, const char *destination,
                 bool reuse, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"copying a disk", run_copy,
                                 QM_CALL_DOMAIN | QM_CALL_ONCE};
    int flags = VIR_DOMAIN_BLOCK_COPY_TRANSIENT_JOB |
                (reuse ? VIR_DOMAIN_BLOCK_COPY_REUSE_EXT : 0);
    g_autofree char *text =
        g_strdup_printf("%s %d %s", target, flags, destination);

    return qm__vm_call(vm, &op, text, deadline, NULL, NULL, error);
}

static bool
run_progress(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    virDomainBlockJobInfo info = {0};

    if (virDomainGetBlockJobInfo(args->domain, args->in, &info, 0) < 0)
        return false;
    put_pair(args, info.cur, info.end);
    return true;
}

bool
qm__vm_copy_progress(qm_vm *vm, const char *target, int64_t deadline,
                     uint64_t *ret_done, uint64_t *ret_total, GError **error)
{
    static const qm__vm_op op = {"querying a copy", run_progress,
                                 QM_CALL_DOMAIN};

    return get_pair(vm, &op, target, deadline, ret_done, ret_total, error);
}

/* As "TARGET" or "TARGET pivot". */
static bool
run_end(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_auto(GStrv) words = g_strsplit(args->in, " ", 2);
    unsigned flags = VIR_DOMAIN_BLOCK_JOB_ABORT_ASYNC |
                     (words[1] != NULL ? VIR_DOMAIN_BLOCK_JOB_ABORT_PIVOT : 0);

    return virDomainBlockJobAbort(args->domain, words[0], flags) == 0;
}

bool
qm__vm_end_copy(qm_vm *vm, const char *target, bool pivot, int64_t deadline,
                GError **error)
{
    static const qm__vm_op op = {"ending a copy", run_end,
                                 QM_CALL_DOMAIN | QM_CALL_ONCE};
    g_autofree char *text = g_strconcat(target, pivot ? " pivot" : "", NULL);

    return qm__vm_call(vm, &op, text, deadline, NULL, NULL, error);
}
