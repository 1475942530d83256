/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The secrets of encrypted images.  A node without one can neither save nor
 * restore its VM: that is to be known before it is needed.
 */
#include "config.h"
#include "doctor.h"
#include "base/secret.h"
#include "pacemaker/cluster.h"
#include "image/image-crypt.h"
#include "virt/vm.h"
#include "pacemaker/node-keys.h"

/* Is it here, and can it be a key?  What it is, is for nobody to see. */
static bool
look_at(const qm_op_context *ctx, const qm_resource *r, GError **error)
{
    static const uint8_t no_vm[QM_UUID_LEN];
    g_autoptr(qm_image_key) key = NULL;
    g_autoptr(qm_vm) vm = NULL;
    g_autoptr(qm_secret_text) value = NULL;

    return qm__vm_open(r->params->hypervisor, no_vm, qm__op_deadline(ctx), &vm,
                       error) &&
           qm__vm_secret(vm, r->params->image_secret, qm__op_deadline(ctx),
                         &value, error) &&
           qm__image_key_new(value, &key, error);
}

/* A node that has never run quickmig gets its key at its first probe. */
static void
check_node_keys(const qm_op_context *ctx, cli_examination *x)
{
    g_autoptr(GArray) nodes = NULL;

    if (!qm__node_keys_read(qm__op_deadline(ctx), &nodes, NULL))
        return;
    QM_EACH_ITEM (const qm_keyed_node, n, nodes)
        if (n->old)
            cli_find(
                x, CLI_WARNING, n->name,
                g_strdup("it runs quickmig 0.5.0, so the memory of VMs "
                         "without image_secret is saved unencrypted"),
                g_strdup_printf("crm_resource --refresh --node %s   # after "
                                "upgrading quickmig there",
                                n->name));
}

void
cli_patient_secrets(const qm_op_context *ctx, cli_patient *p)
{
    g_autoptr(GPtrArray) resources = NULL;
    cli_examination x = {.patient = p};

    x.findings = p->secrets = g_ptr_array_new_with_free_func(cli_finding_free);
    if (!qm__cluster_resources(NULL, qm__op_deadline(ctx), &resources, NULL))
        return; /* the check "cluster" says so */
    check_node_keys(ctx, &x);
    QM_EACH_IN (const qm_resource, r, resources) {
        g_autoptr(GError) why = NULL;

        if (r->params->image_secret != NULL && !look_at(ctx, r, &why))
            cli_find(&x, CLI_ERROR, r->id,
                     g_strdup_printf("this node cannot use the secret that "
                                     "encrypts its saved state: it can neither "
                                     "save nor restore it (%s)",
                                     why->message),
                     g_strdup_printf("virsh secret-list   # on a node that has "
                                     "%s; define it here as it is there",
                                     r->params->image_secret));
    }
}

void
cli_check_image_secret(cli_examination *x)
{
    cli_find_all(x, x->patient->secrets);
}
