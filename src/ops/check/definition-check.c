/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A stored definition is next used at a failover, when nobody can correct it.
 * An alias such as "q35" would mean another machine on each QEMU version.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "definition-check.h"
#include "domain/domxml.h"
#include "domain/edit/machine-type.h"
#include "domain/edit/marks.h"
#include "virt/vm-scratch.h"
#include "ops/lookup/vault-access.h"

#define PROBE_TIME (60 * QM_S) /* libvirt may have to probe QEMU first */

/* In the form that a start gives to libvirt. */
static bool
ask_libvirt(const qm_op_context *ctx, qm_vm *vm, const char *xml,
            char **ret_machine, GError **error)
{
    int64_t deadline = MAX(qm__op_deadline(ctx), qm__deadline_in(PROBE_TIME));
    g_autofree char *gated = NULL;

    return qm__domxml_for_gates(xml, &gated, error) &&
           qm__vm_machine_type(vm, gated, deadline, ret_machine, error) &&
           qm__vm_validate(vm, gated, deadline, error);
}

/* Without the UUID of a domain that is not the user's. */
static const char *
reason_of(const GError *why)
{
    const char *colon = strstr(why->message, ": ");

    return why->code != QM_ERROR_INVALID && colon != NULL ? colon + 2
                                                          : why->message;
}

static bool
is_cluster_node(void)
{
    qm_node self;

    return !qm__this_node(&self, NULL) || self.id != QM_ADMIN_NODE_ID;
}

bool
qm__definition_check(const qm_op_context *ctx, bool lenient, char **xml,
                     GError **error)
{
    g_autoptr(qm_vm) vm = NULL;
    g_autofree char *machine = NULL;
    g_autoptr(GError) why = NULL;
    char *pinned, *unmarked = qm__marks_strip(*xml);

    qm__secret_free(*xml);
    *xml = unmarked;
    if (qm__op_open_vm(ctx, NULL, NULL, &vm, &why) &&
        ask_libvirt(ctx, vm, *xml, &machine, &why)) {
        pinned = machine != NULL ? qm__machine_type_set(*xml, machine) : NULL;
        if (pinned == NULL)
            return true;
        qm__secret_free(*xml);
        *xml = pinned;
        return true;
    }
    if (g_error_matches(why, QM_ERROR, QM_ERROR_INVALID) && !lenient)
        return qm__propagate(error, &why);
    if (why->code != QM_ERROR_INVALID && !is_cluster_node()) {
        qm__op_progress(ctx, "The domain XML is not validated: libvirt does "
                             "not answer on this host");
        return true;
    }
    /* Vaults can be prepared and repaired while libvirt is stopped. */
    lenient |= vm == NULL && why->code != QM_ERROR_TIMEOUT;
    if (lenient)
        qm__op_warn(ctx, "the domain XML is not validated: %s", reason_of(why));
    else
        g_set_error(error, QM_ERROR, why->code,
                    "cannot validate the domain XML (--no-check stores it "
                    "anyway): %s",
                    reason_of(why));
    return lenient;
}
