/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A disk's new size, on its way to the guest.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <json-glib/json-glib.h>
#include "base/fail.h"
#include "base/json-walk.h"
#include "vm-internal.h"
#include "vm-resize.h"

static bool
run_resize(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    const uint64_t *size = args->data;

    return virDomainBlockResize(args->domain, args->in, *size,
                                VIR_DOMAIN_BLOCK_RESIZE_BYTES) == 0;
}

bool
qm__vm_resize_disk(qm_vm *vm, const char *target, uint64_t size,
                   int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"resizing a disk", run_resize, QM_CALL_DOMAIN};

    return qm__vm_call(vm, &op, target, deadline, NULL, QM_VM_IN(&size), error);
}

/* The block node that is connected to this socket. */
static char *
find_node(const char *reply, const char *socket)
{
    g_autoptr(JsonNode) root = json_from_string(reply, NULL);
    JsonNode *nodes = qm__json_member(root, "return"), *n;

    for (guint i = 0; (n = qm__json_element(nodes, i)) != NULL; i++)
        if (strcmp(qm__json_text_of(n, "drv"), "nbd") == 0 &&
            strstr(qm__json_text_of(n, "file"), socket) != NULL)
            return g_strdup(qm__json_text_of(n, "node-name"));
    return NULL;
}

/* A read does it: QEMU connects again when it has something to ask for. */
static bool
run_touch(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    static const char what[] = "querying its QEMU";
    g_autoptr(virDomain) domain = qm__vm_need(vm, conn, what, error);
    g_autofree char *nodes = NULL, *node = NULL, *command = NULL, *said = NULL;

    if (domain == NULL)
        return false;
    nodes = qm__vm_monitor(vm, domain,
                           "{\"execute\":\"query-named-block-nodes\","
                           "\"arguments\":{\"flat\":true}}",
                           what, error);
    if (nodes == NULL)
        return false;
    node = find_node(nodes, args->in);
    if (node == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "QEMU has no disk on %s",
                        args->in);
    command = g_strdup_printf("qemu-io %s \"read 0 4096\"", node);
    said = qm__vm_monitor(vm, domain, command, what, error);
    return said != NULL;
}

bool
qm__vm_touch_disk(qm_vm *vm, const char *socket, int64_t deadline,
                  GError **error)
{
    static const qm__vm_op op = {"reading from a disk", run_touch, 0};

    return qm__vm_call(vm, &op, socket, deadline, NULL, NULL, error);
}
