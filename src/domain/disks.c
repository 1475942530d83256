/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The only reader of a <disk>.  It accepts any element: domxml.c decides what a
 * protected VM may have.
 */
#include "config.h"
#include <string.h>
#include "base/runtime.h"
#include "domxml-internal.h"
#include "domain/iscsi/lun-source.h"

qm_disk *
qm__disk_new(void)
{
    qm_disk *d = g_atomic_rc_box_new0(qm_disk);

    d->kind = "file"; /* libvirt's default */
    return d;
}

qm_disk *
qm__disk_ref(qm_disk *disk)
{
    return g_atomic_rc_box_acquire(disk);
}

static void
clear_disk(void *data)
{
    qm_disk *d = data;
    char *texts[] = {
        d->target,    d->xml,    d->type,     d->path,   d->pool,  d->volume,
        d->protocol,  d->host,   d->port,     d->export, d->name,  d->source,
        d->location,  d->format, d->luks_xml, d->serial, d->alias, d->chain_xml,
        d->adoptable, d->proof,  d->sample};

    for (size_t i = 0; i < G_N_ELEMENTS(texts); i++)
        g_free(texts[i]);
    qm_url_free(d->url);
    qm__disk_unref(d->backing);
}

void
qm__disk_unref(void *disk)
{
    if (disk != NULL)
        g_atomic_rc_box_release_full(disk, clear_disk);
}

GPtrArray *
qm__disks_new(void)
{
    return g_ptr_array_new_with_free_func(qm__disk_unref);
}

/* --- sources ------------------------------------------------------------- */

static const char *
or_empty(const char *text)
{
    return text != NULL ? text : "";
}

static void
read_path(qm_disk *d, xmlNode *source)
{
    d->local = true;
    d->path = g_strdup(d->location);
    d->name = g_strdup(d->location);
    d->source = g_strdup(d->location);
}

static void
read_directory(qm_disk *d, xmlNode *source)
{
    d->source = g_strdup(d->location);
    d->path = d->drive ? g_strdup(d->location) : NULL;
    d->name = g_strdup(d->path);
}

static void
read_volume(qm_disk *d, xmlNode *source)
{
    d->pool = qm__walk_get(source, "pool");
    d->volume = qm__walk_get(source, "volume");
    d->source = g_strconcat(or_empty(d->pool), "/", d->volume, NULL);
    if (d->pool != NULL && d->volume != NULL)
        d->name = g_strdup(d->source);
    d->location = g_strdup(d->name != NULL ? d->name : d->volume);
}

/* d->source has no port: libvirt fills in the usual one. */
static void
read_server(qm_disk *d, xmlNode *source)
{
    d->export = g_strdup(d->location);
    d->port = qm__xml_get(source, "host", "port");
    d->host = qm__xml_get(source, "host", "socket");
    if (d->host == NULL)
        d->host = qm__xml_get(source, "host", "name");
    d->protocol = qm__walk_get(source, "protocol");
    d->source = g_strconcat(or_empty(d->protocol), ":", or_empty(d->host),
                            d->host != NULL && d->export != NULL ? "/" : "",
                            d->export, NULL);
    if (d->protocol != NULL)
        d->kind = d->protocol;
}

static void
read_network(qm_disk *d, xmlNode *source)
{
    read_server(d, source);
    d->element = d->xml;
    if (d->protocol != NULL)
        d->name = g_strconcat(d->protocol, ":", or_empty(d->host),
                              d->port != NULL ? ":" : "", or_empty(d->port),
                              "/", d->export, NULL);
}

static void
read_lun(qm_disk *d, xmlNode *source)
{
    read_server(d, source);
    d->gated = !d->drive;
    d->element = d->gated ? NULL : d->xml;
    d->url = qm__xml_lun(source->parent);
    d->name = d->url != NULL ? g_strdup(d->url->text) : NULL;
}

