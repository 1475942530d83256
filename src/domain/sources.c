/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "domxml-internal.h"
#include "sources.h"

/* --- reading ------------------------------------------------------------- */

/* @from: a <disk>, which has its format in <driver>, or a <mirror>. */
static void
copy_layer(xmlNode *to, const char *format_as, xmlNode *from,
           const char *format_in)
{
    g_autofree char *type = qm__walk_get(from, "type");
    g_autofree char *format = qm__xml_get(from, format_in, "type");

    qm__xml_set(to, "type", type != NULL ? type : "file");
    qm__xml_set(qm__xml_add(to, format_as), "type",
                format != NULL ? format : "raw");
    qm__xml_copy(to, qm__xml_child(from, "source"));
    qm__xml_copy(to, qm__xml_child(from, "backingStore"));
}

static char *
describe(xmlNode *node)
{
    g_autoptr(xmlDoc) doc = xmlNewDoc(BAD_CAST "1.0");
    xmlNode *root = qm__xml_add((xmlNode *) doc, "disk");

    copy_layer(root, "driver", node, "driver");
    /* Numbers that libvirt gives to the images of one run. */
    qm__xml_drop_all(root, ".//@index");
    return qm__walk_text(doc, root);
}

/* A LUN that holds the whole disk, and that this VM alone writes to. */
static bool
can_be_gated(const qm_disk *d)
{
    return d->gated && d->use == QM_USE_EXCLUSIVE &&
           d->mirror == QM_MIRROR_NONE && d->backing == NULL;
}

bool
qm__source_is_tracked(const qm_disk *disk)
{
    return !disk->drive && !disk->transient && disk->source != NULL;
}

bool
qm__sources_read(const char *xml, GPtrArray **ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    GPtrArray *sources;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, error))
        return false;
    sources = qm__disks_new();
    for (xmlNode *n = qm__xml_device(doc, "disk"); n != NULL;
         n = qm__xml_next(n)) {
        g_autoptr(qm_disk) s = qm__xml_disk(n);

        if (s->target == NULL || !qm__source_is_tracked(s))
            continue;
        s->chain_xml = describe(n);
        s->adoptable = can_be_gated(s) ? g_strdup(s->xml) : NULL;
        g_ptr_array_add(sources, g_steal_pointer(&s));
    }
    *ret = sources;
    return true;
}

/* The disk @target with this <disk>, which has only a type, a format and a
 * chain. */
static qm_disk *
source_of(const char *target, xmlNode *root)
{
    qm_disk *s;

    (void) qm__xml_add_with(root, "target", "dev", target, NULL);
    s = qm__xml_disk(root);
    s->chain_xml = describe(root);
    return s;
}

qm_disk *
qm__source_new(const char *target, const char *path, const char *format,
               const qm_disk *below)
{
    g_autoptr(xmlDoc) doc = xmlNewDoc(BAD_CAST "1.0"), other = NULL;
    xmlNode *root = qm__xml_add((xmlNode *) doc, "disk");
    xmlNode *base = below != NULL
                        ? qm__xml_open(below->chain_xml, "a disk", &other, NULL)
                        : NULL;
    qm_disk *s;

    qm__xml_set(root, "type", "file");
    (void) qm__xml_add_with(root, "driver", "type", format, NULL);
    (void) qm__xml_add_with(root, "source", "file", path, NULL);
    if (base != NULL)
        copy_layer(qm__xml_add(root, "backingStore"), "format", base, "driver");
    s = source_of(target, root);
    s->snapshot = below != NULL;
    return s;
}

