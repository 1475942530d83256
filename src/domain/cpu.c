/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/fail.h"
#include "cpu.h"
#include "domxml-internal.h"
#include "base/xml-query.h"

enum { TYPE, ARCH, VENDOR, MODEL, FEATURES, N_PARTS };

/* --- one line ------------------------------------------------------------ */

static char *
text_of(const xmlNode *root, const char *name)
{
    char *text = qm__walk_content(qm__walk_child(root, name));

    return text != NULL ? text : g_strdup("");
}

/* "a,-b"; @without: what stands before a feature that is missing. */
static char *
features(const xmlNode *cpu, const char *without, const char *between)
{
    GString *list = g_string_new(NULL);

    QM_EACH_CHILD (n, cpu, "feature") {
        g_autofree char *name = qm__walk_get(n, "name");

        if (name != NULL)
            g_string_append_printf(
                list, "%s%s%s", list->len > 0 ? between : "",
                qm__walk_has(n, "policy", "disable") ? without : "", name);
    }
    return g_string_free(list, FALSE);
}

static char *
line_of(const char *type, const char *arch, const xmlNode *cpu)
{
    g_autofree char *vendor = text_of(cpu, "vendor");
    g_autofree char *model = text_of(cpu, "model");
    g_autofree char *list = features(cpu, "-", ",");

    if (type == NULL || type[0] == '\0' || arch == NULL || arch[0] == '\0' ||
        model[0] == '\0')
        return NULL;
    return g_strjoin("/", type, arch, vendor, model, list, NULL);
}

char *
qm__cpu_line(const char *domain_capabilities)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *type = NULL, *arch = NULL;
    xmlNode *root = qm__xml_open(domain_capabilities,
                                 "libvirt's domain capabilities", &doc, NULL);
    xmlNode *mode = qm__cpu_mode(root, "host-model");

    if (mode == NULL)
        return NULL;
    type = text_of(root, "domain");
    arch = text_of(root, "arch");
    return line_of(type, arch, mode);
}

/* libvirt writes down what QEMU has made of the CPU, and check='full': the next
 * host has to give the same. */
char *
qm__cpu_line_of_guest(const char *domain_xml)
{
    g_autoptr(xmlDoc) doc = NULL;
    const xmlNode *root =
        qm__xml_open(domain_xml, "the domain XML", &doc, NULL);
    const xmlNode *cpu = qm__walk_child(root, "cpu");
    const xmlNode *os = qm__walk_child(root, "os");
    g_autofree char *type = qm__walk_get(root, "type");
    g_autofree char *arch = qm__walk_get(qm__walk_child(os, "type"), "arch");

    return qm__walk_has(cpu, "check", "full") ? line_of(type, arch, cpu) : NULL;
}

static void
append_features(GString *xml, const char *list)
{
    g_auto(GStrv) names = g_strsplit(list, ",", -1);

    for (guint i = 0; names[i] != NULL; i++) {
        bool missing = names[i][0] == '-';
        g_autofree char *name =
            g_markup_escape_text(names[i] + (missing ? 1 : 0), -1);

        if (name[0] != '\0')
            g_string_append_printf(xml, "<feature policy='%s' name='%s'/>",
                                   missing ? "disable" : "require", name);
    }
}

bool
qm__cpu_parse(const char *line, qm_cpu *ret, GError **error)
{
    g_auto(GStrv) parts = g_strsplit(line, "/", N_PARTS);
    g_autofree char *vendor = NULL, *model = NULL;
    g_autoptr(GString) xml = g_string_new("<cpu>");

    if (g_strv_length(parts) != N_PARTS || parts[TYPE][0] == '\0' ||
        parts[ARCH][0] == '\0' || parts[MODEL][0] == '\0')
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "\"%.80s\" does not describe a CPU", line);
    vendor = g_markup_escape_text(parts[VENDOR], -1);
    model = g_markup_escape_text(parts[MODEL], -1);
    g_string_append_printf(xml, "<model fallback='forbid'>%s</model>", model);
    if (vendor[0] != '\0')
        g_string_append_printf(xml, "<vendor>%s</vendor>", vendor);
    append_features(xml, parts[FEATURES]);
    g_string_append(xml, "</cpu>");
    *ret = (qm_cpu){.type = g_strdup(parts[TYPE]),
                    .arch = g_strdup(parts[ARCH]),
                    .xml = g_strdup(xml->str)};
    return true;
}