/* A disk on a gate is the same, whichever way it goes there. */
static void
read_vhost(qm_disk *d, xmlNode *source)
{
    g_autofree char *path = qm__walk_get(source, "path");

    if (path != NULL && g_str_has_suffix(path, "." QM_GATE_VHOST))
        d->source = g_strdup_printf(
            "nbd:%.*ssock", (int) (strlen(path) - strlen(QM_GATE_VHOST)), path);
    else
        d->source = g_steal_pointer(&path);
}

static void
read_nvme(qm_disk *d, xmlNode *source)
{
    d->location = g_strdup("NVMe");
}

/* The first row that matches. */
static const struct {
    const char *type, *protocol; /* NULL: any */
    const char *location;        /* the attribute of <source> */
    void (*read)(qm_disk *d, xmlNode *source);
    bool file, device;
} types[] = {
    {"file", .location = "file", .read = read_path, .file = true},
    {"block", .location = "dev", .read = read_path, .device = true},
    {"dir", .location = "dir", .read = read_directory},
    {"volume", .read = read_volume},
    {"network", "iscsi", .location = "name", .read = read_lun},
    {"network", .location = "name", .read = read_network},
    {"vhostuser", .read = read_vhost},
    {"nvme", .read = read_nvme},
    {.location = "dev"},
};

static void
read_source(qm_disk *d, xmlNode *source)
{
    size_t i = 0;

    while ((types[i].type != NULL && strcmp(types[i].type, d->kind) != 0) ||
           (types[i].protocol != NULL &&
            !qm__walk_has(source, "protocol", types[i].protocol)))
        i++;
    d->file = types[i].file;
    d->device = types[i].device;
    if (types[i].location != NULL)
        d->location = qm__walk_get(source, types[i].location);
    if (types[i].read != NULL)
        types[i].read(d, source);
    d->optional = qm__walk_has(source, "startupPolicy", "optional");
    for (xmlNode *n = qm__xml_child(source, "seclabel"); n != NULL;
         n = qm__xml_next(n))
        d->keeps_owner |=
            qm__walk_has(n, "model", "dac") && qm__walk_has(n, "relabel", "no");
}

/* --- elements ------------------------------------------------------------ */

/* libvirt accepts it in <source> and next to it. */
static void
read_encryption(qm_disk *d, const xmlNode *node, const xmlNode *source)
{
    xmlNode *encryption = qm__xml_child(source, "encryption"), *secret;
    g_autofree char *text = NULL;

    if (encryption == NULL)
        encryption = qm__xml_child(node, "encryption");
    d->encrypted = encryption != NULL;
    secret = qm__xml_child(encryption, "secret");
    if (secret == NULL)
        return;
    text = qm__walk_text(secret->doc, secret);
    /* libvirt 9.0 cannot start a VM from an overlay that names no engine. */
    d->luks_xml = g_strdup_printf(
        "<encryption format='luks' engine='qemu'>%s</encryption>", text);
}

static void
read_chain(qm_disk *d, xmlNode *node)
{
    xmlNode *source = qm__xml_child(node, "source");
    xmlNode *below = qm__xml_child(node, "backingStore");

    d->xml = qm__walk_text(node->doc, node);
    d->type = qm__walk_get(node, "type");
    if (d->type != NULL)
        d->kind = d->type;
    d->format = qm__xml_get(node, d->depth == 0 ? "driver" : "format", "type");
    d->described = below != NULL;
    if (source != NULL)
        read_source(d, source);
    read_encryption(d, node, source);
    if (qm__xml_child(below, "source") == NULL)
        return;
    d->backing = qm__disk_new();
    d->backing->target = g_strdup(d->target);
    d->backing->depth = d->depth + 1;
    d->backing->use = QM_USE_BACKING;
    read_chain(d->backing, below);
}

