/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "snapshots.h"
#include <string.h>
#include "base/xml-walk.h"
#include "domxml-internal.h"

static void
free_snapshot(void *data)
{
    qm_vm_snapshot *s = data;

    g_free(s->xml);
    g_free(s->name);
    g_free(s->parent);
    g_free(s->description);
    g_ptr_array_unref(s->disks);
    g_ptr_array_unref(s->overlays);
    g_free(s);
}

static xmlNode *
find_disk(const xmlNode *domain, const char *target)
{
    xmlNode *n = qm__xml_child(qm__xml_child(domain, "devices"), "disk");

    while (n != NULL &&
           !qm__walk_has(qm__xml_ensure(n, "target"), "dev", target))
        n = qm__xml_next(n);
    return n;
}

static void
read_disk(qm_vm_snapshot *s, const xmlNode *root, xmlNode *entry)
{
    g_autofree char *target = qm__walk_get(entry, "name");
    bool external = qm__walk_has(entry, "snapshot", "external");
    xmlNode *disk = target != NULL
                        ? find_disk(qm__xml_child(root, "domain"), target)
                        : NULL;

    if (disk == NULL ||
        !(external || qm__walk_has(entry, "snapshot", "internal")))
        return;
    g_ptr_array_add(s->disks, qm__xml_disk(disk));
    if (!external)
        return;
    qm__xml_set(qm__xml_ensure(entry, "target"), "dev", target);
    g_ptr_array_add(s->overlays, qm__xml_disk(entry));
}

static qm_vm_snapshot *
parse(const char *xml)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *time = NULL, *memory = NULL;
    xmlNode *root;
    qm_vm_snapshot *s;

    if (!qm__walk_parse(xml, "a snapshot", &doc, NULL) ||
        qm__xml_child(root = xmlDocGetRootElement(doc), "name") == NULL)
        return NULL;
    time = qm__xml_content(root, "creationTime");
    memory = qm__xml_get(root, "memory", "snapshot");
    s = g_new0(qm_vm_snapshot, 1);
    s->xml = qm__walk_text(doc, root);
    s->name = qm__xml_content(root, "name");
    s->parent = qm__xml_content(qm__xml_child(root, "parent"), "name");
    s->description = qm__xml_content(root, "description");
    s->time_s = time != NULL ? g_ascii_strtoll(time, NULL, 10) : 0;
    s->current = g_str_has_suffix(xml, QM_SNAPSHOT_CURRENT);
    s->memory = g_strcmp0(memory, "internal") == 0;
    s->branched = qm__xml_child(root, "revertDisks") != NULL;
    s->disks = qm__disks_new();
    s->overlays = qm__disks_new();
    for (xmlNode *n = qm__xml_child(qm__xml_child(root, "disks"), "disk");
         n != NULL; n = qm__xml_next(n))
        read_disk(s, root, n);
    return s;
}

GPtrArray *
qm__snapshots_parse(GStrv list)
{
    GPtrArray *snapshots = g_ptr_array_new_with_free_func(free_snapshot);

    for (; *list != NULL; list++) {
        qm_vm_snapshot *s = parse(*list);

        if (s != NULL)
            g_ptr_array_add(snapshots, s);
    }
    return snapshots;
}

GStrv
qm__snapshots_texts(const GPtrArray *snapshots)
{
    GStrv list = g_new0(char *, snapshots->len + 1);

    for (guint i = 0; i < snapshots->len; i++) {
        const qm_vm_snapshot *s = snapshots->pdata[i];

        list[i] =
            g_strconcat(s->xml, s->current ? QM_SNAPSHOT_CURRENT : "", NULL);
    }
    return list;
}

qm_vm_snapshot *
qm__snapshots_find(const GPtrArray *snapshots, const char *name)
{
    QM_EACH_IN (qm_vm_snapshot, s, snapshots)
        if (g_strcmp0(s->name, name) == 0)
            return s;
    return NULL;
}

/* --- changes ------------------------------------------------------------- */

static void
add_text(xmlNode *parent, const char *name, const char *text)
{
    (void) xmlNewTextChild(parent, NULL, BAD_CAST name, BAD_CAST text);
}

