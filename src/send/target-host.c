/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The cluster's rating looks at a host from within.  From outside the kernel
 * cannot be asked, so what it would tell comes from libvirt, as far as that
 * knows it.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/fail.h"
#include "virt/descriptions.h"
#include "domain/cpu.h"
#include "rating/host.h"
#include "target-host.h"

void
send_fit_clear(send_fit *fit)
{
    g_clear_pointer(&fit->obstacle, g_free);
    g_clear_pointer(&fit->doubt, g_free);
}

/* MiB; what caches take is as good as free. */
static void
read_memory(virConnectPtr conn, qm_node_facts *facts)
{
    virNodeMemoryStats stats[VIR_NODE_MEMORY_STATS_FIELD_LENGTH];
    int n = 0;

    facts->memory = facts->memory_free = 0;
    if (virNodeGetMemoryStats(conn, VIR_NODE_MEMORY_STATS_ALL_CELLS, NULL, &n,
                              0) < 0 ||
        n <= 0 || n > (int) G_N_ELEMENTS(stats) ||
        virNodeGetMemoryStats(conn, VIR_NODE_MEMORY_STATS_ALL_CELLS, stats, &n,
                              0) < 0)
        return;
    for (int i = 0; i < n; i++)
        if (strcmp(stats[i].field, VIR_NODE_MEMORY_STATS_TOTAL) == 0)
            facts->memory = stats[i].value / 1024;
        else
            facts->memory_free += stats[i].value / 1024;
}

/* Names of its network interfaces; NULL: this libvirt cannot tell. */
static GStrv
read_links(virConnectPtr conn)
{
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();
    virInterfacePtr *list = NULL;
    int n = virConnectListAllInterfaces(conn, &list, 0);

    for (int i = 0; i < n; i++) {
        g_strv_builder_add(names, virInterfaceGetName(list[i]));
        (void) virInterfaceFree(list[i]);
    }
    free(list);
    return n > 0 ? g_strv_builder_end(names) : NULL;
}

/* In place of what this host's kernel said of itself. */
static void
look_from_outside(virConnectPtr conn, qm_host_view *view)
{
    virNodeInfo info;

    view->facts->load = 0;
    view->facts->link_mbs = view->facts->net_mbs = 0;
    view->facts->cpus = virNodeGetInfo(conn, &info) == 0 ? info.cpus : 0;
    read_memory(conn, view->facts);
    g_strfreev(view->host.links);
    view->host.links = read_links(conn);
    view->host.hooks = false;
    g_clear_pointer(&view->host.cpus, g_free);
    g_clear_pointer(&view->host.nodes, g_free);
    memset(view->host.pages, 0, sizeof view->host.pages);
}

bool
send_fit_look(const send_host *host, const char *xml, bool running,
              int64_t deadline, send_fit *ret, GError **error)
{
    g_autoptr(GArray) vms = g_array_new(FALSE, TRUE, sizeof(qm_host_vm));
    g_autofree char *line = running ? qm__cpu_line_of_guest(xml) : NULL;
    g_autoptr(qm_host_view) view = NULL;
    g_autoptr(qm_needs) needs = NULL;
    qm_host_vm vm = {0};
    qm_candidate c = {0};
    qm_cpu cpu = {0};
    bool certain, ok;

    if (!qm__needs_parse(xml, &needs, error))
        return false;
    if (line != NULL && qm__cpu_parse(line, &cpu, NULL))
        vm.running = cpu.xml;
    vm.needs = needs;
    g_array_append_val(vms, vm);
    ok = qm__host_read_over(host->conn, vms, deadline, &view, error) ||
         qm__fail_prefixed(error, "%s: ", host->name);
    qm__cpu_clear(&cpu);
    if (!ok)
        return false;
    look_from_outside(host->conn, view);
    c.needs = needs;
    c.host = &view->host;
    c.facts = view->facts;
    c.cpu = view->cpu_problems->pdata[0];
    ret->doubt = qm__ineligible(&c, &certain, &ret->network);
    /* A guest that goes on needs the very CPU that it has got. */
    if (certain || (running && c.cpu != NULL))
        ret->obstacle = g_steal_pointer(&ret->doubt);
    qm__rate(view->facts, needs, false, &qm__rating_rules_default,
             &ret->rating);
    return true;
}

/* --- are they one? ------------------------------------------------------- */

static char *
uuid_of(virConnectPtr conn)
{
    g_autofree char *text = virConnectGetCapabilities(conn);
    g_auto(qm_capabilities) c = {0};

    return qm__capabilities_parse(text, &c, NULL) ? g_strdup(c.uuid) : NULL;
}

bool
send_same_host(const send_host *a, const send_host *b)
{
    g_autofree char *one = uuid_of(a->conn);
    g_autofree char *other = uuid_of(b->conn);

    return one != NULL && g_strcmp0(one, other) == 0;
}
