/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/each.h"
#include "devices.h"
#include "domain/domxml-internal.h"

/* What can be plugged, and what libvirt never adds by itself. */
static const char *const kinds[] = {"interface", "hostdev", "redirdev",
                                    "memory",    "rng",     "shmem"};

/* --- matching ------------------------------------------------------------ */

static xmlNodePtr
devices_of(xmlDocPtr doc)
{
    return qm__walk_child(xmlDocGetRootElement(doc), "devices");
}

static GPtrArray *
list(xmlDocPtr doc, const char *kind)
{
    GPtrArray *nodes = g_ptr_array_new();

    for (xmlNode *n = qm__xml_device(doc, kind); n != NULL; n = qm__xml_next(n))
        g_ptr_array_add(nodes, n);
    return nodes;
}

/* NULL: nothing that would tell it from others of its kind, or libvirt makes
 * it up. */
static char *
identity(const xmlNode *device)
{
    return qm__xml_get(device, "mac", "address");
}

static bool
take_same(GPtrArray *from, const char *id)
{
    for (guint i = 0; i < from->len; i++) {
        g_autofree char *other = identity(from->pdata[i]);

        if (other == NULL || g_ascii_strcasecmp(other, id) != 0)
            continue;
        g_ptr_array_remove_index(from, i);
        return true;
    }
    return false;
}

/* Leaves in @was and @now what the other one lacks. */
static void
match(GPtrArray *was, GPtrArray *now)
{
    for (guint i = 0; i < was->len;) {
        g_autofree char *id = identity(was->pdata[i]);

        if (id != NULL && take_same(now, id))
            g_ptr_array_remove_index(was, i);
        else
            i++;
    }
    for (guint i = 0; i < was->len && now->len > 0;) {
        g_autofree char *id = identity(was->pdata[i]);

        if (id != NULL) {
            i++;
            continue;
        }
        g_ptr_array_remove_index(was, i);
        g_ptr_array_remove_index(now, 0);
    }
}

static bool
open_both(const char *xml, const char *live, xmlDoc **was, xmlDoc **now,
          GError **error)
{
    return qm__walk_parse(xml, "the vault's XML", was, error) &&
           qm__walk_parse(live, "the running domain's XML", now, error);
}

/* --- processors ---------------------------------------------------------- */

/* How many run; all, where nothing else is said. */
static char *
count_cpus(xmlDocPtr doc)
{
    xmlNodePtr vcpu = qm__walk_child(xmlDocGetRootElement(doc), "vcpu");
    char *count = qm__walk_get(vcpu, "current");

    if (vcpu == NULL)
        return g_strdup("1");
    return count != NULL ? count : qm__walk_content(vcpu);
}

/* Where <vcpus> names each one, libvirt does not look at how many run. */
static void
adopt_cpus(xmlDoc *was, const char *count)
{
    xmlNodePtr root = xmlDocGetRootElement(was);
    xmlNodePtr vcpu = qm__walk_child(root, "vcpu");

    qm__walk_drop(qm__walk_child(root, "vcpus"));
    if (vcpu != NULL)
        qm__xml_set(vcpu, "current", count);
}

/* --- telling ------------------------------------------------------------- */

static void
tell(GPtrArray *lines, const GPtrArray *nodes, const char *what)
{
    QM_EACH_IN (const xmlNode, n, nodes) {
        g_autofree char *id = identity(n);

        g_ptr_array_add(lines,
                        g_strdup_printf("%s%s%s is %s", (const char *) n->name,
                                        id != NULL ? " " : "",
                                        id != NULL ? id : "", what));
    }
}

GStrv
qm__devices_changed(const char *xml, const char *live)
{
    GPtrArray *lines = g_ptr_array_new();
    g_autoptr(xmlDoc) was = NULL, now = NULL;

    if (open_both(xml, live, &was, &now, NULL)) {
        g_autofree char *before = count_cpus(was);
        g_autofree char *after = count_cpus(now);

        for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++) {
            g_autoptr(GPtrArray) gone = list(was, kinds[i]);
            g_autoptr(GPtrArray) added = list(now, kinds[i]);

            match(gone, added);
            tell(lines, added, "new");
            tell(lines, gone, "gone");
        }
        if (strcmp(before, after) != 0)
            g_ptr_array_add(lines, g_strdup_printf("it has %s vCPUs, not %s",
                                                   after, before));
    }
    g_ptr_array_add(lines, NULL);
    return (GStrv) g_ptr_array_free(lines, FALSE);
}

/* --- adopting ------------------------------------------------------------ */

/* Without what libvirt has made up for this run. */
static void
add_copy(xmlNodePtr devices, xmlNodePtr device)
{
    xmlNodePtr copy = qm__xml_copy(devices, device), target;
    g_autofree char *name = NULL;

    qm__xml_drop(copy, "alias", "address", NULL);
    target = qm__walk_child(copy, "target");
    name = qm__walk_get(target, "dev");
    if (name != NULL &&
        (g_str_has_prefix(name, "vnet") || g_str_has_prefix(name, "macvtap")))
        qm__walk_drop(target);
}

bool
qm__devices_adopt(const char *xml, const char *live, char **ret_xml,
                  GError **error)
{
    g_autoptr(xmlDoc) was = NULL, now = NULL;
    bool ok = open_both(xml, live, &was, &now, error);

    if (ok) {
        g_autofree char *before = count_cpus(was);
        g_autofree char *after = count_cpus(now);
        xmlNodePtr devices = devices_of(was);

        for (size_t i = 0; devices != NULL && i < G_N_ELEMENTS(kinds); i++) {
            g_autoptr(GPtrArray) gone = list(was, kinds[i]);
            g_autoptr(GPtrArray) added = list(now, kinds[i]);

            match(gone, added);
            for (guint k = 0; k < gone->len; k++)
                qm__walk_drop(gone->pdata[k]);
            for (guint k = 0; k < added->len; k++)
                add_copy(devices, added->pdata[k]);
        }
        if (strcmp(before, after) != 0)
            adopt_cpus(was, after);
        *ret_xml = qm__domxml_text(was);
    }
    return ok;
}
