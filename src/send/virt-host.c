/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <libvirt/virterror.h>
#include "base/each.h"
#include "base/fail.h"
#include "base/proc.h"
#include "virt/virt-open.h"
#include "operations.h"
#include "virt-host.h"

#define LUKS_ATTEMPTS 30

/* libvirt starts one for each connection by SSH.  Where it waits for a host
 * that does not answer, nobody else ends it for minutes. */
void
qm__send_end_children(void)
{
    QM_EACH_FILE (name, "/proc")
        if (g_ascii_isdigit(name[0]) &&
            qm__proc_stat(name, QM_STAT_PARENT) == (uint64_t) getpid())
            (void) kill((pid_t) strtol(name, NULL, 10), SIGTERM);
}

bool
send_host_open(const char *uri, int64_t deadline, send_host **ret,
               GError **error)
{
    virConnectPtr conn;
    send_host *host;
    char *name;

    if (!qm__virt_connect(uri, true, deadline, &conn, error))
        return false;
    name = virConnectGetHostname(conn);
    host = g_new0(send_host, 1);
    host->uri = g_strdup(uri);
    host->name = g_strdup(name != NULL ? name : uri);
    host->conn = conn;
    free(name);
    *ret = host;
    return true;
}

void
send_host_free(send_host *host)
{
    if (host == NULL)
        return;
    if (host->conn != NULL)
        (void) virConnectClose(host->conn);
    g_free(host->uri);
    g_free(host->name);
    g_free(host);
}

bool
send_libvirt_since(const send_host *host, unsigned long version)
{
    unsigned long actual;

    return virConnectGetLibVersion(host->conn, &actual) == 0 &&
           actual >= version;
}

bool
send_failed(const send_host *host, const char *what, GError **error)
{
    return qm__fail(error, QM_ERROR_IO, "libvirt on %s: %s: %s", host->name,
                    what, qm__virt_reason());
}

bool
send_retry_luks(unsigned *attempts)
{
    return strstr(qm__virt_reason(), "Unable to get accurate CPU usage") !=
               NULL &&
           ++*attempts < LUKS_ATTEMPTS;
}

bool
send_find_domain(const send_host *host, const uint8_t *uuid, virDomainPtr *ret,
                 GError **error)
{
    virDomainPtr domain = virDomainLookupByUUID(host->conn, uuid);

    if (domain == NULL && virGetLastErrorCode() != VIR_ERR_NO_DOMAIN)
        return send_failed(host, "looking up the VM", error);
    *ret = domain;
    return true;
}

char *
send_domain_xml(const send_host *host, virDomainPtr domain, unsigned flags,
                GError **error)
{
    char *xml = virDomainGetXMLDesc(domain, flags);

    if (xml == NULL)
        (void) send_failed(host, "reading the VM's XML", error);
    return xml;
}

bool
send_define(const send_host *host, const char *xml, const char *what,
            GError **error)
{
    g_autoptr(virDomain) made = virDomainDefineXML(host->conn, xml);

    return made != NULL || send_failed(host, what, error);
}