bool
qm__sources_copies(const char *xml, GPtrArray *copies, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, error))
        return false;
    for (xmlNode *n = qm__xml_device(doc, "disk"); n != NULL;
         n = qm__xml_next(n)) {
        xmlNode *mirror = qm__xml_child(n, "mirror"), *root;
        g_autofree char *target = qm__xml_get(n, "target", "dev");
        g_autoptr(xmlDoc) copy = NULL;
        g_autoptr(qm_disk) s = NULL;

        if (target == NULL || !qm__walk_has(mirror, "job", "copy"))
            continue;
        copy = xmlNewDoc(BAD_CAST "1.0");
        root = qm__xml_add((xmlNode *) copy, "disk");
        copy_layer(root, "driver", mirror, "format");
        s = source_of(target, root);
        if (s->source != NULL)
            g_ptr_array_add(copies, g_steal_pointer(&s));
    }
    return true;
}

/* --- what lies below ------------------------------------------------------ */

GStrv
qm__source_below(const qm_disk *source)
{
    g_autoptr(GStrvBuilder) paths = g_strv_builder_new();

    for (const qm_disk *l = source->backing; l != NULL; l = l->backing)
        if (l->local && l->path != NULL)
            g_strv_builder_add(paths, l->path);
    return g_strv_builder_end(paths);
}

/* Is @name below it?  @ret_last: and nothing below that. */
static bool
is_above(const qm_disk *s, const char *name, bool *ret_last)
{
    const qm_disk *l = s->backing;

    while (l != NULL && g_strcmp0(l->source, name) != 0)
        l = l->backing;
    *ret_last = l == NULL || l->backing == NULL;
    return l != NULL;
}

/* --- comparing ----------------------------------------------------------- */

GPtrArray *
qm__sources_changed(const GPtrArray *started, GPtrArray *now)
{
    GPtrArray *changed = qm__disks_new();

    for (guint i = 0; i < now->len;) {
        qm_disk *s = now->pdata[i];
        const qm_disk *was = qm__disks_find(started, s->target);
        bool last;

        if (was == NULL ||
            (!s->merging && strcmp(was->source, s->source) == 0)) {
            i++;
            continue;
        }
        s->snapshot = is_above(s, was->source, &last) || s->merging;
        s->shallow = !last;
        g_ptr_array_add(changed, g_ptr_array_steal_index(now, i));
    }
    return changed;
}

GPtrArray *
qm__sources_added(const GPtrArray *started, GPtrArray *now)
{
    GPtrArray *added = qm__disks_new();

    for (guint i = 0; i < now->len;) {
        const qm_disk *s = now->pdata[i];

        if (qm__disks_find(started, s->target) != NULL)
            i++;
        else
            g_ptr_array_add(added, g_ptr_array_steal_index(now, i));
    }
    return added;
}

/* --- applying ------------------------------------------------------------ */

static bool
replace(xmlNodePtr disk, const qm_disk *s, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root =
        qm__xml_open(s->chain_xml, "a disk's source entry", &doc, error);
    g_autofree char *type = NULL, *format = NULL;

    if (root == NULL)
        return false;
    type = qm__walk_get(root, "type");
    if (type == NULL || qm__walk_child(root, "driver") == NULL ||
        qm__walk_child(root, "source") == NULL)
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "the vault's source entry for disk %s is incomplete",
                        s->target);
    format = qm__walk_get(qm__walk_child(root, "driver"), "type");
    qm__xml_set(disk, "type", type);
    qm__xml_set(qm__xml_ensure(disk, "driver"), "type",
                format != NULL ? format : "raw");
    if (!s->snapshot) /* the login of the storage that it has left */
        qm__walk_drop(qm__walk_child(disk, "auth"));
    qm__walk_drop(qm__walk_child(disk, "source"));
    qm__walk_drop(qm__walk_child(disk, "backingStore"));
    qm__xml_copy(disk, qm__walk_child(root, "source"));
    qm__xml_copy(disk, qm__walk_child(root, "backingStore"));
    return true;
}

bool
qm__sources_apply(const char *xml, const GPtrArray *sources, char **ret_xml,
                  GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, error))
        return false;
    QM_EACH_IN (const qm_disk, s, sources) {
        xmlNode *disk = qm__xml_find_disk(doc, s->target);

        if (disk != NULL && !replace(disk, s, error))
            return false;
    }
    *ret_xml = qm__domxml_text(doc);
    return true;
}