void
qm__cpu_clear(qm_cpu *cpu)
{
    g_clear_pointer(&cpu->type, g_free);
    g_clear_pointer(&cpu->arch, g_free);
    g_clear_pointer(&cpu->xml, g_free);
}

/* --- in a domain XML ----------------------------------------------------- */

/* The host's own cache libvirt gives only to guests that have all of its CPU:
 * with another one it refuses to start them. */
static bool
is_shape(const xmlNode *node)
{
    return node->type == XML_ELEMENT_NODE && !qm__walk_is(node, "model") &&
           !qm__walk_is(node, "vendor") && !qm__walk_is(node, "feature") &&
           !(qm__walk_is(node, "cache") &&
             qm__walk_has(node, "mode", "passthrough"));
}

/* What the old one says beside what CPU it is. */
static void
keep_shape(xmlNode *cpu, xmlNode *old)
{
    for (xmlNode *n = old->children; n != NULL; n = n->next)
        if (is_shape(n))
            qm__xml_copy(cpu, n);
}

bool
qm__cpu_set(const char *domain_xml, const char *cpu_xml, char **ret_xml,
            GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(xmlDoc) cpu_doc = NULL;
    xmlNode *root, *old, *cpu;

    if (!qm__walk_parse(domain_xml, "the domain XML", &doc, error) ||
        !qm__walk_parse(cpu_xml, "libvirt's CPU", &cpu_doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    old = qm__walk_child(root, "cpu");
    cpu = qm__xml_copy(root, xmlDocGetRootElement(cpu_doc));
    qm__xml_set(cpu, "mode", "custom");
    qm__xml_set(cpu, "match", "exact");
    if (old != NULL) {
        keep_shape(cpu, old);
        xmlReplaceNode(old, cpu);
        xmlFreeNode(old);
    }
    *ret_xml = qm__domxml_text(doc);
    return true;
}

char *
qm__cpu_describe(const char *cpu_xml)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *model = NULL, *list = NULL;
    xmlNode *cpu = qm__xml_open(cpu_xml, "libvirt's CPU", &doc, NULL);

    if (cpu == NULL)
        return g_strdup("?");
    model = text_of(cpu, "model");
    list = features(cpu, "no ", ", ");
    return list[0] != '\0' ? g_strdup_printf("%s with %s", model, list)
                           : g_steal_pointer(&model);
}

/* --- the host's own CPU -------------------------------------------------- */

bool
qm__cpu_read_passthrough(const char *domain_xml, qm_cpu *ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root, *cpu;

    if (!qm__walk_parse(domain_xml, "the VM's XML", &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    cpu = qm__xml_child(root, "cpu");
    if (qm__walk_has(cpu, "mode", "host-passthrough") ||
        qm__walk_has(cpu, "mode", "maximum"))
        *ret = (qm_cpu){
            .type = qm__walk_get(root, "type"),
            .arch = qm__xml_get(qm__xml_child(root, "os"), "type", "arch"),
            .xml = qm__walk_text(doc, cpu)};
    return true;
}

static void
disable_feature(xmlNode *cpu, const char *name)
{
    xmlNode *feature = cpu->children;

    while (feature != NULL && !qm__walk_has(feature, "name", name))
        feature = feature->next;
    if (feature == NULL)
        feature = qm__xml_add(cpu, "feature");
    qm__xml_set(feature, "name", name);
    qm__xml_set(feature, "policy", "disable");
}

char *
qm__cpu_passed_through(const char *host_line, const qm_cpu *guest,
                       GError **error)
{
    g_auto(GStrv) disabled =
        qm__xml_query_all(guest->xml, "/cpu/feature[@policy='disable']/@name");
    g_autoptr(xmlDoc) doc = NULL;
    g_auto(qm_cpu) cpu = {0};

    if (!qm__cpu_parse(host_line, &cpu, error) ||
        !qm__walk_parse(cpu.xml, "the host's CPU", &doc, error))
        return NULL;
    for (char **name = disabled; *name != NULL; name++)
        disable_feature(xmlDocGetRootElement(doc), *name);
    return qm__walk_text(doc, xmlDocGetRootElement(doc));
}
