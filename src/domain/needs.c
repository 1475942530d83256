/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/strv.h"
#include "domxml-internal.h"
#include "needs.h"
#include "pins.h"

static void
read_cpu(qm_needs *needs, xmlDoc *doc, const xmlNode *root)
{
    xmlNode *cpu = qm__walk_child(root, "cpu");
    g_autofree char *mode = qm__walk_get(cpu, "mode");

    if (cpu == NULL)
        return;
    needs->host_cpu = mode != NULL && strcmp(mode, "custom") != 0;
    /* One without a model only shapes topology or NUMA. */
    if (!needs->host_cpu && qm__walk_child(cpu, "model") != NULL)
        needs->cpu = qm__walk_text(doc, cpu);
    needs->cpu_check = qm__cpu_check_of(cpu, needs->type);
}

/* In KiB; 0: not understood. */
static uint64_t
page_size(const xmlNode *page)
{
    g_autofree char *size = qm__walk_get(page, "size");
    g_autofree char *unit = qm__walk_get(page, "unit");
    uint64_t bytes;

    return qm__xml_size(size, unit, &bytes) ? bytes / 1024 : 0;
}

static void
read_memory(qm_needs *needs, const xmlNode *root)
{
    const xmlNode *backing = qm__walk_child(root, "memoryBacking");
    const xmlNode *huge = qm__walk_child(backing, "hugepages");

    needs->hugepages = huge != NULL;
    QM_EACH_CHILD (n, huge, "page") {
        needs->pages = needs->page != 0;
        needs->page = page_size(n);
    }
}

static void
read_emulator(qm_needs *needs, const xmlNode *root)
{
    const xmlNode *devices = qm__walk_child(root, "devices");
    const xmlNode *emulator = qm__walk_child(devices, "emulator");
    xmlChar *text = emulator != NULL ? xmlNodeGetContent(emulator) : NULL;

    if (text != NULL && text[0] != '\0')
        needs->emulator = g_strdup((const char *) text);
    xmlFree(text);
}

static void
read_machine(qm_needs *needs, const xmlNode *root)
{
    const xmlNode *os = qm__walk_child(root, "os");
    const xmlNode *type = qm__walk_child(os, "type");

    needs->arch = qm__walk_get(type, "arch");
    needs->machine = qm__walk_get(type, "machine");
}

static void
read_interfaces(qm_needs *needs, const xmlNode *root)
{
    const xmlNode *all = qm__walk_child(root, "devices");

    needs->bridges = g_new0(char *, 1);
    needs->networks = g_new0(char *, 1);
    needs->devices = g_new0(char *, 1);
    QM_EACH_CHILD (n, all, "interface") {
        const xmlNode *source = qm__walk_child(n, "source");
        g_autofree char *bridge = qm__walk_get(source, "bridge");
        g_autofree char *network = qm__walk_get(source, "network");
        g_autofree char *device = qm__walk_get(source, "dev");

        if (network != NULL)
            qm__strv_append(&needs->networks, network);
        else if (bridge != NULL)
            qm__strv_append(&needs->bridges, bridge);
        else if (device != NULL && device[0] != '/') /* vDPA: no network's */
            qm__strv_append(&needs->devices, device);
    }
}

bool
qm__needs_parse(const char *xml, qm_needs **ret, GError **error)
{
    g_autoptr(qm_domxml) domain = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    qm_needs *needs;
    xmlNode *root;

    if (!qm__domxml_load(xml, &doc, &domain, error))
        return false;
    root = xmlDocGetRootElement(doc);
    needs = g_new0(qm_needs, 1);
    needs->memory = domain->memory;
    needs->vcpus = domain->vcpus;
    needs->type = g_strdup(domain->type);
    read_machine(needs, root);
    read_memory(needs, root);
    read_emulator(needs, root);
    read_cpu(needs, doc, root);
    read_interfaces(needs, root);
    needs->cpus = qm__pins_read(root, QM_PIN_CPU);
    needs->nodes = qm__pins_read(root, QM_PIN_NODE);
    *ret = needs;
    return true;
}

void
qm__needs_free(qm_needs *needs)
{
    if (needs == NULL)
        return;
    g_free(needs->type);
    g_free(needs->arch);
    g_free(needs->machine);
    g_free(needs->emulator);
    g_free(needs->cpu);
    g_free(needs->cpus);
    g_free(needs->nodes);
    g_strfreev(needs->bridges);
    g_strfreev(needs->networks);
    g_strfreev(needs->devices);
    g_free(needs);
}
