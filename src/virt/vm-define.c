/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Domains that libvirt itself looks after.  Undefining never takes away what
 * belongs to the guest (UEFI variables, a TPM's state, snapshots in images).
 * The caller has put libvirt's metadata of snapshots into the vault.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <libvirt/virterror.h>
#include "base/fail.h"
#include "base/refuse.h"
#include "domain/edit/marks.h"
#include "domain/scratch/scratch.h"
#include "domain/edit/tpm.h"
#include "vm-define.h"
#include "vm-tpm.h"

/* Also where libvirt has lost its running QEMU, or that cannot be told. */
static bool
is_active(const qm_vm *vm, virDomainPtr domain)
{
    char uuid[VIR_UUID_STRING_BUFLEN];
    pid_t pid;

    if (virDomainIsActive(domain) > 0)
        return true;
    return qm__vm_is_near(vm) && (virDomainGetUUIDString(domain, uuid) < 0 ||
                                  !qm__vm_process(uuid, &pid, NULL) || pid > 0);
}

static bool
is_working_copy(virDomainPtr domain)
{
    g_autofree char *xml = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE);

    return xml != NULL && qm__mark_is_set(xml, QM_MARK_COPY);
}

/* That of a VM that is off stands for its vault, not for a VM of this host. */
static bool
is_idle_copy(const qm_vm *vm, virDomainPtr domain)
{
    return !is_active(vm, domain) && is_working_copy(domain);
}

static unsigned
look(const qm_vm *vm, virDomainPtr domain)
{
    int autostart = 0;

    return (is_active(vm, domain) ? QM_DEFINED_ACTIVE : 0u) |
           (virDomainIsPersistent(domain) > 0 && !is_working_copy(domain)
                ? QM_DEFINED_PERSISTENT
                : 0u) |
           (virDomainGetAutostart(domain, &autostart) == 0 && autostart
                ? QM_DEFINED_AUTOSTART
                : 0u) |
           (virDomainHasManagedSaveImage(domain, 0) > 0
                ? QM_DEFINED_MANAGED_SAVE
                : 0u) |
           (virDomainSnapshotNum(domain, 0) > 0 ||
                    virDomainListAllCheckpoints(domain, NULL, 0) > 0
                ? QM_DEFINED_SNAPSHOTS
                : 0u);
}

static bool
run_find(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) domain = virDomainLookupByName(conn, args->in);
    uint8_t uuid[QM_UUID_LEN];
    unsigned *defined = args->data;
    char *xml;

    if (domain != NULL ? is_idle_copy(vm, domain)
                       : virGetLastErrorCode() == VIR_ERR_NO_DOMAIN)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "libvirt on this host has no domain called %s",
                        args->in);
    if (domain == NULL)
        return qm__vm_failed(vm, "looking up the domain", error);
    if (virDomainGetUUID(domain, uuid) == 0 && qm__is_scratch(uuid))
        return qm__refuse(error, "%s is a scratch domain of quickmig, not a VM",
                          args->in);
    xml = virDomainGetXMLDesc(domain,
                              VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE);
    if (xml == NULL)
        return qm__vm_failed(vm, "reading its definition", error);
    args->out = xml;
    *defined = look(vm, domain);
    return true;
}

bool
qm__vm_find(qm_vm *vm, const char *name, int64_t deadline, char **ret_xml,
            unsigned *ret_defined, GError **error)
{
    static const qm__vm_op op = {"looking up the domain", run_find, 0};

    return qm__vm_call(vm, &op, name, deadline, ret_xml, QM_VM_OUT(ret_defined),
                       error);
}

static bool
run_defined(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    unsigned *defined = args->data;

    *defined = is_idle_copy(vm, args->domain) ? 0 : look(vm, args->domain);
    return true;
}

bool
qm__vm_defined(qm_vm *vm, int64_t deadline, unsigned *ret_defined,
               GError **error)
{
    static const qm__vm_op op = {"reading its definition", run_defined,
                                 QM_CALL_IF_DOMAIN};

    return qm__vm_call(vm, &op, NULL, deadline, NULL, QM_VM_OUT(ret_defined),
                       error);
}

static bool
run_undefine(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    unsigned flags = VIR_DOMAIN_UNDEFINE_SNAPSHOTS_METADATA |
                     VIR_DOMAIN_UNDEFINE_CHECKPOINTS_METADATA |
                     (args->in != NULL ? VIR_DOMAIN_UNDEFINE_MANAGED_SAVE : 0);

    return virDomainIsPersistent(args->domain) == 0 ||
           qm__vm_forget_with(conn, args->domain, flags) == 0;
}

bool
qm__vm_undefine(qm_vm *vm, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"undefining it", run_undefine,
                                 QM_CALL_IF_DOMAIN};

    return qm__vm_call(vm, &op, NULL, deadline, NULL, NULL, error);
}

bool
qm__vm_undefine_copy(qm_vm *vm, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"undefining it", run_undefine,
                                 QM_CALL_IF_DOMAIN};

    return qm__vm_query(vm, &op, "with its managed save", deadline, NULL, NULL,
                        error);
}

static bool
run_define(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) domain = NULL;
    char *kept;

    if (!qm__tpm_keep_text(args->in, &kept, error))
        return false;
    domain = virDomainDefineXMLFlags(conn, kept != NULL ? kept : args->in, 0);
    qm__secret_free(kept);
    return domain != NULL || qm__vm_failed(vm, "defining it", error);
}

bool
qm__vm_define(qm_vm *vm, const char *xml, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"defining it", run_define, 0};

    return qm__vm_call(vm, &op, xml, deadline, NULL, NULL, error);
}

static bool
run_autostart(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    return virDomainSetAutostart(args->domain, 1) == 0;
}

bool
qm__vm_define_again(qm_vm *vm, const char *xml, unsigned defined,
                    int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"setting autostart", run_autostart,
                                 QM_CALL_DOMAIN};

    return qm__vm_define(vm, xml, deadline, error) &&
           ((defined & QM_DEFINED_AUTOSTART) == 0 ||
            qm__vm_call(vm, &op, NULL, deadline, NULL, NULL, error));
}

static bool
run_start(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    return virDomainCreate(args->domain) == 0;
}

bool
qm__vm_start_defined(qm_vm *vm, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"starting it", run_start,
                                 QM_CALL_DOMAIN | QM_CALL_ONCE};

    return qm__vm_call(vm, &op, NULL, deadline, NULL, NULL, error);
}
