/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "domain/disks.h"
#include "vm-busy.h"
#include "vm-internal.h"

/* --- the domain's XML ---------------------------------------------------- */

static char *
read_xml(qm_vm *vm, virDomainPtr domain, GError **error)
{
    char *xml = virDomainGetXMLDesc(domain, 0), *copy = g_strdup(xml);

    free(xml);
    if (copy == NULL)
        (void) qm__vm_failed(vm, "reading its XML", error);
    return copy;
}

static bool
run_xml(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) domain =
        qm__vm_need(vm, conn, "reading its XML", error);

    if (domain != NULL)
        args->out = read_xml(vm, domain, error);
    return args->out != NULL;
}

bool
qm__vm_live_xml(qm_vm *vm, int64_t deadline, char **ret_xml, GError **error)
{
    static const qm__vm_op op = {"reading its XML", run_xml, false};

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
    g_autoptr(virDomain) domain = NULL;
    virTypedParameterPtr params = NULL;
    int type = VIR_DOMAIN_JOB_NONE, n = 0, operation = 0;

    if (!qm__vm_lookup(vm, conn, &domain, error))
        return false;
    if (domain != NULL &&
        virDomainGetJobStats(domain, &type, &params, &n, 0) < 0)
        type = VIR_DOMAIN_JOB_UNBOUNDED; /* the domain may just be ending */
    (void) virTypedParamsGetInt(params, n, VIR_DOMAIN_JOB_OPERATION,
                                &operation);
    args->number =
        type != VIR_DOMAIN_JOB_NONE &&
        (n == 0 || operation == VIR_DOMAIN_JOB_OPERATION_MIGRATION_OUT);
    virTypedParamsFree(params, n);
    return true;
}

bool
qm__vm_migrating(qm_vm *vm, int64_t deadline, bool *ret_migrating,
                 GError **error)
{
    static const qm__vm_op op = {"querying its job", run_migrating, false};
    uint64_t migrating;

    if (!qm__vm_call(vm, &op, NULL, deadline, NULL, &migrating, error))
        return false;
    *ret_migrating = migrating != 0;
    return true;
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

/* The target of each disk, until @each says that it is enough. */
static void
for_disks(const char *xml, bool (*each)(virDomainPtr, const char *, void *),
          virDomainPtr domain, void *opaque)
{
    g_autoptr(GPtrArray) disks = NULL;

    if (!qm__disks_parse(xml, &disks, NULL))
        return;
    for (guint i = 0; i < disks->len; i++) {
        const qm_disk *d = disks->pdata[i];

        if (d->target != NULL && !each(domain, d->target, opaque))
            return;
    }
}

static bool
look_at_disk(virDomainPtr domain, const char *disk, void *ret_what)
{
    virDomainBlockJobInfo info = {0};
    char **what = ret_what;

    if (virDomainGetBlockJobInfo(domain, disk, &info, 0) == 1)
        *what =
            g_strdup_printf("%s of disk %s", block_job_name(info.type), disk);
    return *what == NULL;
}

static bool
run_busy(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) domain = qm__vm_need(vm, conn, "querying jobs", error);
    g_autofree char *xml = domain != NULL ? read_xml(vm, domain, error) : NULL;

    if (xml == NULL)
        return false;
    args->out = g_strdup(find_job(domain));
    if (args->out == NULL)
        for_disks(xml, look_at_disk, domain, &args->out);
    return true;
}

bool
qm__vm_busy(qm_vm *vm, int64_t deadline, char **ret_what, GError **error)
{
    static const qm__vm_op op = {"querying jobs", run_busy, false};

    *ret_what = NULL;
    return qm__vm_query(vm, &op, NULL, deadline, ret_what, NULL, error);
}

/* One that has ended meanwhile is as good. */
static bool
cancel_disk(virDomainPtr domain, const char *disk, void *opaque)
{
    virDomainBlockJobInfo info;

    if (virDomainGetBlockJobInfo(domain, disk, &info, 0) == 1)
        (void) virDomainBlockJobAbort(domain, disk, 0);
    return true;
}

static bool
run_cancel(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) domain =
        qm__vm_need(vm, conn, "cancelling jobs", error);
    g_autofree char *xml = domain != NULL ? read_xml(vm, domain, error) : NULL;

    if (xml == NULL)
        return false;
    if (find_job(domain) != NULL && virDomainAbortJob(domain) != 0)
        return qm__vm_failed(vm, "cancelling a job", error);
    for_disks(xml, cancel_disk, domain, NULL);
    return true;
}

bool
qm__vm_cancel_jobs(qm_vm *vm, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"cancelling jobs", run_cancel, false};

    return qm__vm_call(vm, &op, NULL, deadline, NULL, NULL, error);
}
