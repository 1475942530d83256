/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "vm-devices.h"
#include "vm-internal.h"
#include "vm-busy.h"

static bool
run_attach(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    return virDomainAttachDeviceFlags(args->domain, args->in,
                                      VIR_DOMAIN_AFFECT_LIVE) == 0;
}

bool
qm__vm_attach(qm_vm *vm, const char *device, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"attaching a device", run_attach,
                                 QM_CALL_DOMAIN | QM_CALL_ONCE};

    return qm__vm_call(vm, &op, device, deadline, NULL, NULL, error);
}

static bool
run_detach(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    return virDomainDetachDeviceFlags(args->domain, args->in,
                                      VIR_DOMAIN_AFFECT_LIVE) == 0;
}

bool
qm__vm_detach(qm_vm *vm, const char *device, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"detaching a device", run_detach,
                                 QM_CALL_DOMAIN | QM_CALL_ONCE};

    return qm__vm_call(vm, &op, device, deadline, NULL, NULL, error);
}

bool
qm__vm_disk(qm_vm *vm, const char *target, int64_t deadline, qm_disk **ret,
            GError **error)
{
    g_autofree char *live = NULL;

    if (!qm__vm_live_xml(vm, deadline, &live, error))
        return false;
    *ret = qm__disk_named(live, target);
    return true;
}
