/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker and the vaults know only protected VMs.  Whether a node runs others
 * is known to its libvirt alone.
 */
#include "config.h"
#include "other-guests.h"
#include "base/strv.h"
#include "ops/lookup/resource-defaults.h"
#include "ops/lookup/vm-report.h"
#include "virt/inventory.h"

typedef struct {
    const char *node;
} request;

typedef struct {
    GStrv names;
} guests;

QM_DEFINE_RESULT_CLEANUP(guests, qm__remote_guests)

/* A request that cannot be passed on is run on the caller's node. */
static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    g_autoptr(qm_inventory) inventory = NULL;
    const request *r = in;
    guests *ret = out;
    qm_node self;

    if (!qm__this_node(&self, error))
        return false;
    if (g_ascii_strcasecmp(self.name, r->node) != 0)
        return qm__refuse(error, "this is not %s", r->node);
    if (!qm__inventory_read(ctx->connect, true, qm__op_deadline(ctx),
                            &inventory, error))
        return false;
    QM_EACH_IN (const qm_inventory_domain, d, inventory->domains)
        if (d->active)
            qm__strv_append(&ret->names, d->name);
    return true;
}

const qm_remote_op qm__remote_guests = {
    .name = "guests",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, request, node)),
    .result = QM_FIELDS(QM_FIELD(LIST, guests, names)),
    .request_size = sizeof(request),
    .result_size = sizeof(guests),
};

static bool
is_protected(const GPtrArray *vms, const char *name)
{
    g_autofree char *id = qm__resource_id(name);

    QM_EACH_IN (const qm_vm_report, vm, vms)
        if (vm->error == NULL ? g_str_equal(vm->info.name, name)
                              : g_str_equal(vm->target->resource, id))
            return true;
    return false;
}

bool
qm__other_guests(const qm_op_context *ctx, const char *node,
                 const GPtrArray *vms, char **ret, GError **error)
{
    g_auto(GStrv) others = NULL;
    g_auto(guests) all = {0};

    if (!qm__remote_run_on(ctx, &qm__remote_guests, node, &(request){node},
                           &all, error))
        return false;
    QM_EACH_STRING (name, all.names)
        if (!is_protected(vms, name))
            qm__strv_append(&others, name);
    *ret = others != NULL ? g_strjoinv(", ", others) : NULL;
    return true;
}