static void
read_settings(qm_disk *d, xmlNode *node)
{
    const xmlNode *driver = qm__xml_child(node, "driver");
    const xmlNode *mirror = qm__xml_child(node, "mirror");

    d->serial = qm__xml_content(node, "serial");
    d->alias = qm__xml_get(node, "alias", "name");
    d->discard = qm__walk_has(driver, "discard", "unmap");
    d->direct_io = qm__walk_has(driver, "cache", "none") ||
                   qm__walk_has(driver, "cache", "directsync");
    d->ignores_flush = qm__walk_has(driver, "cache", "unsafe");
    d->caches_writes =
        d->ignores_flush || qm__walk_has(driver, "cache", "writeback");
    d->merging = qm__walk_has(mirror, "job", "active-commit");
    if (mirror != NULL)
        d->mirror = qm__walk_has(mirror, "ready", "yes") ? QM_MIRROR_READY
                    : qm__walk_has(mirror, "ready", "pivot")
                        ? QM_MIRROR_PIVOTING
                        : QM_MIRROR_RUNNING;
    for (xmlNode *n = node; n != NULL; n = qm__walk_next(node, n)) {
        d->sliced |= qm__walk_is(n, "slice");
        d->reconnects |=
            qm__walk_is(n, "reconnect") && !qm__walk_has(n, "delay", NULL);
    }
}

bool
qm__xml_is_drive(const xmlNode *node)
{
    return qm__walk_is(node, "disk") && !qm__walk_has(node, "device", NULL) &&
           !qm__walk_has(node, "device", "disk") &&
           !qm__walk_has(node, "device", "lun");
}

qm_disk *
qm__xml_disk(xmlNode *node)
{
    qm_disk *d = qm__disk_new();

    d->target = qm__xml_get(node, "target", "dev");
    d->drive = qm__xml_is_drive(node);
    d->passthrough = qm__walk_has(node, "device", "lun");
    d->read_only = qm__xml_child(node, "readonly") != NULL;
    d->shareable = qm__xml_child(node, "shareable") != NULL;
    d->transient = qm__xml_child(node, "transient") != NULL;
    d->writable = !d->read_only && !qm__walk_has(node, "device", "cdrom");
    /* libvirt puts a temporary overlay on a transient disk. */
    d->use = !d->writable || d->transient ? QM_USE_BACKING
             : d->shareable               ? QM_USE_SHARED
                                          : QM_USE_EXCLUSIVE;
    read_settings(d, node);
    read_chain(d, node);
    return d;
}

bool
qm__disks_parse(const char *xml, GPtrArray **ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, error))
        return false;
    *ret = qm__disks_new();
    for (xmlNode *n = qm__xml_device(doc, "disk"); n != NULL;
         n = qm__xml_next(n))
        g_ptr_array_add(*ret, qm__xml_disk(n));
    return true;
}

bool
qm__disk_parse(const char *element, const char *target, qm_disk **ret,
               GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(element, "a disk's XML", &doc, error))
        return false;
    *ret = qm__xml_disk(xmlDocGetRootElement(doc));
    for (qm_disk *d = *ret; d != NULL; d = d->backing) {
        g_free(d->target);
        d->target = g_strdup(target);
    }
    return true;
}

qm_disk *
qm__disk_named(const char *xml, const char *target)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *node = qm__xml_open_disk(xml, target, &doc);

    return node != NULL ? qm__xml_disk(node) : NULL;
}

qm_disk *
qm__layer_at(const char *address, const char *target, qm_layer_use use)
{
    g_autoptr(qm_disk) d = qm__disk_new();

    if (g_path_is_absolute(address))
        d->path = g_strdup(address);
    else if (!qm__lun_layer_at(address, d))
        return NULL;
    d->name = g_strdup(address);
    d->target = g_strdup(target);
    d->use = use;
    return g_steal_pointer(&d);
}

/* --- lists --------------------------------------------------------------- */

const qm_disk *
qm__disks_find(const GPtrArray *disks, const char *target)
{
    QM_EACH_IN (const qm_disk, d, disks)
        if (g_strcmp0(d->target, target) == 0)
            return d;
    return NULL;
}

void
qm__disk_list_chain(qm_disk *disk, GPtrArray *layers)
{
    for (; disk != NULL; disk = disk->backing)
        if (disk->name != NULL)
            g_ptr_array_add(layers, qm__disk_ref(disk));
}
