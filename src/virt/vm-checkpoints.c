/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdlib.h>
#include "vm-checkpoints.h"
#include "vm-internal.h"

#define BETWEEN "\x1e" /* in no XML */

static char *
join(virDomainCheckpointPtr *list, int n)
{
    GString *text = g_string_new(NULL);

    for (int i = 0; i < n; i++) {
        char *xml = virDomainCheckpointGetXMLDesc(
            list[i], VIR_DOMAIN_CHECKPOINT_XML_NO_DOMAIN);

        if (xml != NULL) /* else it has just been deleted */
            g_string_append_printf(text, "%s%s", text->len > 0 ? BETWEEN : "",
                                   xml);
        free(xml);
        (void) virDomainCheckpointFree(list[i]);
    }
    return g_string_free(text, FALSE);
}

static bool
run_list(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) domain =
        qm__vm_need(vm, conn, "listing checkpoints", error);
    virDomainCheckpointPtr *list = NULL;
    int n;

    if (domain == NULL)
        return false;
    n = virDomainListAllCheckpoints(domain, &list,
                                    VIR_DOMAIN_CHECKPOINT_LIST_TOPOLOGICAL);
    if (n < 0)
        return qm__vm_failed(vm, "listing checkpoints", error);
    args->out = join(list, n);
    free(list);
    return true;
}

bool
qm__vm_checkpoints(qm_vm *vm, int64_t deadline, GStrv *ret, GError **error)
{
    static const qm__vm_op op = {"listing checkpoints", run_list, false};
    g_autofree char *text = NULL;

    if (!qm__vm_query(vm, &op, NULL, deadline, &text, NULL, error))
        return false;
    *ret = g_strsplit(text, BETWEEN, 0);
    return true;
}

static bool
run_know(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) domain =
        qm__vm_need(vm, conn, "defining a checkpoint again", error);
    virDomainCheckpointPtr checkpoint;

    if (domain == NULL)
        return false;
    checkpoint = virDomainCheckpointCreateXML(
        domain, args->in,
        VIR_DOMAIN_CHECKPOINT_CREATE_REDEFINE |
            (virDomainIsActive(domain) != 0
                 ? VIR_DOMAIN_CHECKPOINT_CREATE_REDEFINE_VALIDATE
                 : 0));
    if (checkpoint == NULL)
        return qm__vm_failed(vm, "defining a checkpoint again", error);
    (void) virDomainCheckpointFree(checkpoint);
    return true;
}

bool
qm__vm_know_checkpoint(qm_vm *vm, const char *checkpoint, int64_t deadline,
                       GError **error)
{
    static const qm__vm_op op = {"defining a checkpoint again", run_know, true};

    return qm__vm_query(vm, &op, checkpoint, deadline, NULL, NULL, error);
}

static bool
run_forget(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    static const char what[] = "deleting a checkpoint";
    g_autoptr(virDomain) domain = qm__vm_need(vm, conn, what, error);
    virDomainCheckpointPtr checkpoint;
    bool ok;

    if (domain == NULL)
        return false;
    checkpoint = virDomainCheckpointLookupByName(domain, args->in, 0);
    if (checkpoint == NULL)
        return true;
    ok = virDomainCheckpointDelete(
             checkpoint, VIR_DOMAIN_CHECKPOINT_DELETE_METADATA_ONLY) == 0 ||
         qm__vm_failed(vm, what, error);
    (void) virDomainCheckpointFree(checkpoint);
    return ok;
}

bool
qm__vm_forget_checkpoint(qm_vm *vm, const char *name, int64_t deadline,
                         GError **error)
{
    static const qm__vm_op op = {"deleting a checkpoint", run_forget, false};

    return qm__vm_query(vm, &op, name, deadline, NULL, NULL, error);
}