static void
set_parent(qm_vm_snapshot *s, const char *parent)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root = qm__xml_open(s->xml, "a snapshot", &doc, NULL);

    if (root == NULL)
        return;
    qm__xml_drop(root, "parent", NULL);
    if (parent != NULL)
        add_text(qm__xml_add(root, "parent"), "name", parent);
    g_free(s->xml);
    g_free(s->parent);
    s->xml = qm__walk_text(doc, root);
    s->parent = g_strdup(parent);
}

void
qm__snapshots_remove(GPtrArray *snapshots, qm_vm_snapshot *snapshot)
{
    QM_EACH_IN (qm_vm_snapshot, s, snapshots) {
        if (s != snapshot && g_strcmp0(s->parent, snapshot->name) == 0)
            set_parent(s, snapshot->parent);
        if (g_strcmp0(s->name, snapshot->parent) == 0)
            s->current |= snapshot->current;
    }
    (void) g_ptr_array_remove(snapshots, snapshot);
}

static bool
relink(qm_vm_snapshot *s, guint index, const char *overlay, const qm_disk *base)
{
    const qm_disk *disk = s->disks->pdata[index], *l = disk;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root, *element;

    while (l != NULL && g_strcmp0(l->path, overlay) != 0)
        l = l->backing;
    if (l == NULL || !qm__walk_parse(s->xml, "a snapshot", &doc, NULL))
        return false;
    root = xmlDocGetRootElement(doc);
    element = find_disk(qm__xml_child(root, "domain"), disk->target);
    qm__xml_set_file(element, l == disk ? base->path : NULL, base->format);
    qm__xml_set_file(
        find_disk(qm__xml_child(root, "inactiveDomain"), disk->target),
        l == disk ? base->path : NULL, base->format);
    qm__disk_unref(s->disks->pdata[index]);
    s->disks->pdata[index] = qm__xml_disk(element);
    g_free(s->xml);
    s->xml = qm__walk_text(doc, root);
    return true;
}

bool
qm__snapshots_relink(GPtrArray *snapshots, const char *overlay,
                     const qm_disk *base)
{
    bool changed = false;

    QM_EACH_IN (qm_vm_snapshot, s, snapshots) {
        for (guint k = 0; k < s->disks->len; k++)
            changed |= relink(s, k, overlay, base);
    }
    return changed;
}

char *
qm__snapshot_with_paths(const qm_vm_snapshot *snapshot, const GPtrArray *layers)
{
    g_autoptr(xmlDoc) doc = NULL;
    bool changed = false;
    xmlNode *root = qm__xml_open(snapshot->xml, "a snapshot", &doc, NULL);

    if (root == NULL)
        return NULL;
    QM_EACH_IN (const qm_disk, d, snapshot->disks) {
        const qm_disk *layer = qm__disks_find(layers, d->target);

        if (d->volume == NULL || layer == NULL)
            continue;
        qm__xml_set_file(find_disk(qm__xml_child(root, "domain"), d->target),
                         layer->path, layer->format);
        changed = true;
    }
    return changed ? qm__walk_text(doc, root) : NULL;
}

char *
qm__snapshot_request(const char *name, const char *description, const char *xml,
                     const GPtrArray *disks, GStrv overlays)
{
    g_autoptr(xmlDoc) doc = xmlNewDoc(BAD_CAST "1.0");
    xmlNode *root = qm__xml_add((xmlNode *) doc, "domainsnapshot");
    xmlNode *list = qm__xml_add(root, "disks");
    g_autoptr(GPtrArray) all = NULL;

    add_text(root, "name", name);
    if (description != NULL)
        add_text(root, "description", description);
    if (!qm__disks_parse(xml, &all, NULL))
        all = qm__disks_new();
    QM_EACH_IN (const qm_disk, d, all) {
        xmlNode *entry = qm__xml_add(list, "disk");
        guint at;
        bool taken = g_ptr_array_find((GPtrArray *) disks,
                                      qm__disks_find(disks, d->target), &at);

        qm__xml_set(entry, "name", d->target);
        qm__xml_set(entry, "snapshot",
                    !taken             ? "no"
                    : overlays != NULL ? "external"
                                       : "internal");
        if (taken && overlays != NULL)
            qm__xml_set(qm__xml_add(entry, "source"), "file", overlays[at]);
    }
    return qm__walk_text(doc, root);
}
