/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What this node has for a domain, and whose fault a failed restore is.
 *
 * Invariant: what one node lacks costs no guest its memory: only a saved state
 * that is damaged, or that QEMU itself refuses, counts as not to be restored.
 */
#include "config.h"
#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <string.h>
#include "base/fail.h"
#include "base/topology.h"
#include "domain/edit/fit.h"
#include "media.h"
#include "engine/access/file/file-owners.h"
#include "virt/pools.h"
#include "engine/engine-private.h"
#include "virt/qemu-log.h"

static unsigned
ones(const uint8_t *mask, size_t size)
{
    unsigned n = 0;

    for (size_t i = 0; i < size; i++)
        n += (unsigned) __builtin_popcount(mask[i]);
    return n;
}

/* "10.77.0.2/24"; NULL: no address of the Internet. */
static char *
describe(const struct ifaddrs *i)
{
    char text[INET6_ADDRSTRLEN];
    const void *address, *mask;
    size_t size;
    int family = i->ifa_addr != NULL ? i->ifa_addr->sa_family : AF_UNSPEC;

    if (i->ifa_netmask == NULL || !(i->ifa_flags & IFF_UP))
        return NULL;
    if (family == AF_INET) {
        address = &((const struct sockaddr_in *) (const void *) i->ifa_addr)
                       ->sin_addr;
        mask = &((const struct sockaddr_in *) (const void *) i->ifa_netmask)
                    ->sin_addr;
        size = sizeof(struct in_addr);
    } else if (family == AF_INET6) {
        address = &((const struct sockaddr_in6 *) (const void *) i->ifa_addr)
                       ->sin6_addr;
        mask = &((const struct sockaddr_in6 *) (const void *) i->ifa_netmask)
                    ->sin6_addr;
        size = sizeof(struct in6_addr);
    } else {
        return NULL;
    }
    if (inet_ntop(family, address, text, sizeof text) == NULL)
        return NULL;
    return g_strdup_printf("%s/%u", text, ones(mask, size));
}

static bool
own_addresses(GStrv *ret, GError **error)
{
    g_autoptr(GStrvBuilder) list = g_strv_builder_new();
    struct ifaddrs *all;

    if (getifaddrs(&all) < 0)
        return qm__fail(error, QM_ERROR_IO,
                        "cannot read this node's addresses: %m");
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        g_autofree char *text = describe(i);

        if (text != NULL)
            g_strv_builder_add(list, text);
    }
    freeifaddrs(all);
    *ret = g_strv_builder_end(list);
    return true;
}

bool
qm__engine_fit_xml(qm_engine *e, const char *xml, char **ret_xml,
                   GError **error)
{
    g_auto(GStrv) addresses = NULL;
    g_auto(GStrv) changes = NULL;
    g_autofree char *cpus = qm__host_cpus();
    g_autofree char *nodes = qm__host_nodes();
    g_autofree char *before = g_steal_pointer(&e->start.fitted);
    qm_media_check media = {e, xml};
    qm_fit_host host = {.node = qm__cluster_self(e->cluster)->name,
                        .is_missing = qm__medium_is_missing,
                        .opaque = &media,
                        .cpus = cpus,
                        .nodes = nodes};
    char *labelled;

    if (!own_addresses(&addresses, error))
        return false;
    host.addresses = (const char *const *) addresses;
    qm__pools_prepare(e->params.hypervisor, xml, qm__engine_call(e, e->t.end));
    if (!qm__fit(xml, &host, ret_xml, &changes, error))
        return false;
    labelled = qm__files_claim(e, *ret_xml != NULL ? *ret_xml : xml);
    qm__take_edited_xml(ret_xml, labelled);
    if (changes[0] != NULL)
        e->start.fitted = g_strjoinv("; ", changes);
    if (e->start.fitted != NULL && g_strcmp0(before, e->start.fitted) != 0)
        qm__engine_report(e, "xml", "%s", e->start.fitted);
    return true;
}

char *
qm__engine_fitted_cause(const qm_engine *e, const char *why)
{
    return e->start.fitted != NULL
               ? g_strdup_printf("%s; %s", why, e->start.fitted)
               : NULL;
}

/* --- whose fault --------------------------------------------------------- */

/* QEMU has read it, and does not take it.  What it says of a CPU is about this
 * host's. */
bool
qm__state_is_refused(const char *message)
{
    return (strstr(message, QM_QEMU_LOAD_FAILED) != NULL ||
            strstr(message, QM_QEMU_BAD_DEVICE) != NULL) &&
           strstr(message, "device 'cpu'") == NULL;
}

qm_fault
qm__engine_fault(const GError *error)
{
    if (error->domain != QM_ERROR)
        return QM_FAULT_OTHER;
    switch ((qm_error_code) error->code) {
    case QM_ERROR_CORRUPT:
        return QM_FAULT_IMAGE;
    case QM_ERROR_IO:
    case QM_ERROR_INVALID:
    case QM_ERROR_UNSUPPORTED:
    case QM_ERROR_NOT_FOUND:
    case QM_ERROR_NO_SPACE:
    case QM_ERROR_AUTH:
        return qm__state_is_refused(error->message) ? QM_FAULT_STATE
                                                    : QM_FAULT_HOST;
    default:
        return QM_FAULT_OTHER;
    }
}

/* What people need of libvirt's words, where there is little room. */
const char *
qm__engine_reason(const GError *error)
{
    static const char *const before[] = {
        "restoring it failed: ", "starting it failed: ", "internal error: "};
    const char *text = error->message;

    for (size_t i = 0; i < G_N_ELEMENTS(before); i++) {
        const char *found = strstr(text, before[i]);

        if (found != NULL)
            text = found + strlen(before[i]);
    }
    return text;
}
