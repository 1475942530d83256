/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/runtime.h"
#include "domxml-internal.h"
#include "sources.h"

void
qm__source_free(void *data)
{
    qm_source *s = data;

    if (s == NULL)
        return;
    g_free(s->target);
    g_free(s->source);
    g_free(s->disk);
    g_free(s->element);
    g_free(s->proof);
    g_free(s->sample);
    g_free(s);
}

/* --- reading ------------------------------------------------------------- */

/* Ports are left out: libvirt fills in the usual ones. */
static char *
name_network(xmlNodePtr source)
{
    xmlNodePtr host = qm__walk_child(source, "host");
    g_autofree char *protocol = qm__walk_get(source, "protocol");
    g_autofree char *name = qm__walk_get(source, "name");
    g_autofree char *at = NULL;

    if (host != NULL)
        at = qm__walk_get(host, "socket");
    if (host != NULL && at == NULL)
        at = qm__walk_get(host, "name");
    return g_strdup_printf(
        "%s:%s%s%s", protocol != NULL ? protocol : "", at != NULL ? at : "",
        at != NULL && name != NULL ? "/" : "", name != NULL ? name : "");
}

/* A disk on a gate is the same, whichever way it goes there. */
static char *
name_vhost(xmlNodePtr source)
{
    g_autofree char *path = qm__walk_get(source, "path");
    size_t length;

    if (path == NULL || !g_str_has_suffix(path, "." QM_GATE_VHOST))
        return g_steal_pointer(&path);
    length = strlen(path) - strlen(QM_GATE_VHOST);
    return g_strdup_printf("nbd:%.*ssock", (int) length, path);
}

/* NULL: of a type whose sources cannot be compared. */
static char *
name_source(const char *type, xmlNodePtr source, bool *ret_local)
{
    static const struct {
        const char *type, *attribute;
        bool local;
    } simple[] = {
        {"file", "file", true},
        {"block", "dev", true},
        {"dir", "dir", false},
    };

    *ret_local = false;
    for (size_t i = 0; i < G_N_ELEMENTS(simple); i++) {
        if (strcmp(type, simple[i].type) != 0)
            continue;
        *ret_local = simple[i].local;
        return qm__walk_get(source, simple[i].attribute);
    }
    if (strcmp(type, "network") == 0)
        return name_network(source);
    if (strcmp(type, "vhostuser") == 0)
        return name_vhost(source);
    if (strcmp(type, "volume") == 0) {
        g_autofree char *pool = qm__walk_get(source, "pool");
        g_autofree char *volume = qm__walk_get(source, "volume");

        return g_strdup_printf("%s/%s", pool != NULL ? pool : "",
                               volume != NULL ? volume : "");
    }
    return NULL;
}

/* Numbers that libvirt gives to the images of one run. */
static void
drop_indexes(xmlNodePtr node)
{
    for (; node != NULL; node = node->next) {
        if (node->type != XML_ELEMENT_NODE)
            continue;
        (void) xmlUnsetProp(node, BAD_CAST "index");
        drop_indexes(node->children);
    }
}

static void
add_copy(xmlNodePtr parent, xmlNodePtr node)
{
    xmlNodePtr copy =
        node != NULL ? xmlDocCopyNode(node, parent->doc, 1) : NULL;

    if (node != NULL && (copy == NULL || xmlAddChild(parent, copy) == NULL))
        g_error("out of memory");
}

static char *
describe(xmlNodePtr disk, const char *type)
{
    g_autoptr(xmlDoc) doc = xmlNewDoc(BAD_CAST "1.0");
    xmlNodePtr root =
        doc != NULL ? xmlNewDocNode(doc, NULL, BAD_CAST "disk", NULL) : NULL;
    g_autofree char *format =
        qm__walk_child(disk, "driver") != NULL
            ? qm__walk_get(qm__walk_child(disk, "driver"), "type")
            : NULL;
    xmlNodePtr driver;

    if (root == NULL)
        g_error("out of memory");
    (void) xmlDocSetRootElement(doc, root);
    (void) xmlSetProp(root, BAD_CAST "type", BAD_CAST type);
    driver = xmlNewChild(root, NULL, BAD_CAST "driver", NULL);
    (void) xmlSetProp(driver, BAD_CAST "type",
                      BAD_CAST(format != NULL ? format : "raw"));
    add_copy(root, qm__walk_child(disk, "source"));
    add_copy(root, qm__walk_child(disk, "backingStore"));
    drop_indexes(root);
    return qm__walk_text(doc, root);
}

