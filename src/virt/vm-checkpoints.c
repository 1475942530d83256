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
    virDomainCheckpointPtr *list = NULL;
    int n;

    n = virDomainListAllCheckpoints(args->domain, &list,
                                    VIR_DOMAIN_CHECKPOINT_LIST_TOPOLOGICAL);
    if (n < 0)
        return false;
    args->out = join(list, n);
    free(list);
    return true;
}

bool
qm__vm_checkpoints(qm_vm *vm, int64_t deadline, GStrv *ret, GError **error)
{
    static const qm__vm_op op = {"listing checkpoints", run_list,
                                 QM_CALL_DOMAIN};
    g_autofree char *text = NULL;

    if (!qm__vm_query(vm, &op, NULL, deadline, &text, NULL, error))
        return false;
    *ret = g_strsplit(text, BETWEEN, 0);
    return true;
}

static bool
run_know(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    unsigned validate = virDomainIsActive(args->domain) != 0
                            ? VIR_DOMAIN_CHECKPOINT_CREATE_REDEFINE_VALIDATE
                            : 0;
    g_autoptr(virDomainCheckpoint) checkpoint = virDomainCheckpointCreateXML(
        args->domain, args->in,
        VIR_DOMAIN_CHECKPOINT_CREATE_REDEFINE | validate);

    return checkpoint != NULL;
}

bool
qm__vm_know_checkpoint(qm_vm *vm, const char *checkpoint, int64_t deadline,
                       GError **error)
{
    static const qm__vm_op op = {"defining a checkpoint again", run_know,
                                 QM_CALL_DOMAIN | QM_CALL_ONCE};

    return qm__vm_query(vm, &op, checkpoint, deadline, NULL, NULL, error);
}

static bool
run_forget(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomainCheckpoint) checkpoint =
        virDomainCheckpointLookupByName(args->domain, args->in, 0);

    return checkpoint == NULL ||
           virDomainCheckpointDelete(
               checkpoint, VIR_DOMAIN_CHECKPOINT_DELETE_METADATA_ONLY) == 0 ||
           qm__vm_failed(vm, "deleting a checkpoint", error);
}

bool
qm__vm_forget_checkpoint(qm_vm *vm, const char *name, int64_t deadline,
                         GError **error)
{
    static const qm__vm_op op = {"deleting a checkpoint", run_forget,
                                 QM_CALL_DOMAIN};

    return qm__vm_query(vm, &op, name, deadline, NULL, NULL, error);
}
