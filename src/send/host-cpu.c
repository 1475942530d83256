/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A guest with host-passthrough or maximum has the source host's CPU, which its
 * XML does not describe, so libvirt compares nothing.  On a lesser CPU it would
 * load and then crash, when its copy at the source is already gone.
 */
#include "config.h"
#include <string.h>
#include "domain/cpu.h"
#include "send.h"

/* The CPU that @host gives to such a guest, as qm__cpu_line() spells it. */
static char *
host_cpu(const send_host *host, const char *type, const char *arch,
         GError **error)
{
    g_autofree char *capabilities =
        virConnectGetDomainCapabilities(host->conn, NULL, arch, NULL, type, 0);
    char *line;

    if (capabilities == NULL) {
        (void) send_failed(host, "querying the host's CPU", error);
        return NULL;
    }
    line = qm__cpu_line(capabilities);
    return line != NULL ? line : g_strdup("");
}

static bool
compare_hosts(const send_job *job, const qm_cpu *guest, GError **error)
{
    const char *type = guest->type, *arch = guest->arch;
    g_autofree char *source = host_cpu(job->here, type, arch, error);
    g_autofree char *destination = NULL, *needed = NULL;

    if (source != NULL)
        destination = host_cpu(job->there, type, arch, error);
    if (destination == NULL)
        return false;
    if (strcmp(source, destination) == 0)
        return true;
    needed = qm__cpu_passed_through(source, guest, error);
    return needed != NULL &&
           (virConnectCompareHypervisorCPU(
                job->there->conn, NULL, arch, NULL, type, needed,
                VIR_CONNECT_COMPARE_CPU_FAIL_INCOMPATIBLE) >
                VIR_CPU_COMPARE_INCOMPATIBLE ||
            send_failed(job->there, "comparing CPUs", error));
}

bool
send_check_host_cpu(const send_job *job, const char *xml, GError **error)
{
    g_autoptr(GError) why = NULL;
    g_auto(qm_cpu) guest = {0};

    if (!qm__cpu_read_passthrough(xml, &guest, error))
        return false;
    return guest.xml == NULL || compare_hosts(job, &guest, &why) ||
           qm__refuse(error,
                      "%s uses the host CPU of %s and cannot keep running on "
                      "%s (%s): shut it down and use --offline",
                      job->note->name, job->here->name, job->there->name,
                      why->message);
}
