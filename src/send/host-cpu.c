/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A guest with host-passthrough or maximum has the source host's CPU, which its
 * XML does not describe, so libvirt compares nothing.  On a lesser CPU it would
 * load and then crash, when its copy at the source is already gone.
 */
#include "config.h"
#include <string.h>
#include "base/xml-walk.h"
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

static void
disable_feature(xmlNode *cpu, const char *name)
{
    xmlNode *feature = cpu->children;

    while (feature != NULL && !qm__walk_has(feature, "name", name))
        feature = feature->next;
    if (feature == NULL)
        feature = xmlNewChild(cpu, NULL, BAD_CAST "feature", NULL);
    if (xmlSetProp(feature, BAD_CAST "name", BAD_CAST name) == NULL ||
        xmlSetProp(feature, BAD_CAST "policy", BAD_CAST "disable") == NULL)
        g_error("out of memory");
}

/* The host's CPU without the features that the <cpu> element @guest disables.
 */
static char *
guest_cpu(const char *host_line, const xmlNode *guest, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    qm_cpu cpu = {0};
    bool ok = qm__cpu_parse(host_line, &cpu, error) &&
              qm__walk_parse(cpu.xml, "the host's CPU", &doc, error);

    qm__cpu_clear(&cpu);
    if (!ok)
        return NULL;
    for (const xmlNode *n = guest->children; n != NULL; n = n->next) {
        g_autofree char *name =
            qm__walk_is(n, "feature") ? qm__walk_get(n, "name") : NULL;

        if (name != NULL && qm__walk_has(n, "policy", "disable"))
            disable_feature(xmlDocGetRootElement(doc), name);
    }
    return qm__walk_text(doc, xmlDocGetRootElement(doc));
}

static bool
compare_hosts(const send_job *job, const xmlNode *root, GError **error)
{
    g_autofree char *type = qm__walk_get(root, "type");
    g_autofree char *arch = qm__walk_get(
        qm__walk_child(qm__walk_child(root, "os"), "type"), "arch");
    g_autofree char *source = host_cpu(job->here, type, arch, error);
    g_autofree char *destination = NULL, *needed = NULL;

    if (source != NULL)
        destination = host_cpu(job->there, type, arch, error);
    if (destination == NULL)
        return false;
    if (strcmp(source, destination) == 0)
        return true;
    needed = guest_cpu(source, qm__walk_child(root, "cpu"), error);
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
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(GError) why = NULL;
    const xmlNode *cpu;

    if (!qm__walk_parse(xml, "the VM's XML", &doc, error))
        return false;
    cpu = qm__walk_child(xmlDocGetRootElement(doc), "cpu");
    if (cpu == NULL || (!qm__walk_has(cpu, "mode", "host-passthrough") &&
                        !qm__walk_has(cpu, "mode", "maximum")))
        return true;
    return compare_hosts(job, xmlDocGetRootElement(doc), &why) ||
           qm__refuse(error,
                      "%s uses the host CPU of %s and cannot keep running on "
                      "%s (%s): shut it down and use --offline",
                      job->note->name, job->here->name, job->there->name,
                      why->message);
}
