/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Parameters that stop a VM as soon as a node with an earlier release sees
 * them.
 */
#include "config.h"
#include "doctor.h"
#include "ops/definition/disk-overrides.h"
#include "ops/cluster/old-nodes.h"

#define EXCLUDE                                                                \
    "cibadmin --create --scope constraints --xml-text '<rsc_location "         \
    "id=\"%s-not-%s\" rsc=\"%s\" node=\"%s\" score=\"-INFINITY\" "             \
    "resource-discovery=\"never\"/>' && crm_resource --cleanup --resource %s " \
    "  # until that node is upgraded"

void
cli_check_old_nodes(cli_examination *x, const qm_vm_report *vm)
{
    const char *id = vm->target->resource;
    g_autofree char *node = qm__old_node_vetoing(x->patient->cib, id);
    g_autoptr(GError) why = NULL;

    if (node != NULL)
        cli_find(
            x, CLI_ERROR, id,
            g_strdup_printf(
                "the older quickmig on node %s has rejected its configuration, "
                "so Pacemaker keeps it stopped on all nodes",
                node),
            g_strdup_printf(EXCLUDE, id, node, id, node, id));
    else if (!qm__old_nodes_accept_all(x->patient->cib, id, vm->target->config,
                                       &why))
        cli_find(x, CLI_ERROR, id, g_strdup(why->message),
                 g_strdup_printf("quickmig set %s NAME=VALUE   # accepts only "
                                 "what all nodes understand",
                                 id));
}

void
cli_check_storage_loss(cli_examination *x, const qm_vm_report *vm)
{
    const char *id = vm->target->resource;

    if (qm__devices_are_current(vm->sources, &vm->record))
        for (char **line = vm->sources->deferred; *line != NULL; line++)
            cli_find(x, CLI_WARNING, id,
                     g_strdup_printf("%s is pending, so the guest may see I/O "
                                     "errors after a file server outage",
                                     *line),
                     g_strdup_printf("quickmig move %s   # applies it", id));
    if (qm__config_given(vm->target->config, "on_storage_loss") == NULL)
        cli_find(
            x, CLI_INFO, id,
            g_strdup("it does not fail over if its node loses a file server or "
                     "Ceph, "
                     "and is powered off if all nodes lose an iSCSI target"),
            g_strdup_printf("quickmig set %s on_storage_loss=failover", id));
}
