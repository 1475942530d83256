/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "domain/disks.h"
#include "vm-busy.h"
#include "vm-internal.h"

/* --- the domain's XML ---------------------------------------------------- */

static bool
run_xml(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    args->out = virDomainGetXMLDesc(args->domain, 0);
    return args->out != NULL;
}

bool
qm__vm_live_xml(qm_vm *vm, int64_t deadline, char **ret_xml, GError **error)
{
    static const qm__vm_op op = {"reading its XML", run_xml, QM_CALL_DOMAIN};

    return qm__vm_call(vm, &op, NULL, deadline, ret_xml, NULL, error);
}

/* --- jobs ---------------------------------------------------------------- */

/* Of the domain as a whole; NULL: none, or one of ours. */
static const char *
find_job(virDomainPtr domain)
{
    virTypedParameterPtr params = NULL;
    int type = VIR_DOMAIN_JOB_NONE, n = 0, operation = 0;

    if (virDomainGetJobStats(domain, &type, &params, &n, 0) == 0)
        (void) virTypedParamsGetInt(params, n, VIR_DOMAIN_JOB_OPERATION,
                                    &operation);
    virTypedParamsFree(params, n);
    if (type == VIR_DOMAIN_JOB_NONE || type == VIR_DOMAIN_JOB_COMPLETED)
        return NULL;
    return operation == VIR_DOMAIN_JOB_OPERATION_BACKUP     ? "a backup"
           : operation == VIR_DOMAIN_JOB_OPERATION_SNAPSHOT ? "a snapshot"
           : operation == VIR_DOMAIN_JOB_OPERATION_DUMP     ? "a dump"
                                                            : NULL;
}

static bool
run_migrating(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    virTypedParameterPtr params = NULL;
    int type = VIR_DOMAIN_JOB_NONE, n = 0, operation = 0;
    bool *migrating = args->data;

    if (virDomainGetJobStats(args->domain, &type, &params, &n, 0) < 0)
        type = VIR_DOMAIN_JOB_UNBOUNDED; /* the domain may just be ending */
    (void) virTypedParamsGetInt(params, n, VIR_DOMAIN_JOB_OPERATION,
                                &operation);
    *migrating =
        type != VIR_DOMAIN_JOB_NONE &&
        (n == 0 || operation == VIR_DOMAIN_JOB_OPERATION_MIGRATION_OUT);
    virTypedParamsFree(params, n);
    return true;
}

bool
qm__vm_migrating(qm_vm *vm, int64_t deadline, bool *ret_migrating,
                 GError **error)
{
    static const qm__vm_op op = {"querying its job", run_migrating,
                                 QM_CALL_IF_DOMAIN};

    return qm__vm_call(vm, &op, NULL, deadline, NULL, QM_VM_OUT(ret_migrating),
                       error);
}

static const char *
block_job_name(int type)
{
    switch (type) {
    case VIR_DOMAIN_BLOCK_JOB_TYPE_COPY:
        return "a copy";
    case VIR_DOMAIN_BLOCK_JOB_TYPE_BACKUP:
        return "a backup";
    default:
        return "a merge";
    }
}

static bool
read_disks(qm_vm *vm, virDomainPtr domain, GPtrArray **ret, GError **error)
{
    g_autofree char *xml = virDomainGetXMLDesc(domain, 0);

    if (xml == NULL || !qm__disks_parse(xml, ret, NULL))
        *ret = qm__disks_new();
    return xml != NULL || qm__vm_failed(vm, "reading its XML", error);
}

/* NULL: none. */
static const char *
find_block_job(virDomainPtr domain, const qm_disk *disk)
{
    virDomainBlockJobInfo info = {0};

    return disk->target != NULL &&
                   virDomainGetBlockJobInfo(domain, disk->target, &info, 0) == 1
               ? block_job_name(info.type)
               : NULL;
}

static bool
run_busy(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(GPtrArray) disks = NULL;

    if (!read_disks(vm, args->domain, &disks, error))
        return false;
    args->out = g_strdup(find_job(args->domain));
    for (guint i = 0; args->out == NULL && i < disks->len; i++) {
        const qm_disk *d = disks->pdata[i];
        const char *job = find_block_job(args->domain, d);

        if (job != NULL)
            args->out = g_strdup_printf("%s of disk %s", job, d->target);
    }
    return true;
}

bool
qm__vm_busy(qm_vm *vm, int64_t deadline, char **ret_what, GError **error)
{
    static const qm__vm_op op = {"querying jobs", run_busy, QM_CALL_DOMAIN};

    *ret_what = NULL;
    return qm__vm_query(vm, &op, NULL, deadline, ret_what, NULL, error);
}

static bool
run_cancel(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(GPtrArray) disks = NULL;

    if (!read_disks(vm, args->domain, &disks, error))
        return false;
    if (find_job(args->domain) != NULL && virDomainAbortJob(args->domain) != 0)
        return qm__vm_failed(vm, "cancelling a job", error);
    /* One that has ended meanwhile is as good. */
    QM_EACH_IN (const qm_disk, d, disks)
        if (find_block_job(args->domain, d) != NULL)
            (void) virDomainBlockJobAbort(args->domain, d->target, 0);
    return true;
}

bool
qm__vm_cancel_jobs(qm_vm *vm, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"cancelling jobs", run_cancel, QM_CALL_DOMAIN};

    return qm__vm_call(vm, &op, NULL, deadline, NULL, NULL, error);
}
