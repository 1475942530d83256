/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdlib.h>
#include "base/timeouts.h"
#include "vm-internal.h"
#include "vm-usage.h"

#define SAMPLE    (250 * QM_MS)
#define FRESH_S   30
#define ASK_AGENT (2 * QM_S) /* it may be silent */

/* Without a statistics period, the balloon reports only once, at boot. */
static uint64_t
used_memory(virDomainPtr domain)
{
    virDomainMemoryStatStruct stats[VIR_DOMAIN_MEMORY_STAT_NR];
    uint64_t kib[VIR_DOMAIN_MEMORY_STAT_NR] = {0};
    int n = virDomainMemoryStats(domain, stats, G_N_ELEMENTS(stats), 0);
    uint64_t all, usable, now = (uint64_t) (g_get_real_time() / QM_S);

    for (int i = 0; i < n; i++)
        if ((unsigned) stats[i].tag < G_N_ELEMENTS(kib))
            kib[stats[i].tag] = stats[i].val;
    all = kib[VIR_DOMAIN_MEMORY_STAT_AVAILABLE];
    usable = kib[VIR_DOMAIN_MEMORY_STAT_USABLE];
    return 1024 *
           (usable > 0 && all > usable &&
                    kib[VIR_DOMAIN_MEMORY_STAT_LAST_UPDATE] + FRESH_S >= now
                ? all - usable
                : kib[VIR_DOMAIN_MEMORY_STAT_RSS]);
}

static bool
run_usage(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    int64_t began = qm__now();
    virDomainInfo before, info;
    qm_usage *usage = args->data;
    uint64_t capacity;

    if (virDomainGetInfo(args->domain, &before) != 0)
        return false;
    g_usleep(SAMPLE);
    if (virDomainGetInfo(args->domain, &info) != 0)
        return false;
    capacity = (uint64_t) (qm__now() - began) * 1000 * MAX(info.nrVirtCpu, 1);
    usage->cpu_percent =
        (unsigned) MIN((info.cpuTime - before.cpuTime) * 100 / capacity, 100);
    usage->vcpus = info.nrVirtCpu;
    usage->memory = (uint64_t) info.memory * 1024;
    usage->memory_used = used_memory(args->domain);
    return true;
}

static void
add_addresses(virDomainPtr domain, unsigned source, GString *list)
{
    virDomainInterfacePtr *nics = NULL;
    int n = virDomainInterfaceAddresses(domain, &nics, source, 0);

    for (int i = 0; i < n; i++) {
        for (unsigned k = 0; k < nics[i]->naddrs; k++) {
            const char *a = nics[i]->addrs[k].addr;

            if (g_hostname_is_ip_address(a) && !g_str_has_prefix(a, "127.") &&
                !g_str_has_prefix(a, "fe80:") && g_strcmp0(a, "::1") != 0)
                g_string_append_printf(list, "%s%s", list->len > 0 ? " " : "",
                                       a);
        }
        virDomainInterfaceFree(nics[i]);
    }
    free(nics);
}

static bool
run_addresses(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    static const unsigned sources[] = {VIR_DOMAIN_INTERFACE_ADDRESSES_SRC_AGENT,
                                       VIR_DOMAIN_INTERFACE_ADDRESSES_SRC_LEASE,
                                       VIR_DOMAIN_INTERFACE_ADDRESSES_SRC_ARP};
    GString *list = g_string_new(NULL);

    for (size_t i = 0; list->len == 0 && i < G_N_ELEMENTS(sources); i++)
        add_addresses(args->domain, sources[i], list);
    args->out = g_string_free(list, FALSE);
    return true;
}

bool
qm__vm_usage(qm_vm *vm, int64_t deadline, qm_usage *ret, GError **error)
{
    static const qm__vm_op usage = {"querying its usage", run_usage,
                                    QM_CALL_DOMAIN};
    static const qm__vm_op addresses = {"querying its addresses", run_addresses,
                                        QM_CALL_DOMAIN};
    g_autofree char *list = NULL;

    if (!qm__vm_query(vm, &usage, NULL, deadline, NULL, QM_VM_OUT(ret), error))
        return false;
    ret->memory_used = MIN(ret->memory_used, ret->memory);
    if (qm__vm_query(vm, &addresses, NULL,
                     MIN(deadline, qm__deadline_in(ASK_AGENT)), &list, NULL,
                     NULL))
        ret->addresses = g_strsplit(list, " ", -1);
    return true;
}