/* As libvirt has it. */
static char *
type_of(const xmlNode *disk)
{
    char *type = qm__walk_get(disk, "type");

    return type != NULL ? type : g_strdup("file");
}

/* A LUN that holds the whole disk, and that this VM alone writes to. */
static bool
can_be_gated(xmlNodePtr disk)
{
    xmlNodePtr below = qm__walk_child(disk, "backingStore");

    return qm__xml_is_gated(disk) && qm__walk_child(disk, "readonly") == NULL &&
           qm__walk_child(disk, "shareable") == NULL &&
           qm__walk_child(disk, "mirror") == NULL &&
           (below == NULL || qm__walk_child(below, "source") == NULL);
}

/* NULL: no hard disk, or one that cannot be compared; a transient one is
 * another file in each run, and forgets it. */
static qm_source *
read_disk(xmlNodePtr disk)
{
    g_autofree char *device = qm__walk_get(disk, "device");
    g_autofree char *type = type_of(disk);
    xmlNodePtr source = qm__walk_child(disk, "source"),
               mirror = qm__walk_child(disk, "mirror");
    xmlNodePtr target = qm__walk_child(disk, "target");
    g_autofree char *dev = target != NULL ? qm__walk_get(target, "dev") : NULL;
    char *name;
    qm_source *s;
    bool local;

    if ((device != NULL && strcmp(device, "disk") != 0 &&
         strcmp(device, "lun") != 0) ||
        qm__walk_child(disk, "transient") != NULL || source == NULL ||
        dev == NULL)
        return NULL;
    name = name_source(type, source, &local);
    if (name == NULL)
        return NULL;
    s = g_new0(qm_source, 1);
    s->target = g_steal_pointer(&dev);
    s->source = name;
    s->local = local;
    s->disk = describe(disk, type);
    if (can_be_gated(disk))
        s->element = qm__walk_text(disk->doc, disk);
    s->merging = mirror != NULL && qm__walk_has(mirror, "job", "active-commit");
    return s;
}

/* The one after @disk; NULL: the first. */
static xmlNodePtr
next_disk(xmlDocPtr doc, xmlNodePtr disk)
{
    xmlNodePtr devices = qm__walk_child(xmlDocGetRootElement(doc), "devices");

    if (disk != NULL)
        disk = disk->next;
    else if (devices != NULL)
        disk = devices->children;
    while (disk != NULL && !qm__walk_is(disk, "disk"))
        disk = disk->next;
    return disk;
}

bool
qm__sources_read(const char *xml, GPtrArray **ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    GPtrArray *sources;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, error))
        return false;
    sources = g_ptr_array_new_with_free_func(qm__source_free);
    for (xmlNodePtr disk = next_disk(doc, NULL); disk != NULL;
         disk = next_disk(doc, disk)) {
        qm_source *s = read_disk(disk);

        if (s != NULL)
            g_ptr_array_add(sources, s);
    }
    *ret = sources;
    return true;
}

/* --- what lies below ------------------------------------------------------ */

/* Names of its backing chain.  @local: of files and devices only. */
static GPtrArray *
read_chain(const qm_source *s, bool local)
{
    GPtrArray *names = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(xmlDoc) doc = NULL;
    xmlNodePtr below;

    if (!qm__walk_parse(s->disk, "a disk", &doc, NULL))
        return names;
    below = qm__walk_child(xmlDocGetRootElement(doc), "backingStore");
    for (; below != NULL; below = qm__walk_child(below, "backingStore")) {
        g_autofree char *type = qm__walk_get(below, "type");
        xmlNodePtr source = qm__walk_child(below, "source");
        bool is_local = false;
        char *name = type != NULL && source != NULL
                         ? name_source(type, source, &is_local)
                         : NULL;

        if (name != NULL && (is_local || !local))
            g_ptr_array_add(names, name);
        else
            g_free(name);
    }
    return names;
}

GStrv
qm__source_below(const qm_source *source)
{
    GPtrArray *names = read_chain(source, true);

    g_ptr_array_add(names, NULL);
    return (GStrv) g_ptr_array_free(names, FALSE);
}

