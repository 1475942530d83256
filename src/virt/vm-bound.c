/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Only QEMU knows all of its migration blockers: they depend on its version,
 * the host's hardware, image formats, and options that libvirt passes through.
 */
#include "config.h"
#include <string.h>
#include "base/json-walk.h"
#include "base/xml-query.h"
#include "domain/domxml-text.h"
#include "agent-reply.h"
#include "vm-bound.h"
#include "vm-internal.h"

#define QUERY "{\"execute\":\"query-migrate\"}"

static bool
run_ask_qemu(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    g_autofree char *xml = virDomainGetXMLDesc(args->domain, 0), *reply = NULL;
    g_autoptr(GError) large = NULL;
    JsonNode *first;

    if (xml != NULL && !qm__xml_check_size(strlen(xml), &large)) {
        args->out = g_strdup(large->message);
        return true;
    }
    reply = qm__vm_monitor(vm, args->domain, QUERY, "querying its QEMU", error);
    if (reply == NULL)
        return false;
    first = qm__json_element(
        qm__json_member(qm__reply_result(parser, reply), "blocked-reasons"), 0);
    if (first != NULL && json_node_get_value_type(first) == G_TYPE_STRING)
        args->out = g_strconcat("QEMU: ", json_node_get_string(first), NULL);
    return true;
}

static bool
run_ask_network(qm_vm *vm, virConnectPtr conn, qm__vm_args *args,
                GError **error)
{
    g_autoptr(virNetwork) network = virNetworkLookupByName(conn, args->in);
    g_autofree char *xml =
        network != NULL ? virNetworkGetXMLDesc(network, 0) : NULL;

    if (xml != NULL) /* <forward/> means NAT */
        args->out = qm__xml_query(xml, "/network/forward/@mode")
                        ?: g_strdup(strstr(xml, "<forward") ? "nat" : "none");
    return true;
}

/* The forward mode of libvirt's network @name; NULL: unknown. */
static char *
forward_mode(qm_vm *vm, const char *name, int64_t deadline)
{
    static const qm__vm_op op = {"reading a network", run_ask_network, 0};
    char *mode = NULL;

    (void) qm__vm_query(vm, &op, name, deadline, &mode, NULL, NULL);
    return mode;
}

char *
qm__vm_blocker(qm_vm *vm, int64_t deadline)
{
    static const qm__vm_op op = {"querying its QEMU", run_ask_qemu,
                                 QM_CALL_IF_DOMAIN};
    char *why = NULL;

    /* It fails for a VM that is off. */
    (void) qm__vm_query(vm, &op, NULL, deadline, &why, NULL, NULL);
    return why;
}

bool
qm__vm_why_paused(qm_vm *vm, const qm_domxml *dom, int64_t deadline,
                  char **ret_why, GError **error)
{
    qm_vm_state state;

    *ret_why = NULL;
    if (!qm__vm_get_state(vm, deadline, &state, error))
        return false;
    if (state != QM_VM_RUNNING) {
        *ret_why = g_strdup("the guest is paused");
        return true;
    }
    return qm__vm_check_live(vm, g_strcmp0(dom->type, "kvm") != 0, deadline,
                             ret_why, error);
}

bool
qm__ask_bound(const char *uri, qm_domxml *dom, int64_t deadline)
{
    g_autoptr(qm_vm) vm = NULL;
    char *why = NULL;

    if (dom->bound != NULL || !qm__vm_open(uri, dom->uuid, deadline, &vm, NULL))
        return false;
    for (char **n = dom->networks; n != NULL && *n != NULL && why == NULL;
         n++) {
        g_autofree char *mode = forward_mode(vm, *n, deadline);

        if (g_strcmp0(mode, "hostdev") == 0)
            why = g_strdup_printf(
                "network %s: a pool of SR-IOV devices of the host", *n);
    }
    if (why == NULL)
        why = qm__vm_blocker(vm, deadline);
    dom->bound = why;
    return why != NULL;
}

char *
qm__local_network_text(const char *uri, const qm_domxml *dom, int64_t deadline)
{
    static const char *const local[][2] = {{"nat", "NAT"},
                                           {"route", "routed"},
                                           {"open", "routed"},
                                           {"none", "isolated"}};
    g_autoptr(GString) text = g_string_new(NULL);
    g_autoptr(qm_vm) vm = NULL;

    if (dom->networks == NULL ||
        !qm__vm_open(uri, dom->uuid, deadline, &vm, NULL))
        return NULL;
    for (char **n = dom->networks; *n != NULL; n++) {
        g_autofree char *mode = forward_mode(vm, *n, deadline);

        for (size_t i = 0; i < G_N_ELEMENTS(local); i++)
            if (g_strcmp0(mode, local[i][0]) == 0)
                g_string_append_printf(
                    text, "%snetwork %s is local to each host (%s)",
                    text->len > 0 ? ", " : "", *n, local[i][1]);
    }
    return text->len == 0
               ? NULL
               : g_strconcat(text->str,
                             ": on another node the guest loses its "
                             "connections, and its former host cannot reach "
                             "it; use a bridge that all nodes share",
                             NULL);
}