/* Is @name below it?  @ret_last: and nothing below that. */
static bool
is_above(const qm_source *s, const char *name, bool *ret_last)
{
    g_autoptr(GPtrArray) chain = read_chain(s, false);

    *ret_last = true;
    for (guint i = 0; i < chain->len; i++) {
        if (strcmp(chain->pdata[i], name) != 0)
            continue;
        *ret_last = i + 1 == chain->len;
        return true;
    }
    return false;
}

/* --- comparing ----------------------------------------------------------- */

const qm_source *
qm__sources_find(const GPtrArray *sources, const char *target)
{
    for (guint i = 0; i < sources->len; i++) {
        const qm_source *s = sources->pdata[i];

        if (strcmp(s->target, target) == 0)
            return s;
    }
    return NULL;
}

GPtrArray *
qm__sources_changed(const GPtrArray *started, GPtrArray *now)
{
    GPtrArray *changed = g_ptr_array_new_with_free_func(qm__source_free);

    for (guint i = 0; i < now->len;) {
        qm_source *s = now->pdata[i];
        const qm_source *was = qm__sources_find(started, s->target);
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
    GPtrArray *added = g_ptr_array_new_with_free_func(qm__source_free);

    for (guint i = 0; i < now->len;) {
        const qm_source *s = now->pdata[i];

        if (qm__sources_find(started, s->target) != NULL)
            i++;
        else
            g_ptr_array_add(added, g_ptr_array_steal_index(now, i));
    }
    return added;
}

char *
qm__source_lun(const qm_source *s)
{
    g_autofree char *name = NULL, *host = NULL, *port = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNodePtr source, at;

    if (!qm__walk_parse(s->disk, "a disk", &doc, NULL))
        return NULL;
    source = qm__walk_child(xmlDocGetRootElement(doc), "source");
    at = source != NULL ? qm__walk_child(source, "host") : NULL;
    if (at == NULL || !qm__walk_has(source, "protocol", "iscsi"))
        return NULL;
    name = qm__walk_get(source, "name");
    host = qm__walk_get(at, "name");
    port = qm__walk_get(at, "port");
    if (name == NULL || host == NULL)
        return NULL;
    return g_strdup_printf(strchr(host, ':') != NULL ? "iscsi://[%s]%s%s/%s%s"
                                                     : "iscsi://%s%s%s/%s%s",
                           host, port != NULL ? ":" : "",
                           port != NULL ? port : "", name,
                           strchr(name, '/') != NULL ? "" : "/0");
}

/* --- applying ------------------------------------------------------------ */

static bool
replace(xmlNodePtr disk, const qm_source *s, GError **error)
{
    xmlNodePtr driver = qm__walk_child(disk, "driver"), root;
    g_autofree char *type = NULL, *format = NULL;
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(s->disk, "a disk's source entry", &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    type = qm__walk_get(root, "type");
    if (type == NULL || qm__walk_child(root, "driver") == NULL ||
        qm__walk_child(root, "source") == NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_CORRUPT,
                    "the vault's source entry for disk %s is incomplete",
                    s->target);
        return false;
    }
    format = qm__walk_get(qm__walk_child(root, "driver"), "type");
    if (driver == NULL)
        driver = xmlNewChild(disk, NULL, BAD_CAST "driver", NULL);
    (void) xmlSetProp(disk, BAD_CAST "type", BAD_CAST type);
    (void) xmlSetProp(driver, BAD_CAST "type",
                      BAD_CAST(format != NULL ? format : "raw"));
    if (!s->snapshot) /* the login of the storage that it has left */
        qm__walk_drop(qm__walk_child(disk, "auth"));
    qm__walk_drop(qm__walk_child(disk, "source"));
    qm__walk_drop(qm__walk_child(disk, "backingStore"));
    add_copy(disk, qm__walk_child(root, "source"));
    add_copy(disk, qm__walk_child(root, "backingStore"));
    return true;
}

bool
qm__sources_apply(const char *xml, const GPtrArray *sources, char **ret_xml,
                  GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, error))
        return false;
    for (xmlNodePtr disk = next_disk(doc, NULL); disk != NULL;
         disk = next_disk(doc, disk)) {
        xmlNodePtr target = qm__walk_child(disk, "target");
        g_autofree char *dev =
            target != NULL ? qm__walk_get(target, "dev") : NULL;
        const qm_source *s =
            dev != NULL ? qm__sources_find(sources, dev) : NULL;

        if (s != NULL && !replace(disk, s, error))
            return false;
    }
    *ret_xml = qm__domxml_text(doc);
    return true;
}
