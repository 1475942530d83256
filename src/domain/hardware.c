/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A VM's hardware, and which parts bind it to one host.  What quickmig refuses
 * (domxml.c) blocks.  What may be missing or stale on another node, such as a
 * local file, is a warning: only the administrator knows whether the other
 * nodes see the same.
 */
#include "config.h"
#include <string.h>
#include "base/file-system.h"
#include "domxml.h"
#include "domain/edit/fit.h"
#include "hardware.h"
#include "domxml-internal.h"

/* --- helpers ------------------------------------------------------------- */

static void
free_nic(gpointer p)
{
    qm_hw_nic *n = p;

    g_free(n->kind);
    g_free(n->source);
    g_free(n->mac);
    g_free(n->model);
    g_free(n);
}

static void
free_obstacle(gpointer p)
{
    qm_obstacle *o = p;

    g_free(o->text);
    g_free(o->path);
    g_free(o);
}

void
qm__hardware_free(qm_hardware *h)
{
    if (h == NULL)
        return;
    g_free(h->name);
    g_free(h->uuid);
    g_free(h->type);
    g_free(h->machine);
    g_free(h->firmware);
    g_free(h->cpu);
    g_ptr_array_unref(h->disks);
    g_ptr_array_unref(h->nics);
    g_ptr_array_unref(h->obstacles);
    g_free(h);
}

G_GNUC_PRINTF(3, 4)
static void
object(qm_hardware *h, qm_obstacle_kind kind, const char *format, ...)
{
    qm_obstacle *o = g_new0(qm_obstacle, 1);
    va_list ap;

    va_start(ap, format);
    o->kind = kind;
    o->text = g_strdup_vprintf(format, ap);
    va_end(ap);
    g_ptr_array_add(h->obstacles, o);
}

/* The last object is to this file or device. */
static void
about(qm_hardware *h, const char *path)
{
    qm_obstacle *o = h->obstacles->pdata[h->obstacles->len - 1];

    o->path = g_strdup(path);
}

/* --- files --------------------------------------------------------------- */

qm_file_place
qm__file_place_here(const char *path)
{
    static const qm_file_place places[] = {
        [QM_FS_UNKNOWN] = QM_FILE_UNKNOWN,
        [QM_FS_LOCAL] = QM_FILE_LOCAL,
        [QM_FS_SHARED] = QM_FILE_SHARED,
        [QM_FS_FUSE] = QM_FILE_UNKNOWN,
    };
    g_autofree char *dir = g_path_get_dirname(path);
    qm_fs_kind kind = qm__fs_kind(path);

    return places[kind != QM_FS_UNKNOWN ? kind : qm__fs_kind(dir)];
}

/* @what: "disk vda". */
static void
check_file(qm_hardware *h, const char *what, const char *path,
           qm_file_place_fn place)
{
    switch (place != NULL ? place(path) : QM_FILE_UNKNOWN) {
    case QM_FILE_SHARED:
        return;
    case QM_FILE_LOCAL:
        object(h, QM_OBSTACLE_DOUBT,
               "%s is a file on this host's own file system (%s): no other "
               "node has it; put it on an iSCSI LUN or a shared file system",
               what, path);
        about(h, path);
        return;
    case QM_FILE_UNKNOWN:
        object(h, QM_OBSTACLE_DOUBT,
               "%s is a file (%s): cannot determine from here whether all "
               "nodes share it",
               what, path);
        about(h, path);
        return;
    }
}

/* --- disks --------------------------------------------------------------- */

/* Other disks are reached over a network, and have only fencing. */
static const struct {
    const char *kind;
    const char *named; /* what every node must see under the same name */
    const char *needs; /* what every node needs to reach it */
    bool of_host;
} disk_kinds[] = {
    {"block", .named = "block device"},
    {"volume", .named = "volume"},
    {"dir", .of_host = true},
    {"vhostuser", .of_host = true},
    {"nvme", .of_host = true},
    {"rbd", .needs = "its secret"},
    {0},
};

static void
check_storage(qm_hardware *h, const char *what, const qm_disk *d)
{
    size_t i = 0;

    while (disk_kinds[i].kind != NULL &&
           strcmp(disk_kinds[i].kind, d->kind) != 0)
        i++;
    if (disk_kinds[i].of_host) {
        object(h, QM_OBSTACLE_NOTE,
               "%s is of type %s: it can only be booted where the same one is",
               what, d->kind);
    } else if (disk_kinds[i].named != NULL) {
        object(h, QM_OBSTACLE_DOUBT,
               "%s is the %s %s: every node must see the same one under this "
               "name, and nothing but fencing protects it; an iSCSI LUN named "
               "with type='network' goes through a gate",
               what, disk_kinds[i].named, d->location);
        about(h, d->location);
    } else if (disk_kinds[i].needs != NULL) {
        object(h, QM_OBSTACLE_NOTE,
               "%s is reached over %s: every node needs %s", what, d->kind,
               disk_kinds[i].needs);
    } else {
        object(
            h, QM_OBSTACLE_NOTE,
            "%s is reached over %s: without a gate, protected by fencing only",
            what, d->kind);
    }
}

static void
read_disk(qm_hardware *h, xmlNode *node, qm_file_place_fn place)
{
    qm_disk *d = qm__xml_disk(node);
    g_autofree char *what = NULL;

    if (d->target == NULL)
        d->target = g_strdup("?");
    g_ptr_array_add(h->disks, d);
    if (d->location == NULL || d->gated)
        return;
    what = g_strdup_printf("%s %s", d->drive ? "drive" : "disk", d->target);
    if (d->drive)
        object(h, QM_OBSTACLE_NOTE, "%s has %s: ejected on nodes without it",
               what, d->location);
    else if (d->file && d->type != NULL)
        check_file(h, what, d->path, place);
    else
        check_storage(h, what, d);
}

/* --- networks ------------------------------------------------------------ */

static void
read_nic(qm_hardware *h, const xmlNode *node)
{
    static const char *const names[] = {"bridge", "network", "dev"};
    const xmlNode *source = qm__xml_child(node, "source");
    qm_hw_nic *n = g_new0(qm_hw_nic, 1);

    n->kind = qm__walk_get(node, "type");
    if (n->kind == NULL)
        n->kind = g_strdup("?");
    for (size_t i = 0; n->source == NULL && i < G_N_ELEMENTS(names); i++)
        n->source = qm__walk_get(source, names[i]);
    n->mac = qm__xml_get(node, "mac", "address");
    n->model = qm__xml_get(node, "model", "type");
    g_ptr_array_add(h->nics, n);
    if (strcmp(n->kind, "direct") == 0)
        object(h, QM_OBSTACLE_NOTE,
               "its network card sits on the host's %s: every node needs a "
               "device of this name, and switches learn slowly where it is",
               n->source != NULL ? n->source : "device");
    else if (strcmp(n->kind, "vhostuser") == 0)
        object(h, QM_OBSTACLE_DOUBT,
               "a vhost-user network card: every node needs the same switch "
               "behind the same socket");
}

/* --- devices ------------------------------------------------------------- */

static void
check_tpm(qm_hardware *h, const xmlNode *node)
{
    g_autofree char *type = qm__xml_get(node, "backend", "type");

    if (g_strcmp0(type, "passthrough") == 0)
        object(h, QM_OBSTACLE_NOTE,
               "it uses the TPM of this host: another node has another one");
    else if (g_strcmp0(type, "external") != 0)
        object(h, QM_OBSTACLE_NOTE,
               "its TPM's state, with the keys of its disks, is kept in its "
               "vault: image_secret encrypts it there");
}

static void
check_device(qm_hardware *h, const xmlNode *node)
{
    g_autofree char *model = qm__walk_get(node, "model");

    if (qm__walk_is(node, "tpm"))
        check_tpm(h, node);
    else if (qm__walk_is(node, "filesystem"))
        object(h, QM_OBSTACLE_NOTE,
               "<filesystem>: every node needs the same directory");
    else if (qm__walk_is(node, "memory") && g_strcmp0(model, "dimm") != 0 &&
             g_strcmp0(model, "virtio-mem") != 0)
        object(h, QM_OBSTACLE_BLOCK,
               "<memory model='%s'>: memory of this host's devices",
               model != NULL ? model : "");
    else if (qm__walk_is(node, "hostdev") && qm__walk_has(node, "type", "usb"))
        object(h, QM_OBSTACLE_DOUBT,
               "a USB device of this host: it stays behind in a move");
    else if (qm__walk_is(node, "hostdev"))
        object(h, QM_OBSTACLE_NOTE,
               "<hostdev>: every node needs such a device at the same address");
}

static void
read_devices(qm_hardware *h, const xmlNode *devices, qm_file_place_fn place)
{
    for (xmlNode *n = devices->children; n != NULL; n = n->next) {
        if (n->type != XML_ELEMENT_NODE)
            continue;
        if (qm__walk_is(n, "disk"))
            read_disk(h, n, place);
        else if (qm__walk_is(n, "interface"))
            read_nic(h, n);
        else
            check_device(h, n);
    }
}

char *
qm__display_text(const char *address)
{
    return g_strdup_printf("its display listens on %s, an address of one host: "
                           "elsewhere on that node's address in the same "
                           "network, or else on loopback only",
                           address);
}

static void
check_displays(qm_hardware *h, const char *xml)
{
    g_auto(GStrv) bound = NULL;

    if (!qm__fit_bound(xml, &bound, NULL))
        return;
    for (char **address = bound; *address != NULL; address++) {
        g_autofree char *text = qm__display_text(*address);

        object(h, QM_OBSTACLE_NOTE, "%s", text);
    }
}

/* --- other devices -------------------------------------------------------- */

/* Its variables are in the vault, too. */
static void
read_firmware(qm_hardware *h, const xmlNode *os)
{
    g_autofree char *firmware = qm__walk_get(os, "firmware");

    if (qm__xml_child(os, "nvram") != NULL ||
        qm__xml_child(os, "varstore") != NULL ||
        g_strcmp0(firmware, "efi") == 0)
        h->firmware = g_strdup("UEFI");
}

static void
read_os(qm_hardware *h, const xmlNode *os)
{
    static const char *const files[] = {"kernel", "initrd"};

    h->machine = qm__xml_get(os, "type", "machine");
    for (size_t i = 0; i < G_N_ELEMENTS(files); i++) {
        g_autofree char *path = qm__xml_content(os, files[i]);

        if (path != NULL)
            object(h, QM_OBSTACLE_NOTE, "its %s is %s: on every node", files[i],
                   path);
    }
    read_firmware(h, os);
}

static void
read_cpu(qm_hardware *h, const xmlNode *cpu)
{
    g_autofree char *mode = qm__walk_get(cpu, "mode");
    g_autofree char *model = qm__xml_content(cpu, "model");

    if (mode != NULL && strcmp(mode, "custom") != 0)
        h->cpu = g_strdup(mode);
    else
        h->cpu = g_steal_pointer(&model);
    if (g_strcmp0(mode, "host-passthrough") == 0 ||
        g_strcmp0(mode, "maximum") == 0)
        object(h, QM_OBSTACLE_NOTE,
               "its CPU is %s: it moves only between hosts with equal CPUs",
               mode);
    if (qm__walk_has(cpu, "migratable", "off"))
        object(h, QM_OBSTACLE_NOTE,
               "its CPU has migratable='off': on most hosts QEMU saves its "
               "memory only if its <clock> has a <timer name='tsc' "
               "frequency='HZ'/>");
}

static gint
worst_first(gconstpointer a, gconstpointer b)
{
    const qm_obstacle *const *x = a, *const *y = b;

    return (int) (*y)->kind - (int) (*x)->kind;
}

void
qm__hardware_sort(qm_hardware *h)
{
    g_ptr_array_sort(h->obstacles, worst_first);
}

/* Errors of the domain XML parser. */
static void
check_library(qm_hardware *h, const char *xml)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(GError) why = NULL;

    if (qm__domxml_parse(xml, &dom, &why)) {
        h->memory = dom->memory;
        h->vcpus = dom->vcpus;
        if (dom->bound != NULL) {
            g_autofree char *text = qm__restart_only_text(dom->bound);

            object(h, QM_OBSTACLE_RESTART, "%s", text);
        }
        return;
    }
    object(h, QM_OBSTACLE_BLOCK, "%s",
           g_str_has_prefix(why->message, "domain XML: ")
               ? why->message + strlen("domain XML: ")
               : why->message);
}

/* For one that the library does not take: as libvirt prints it, in KiB. */
static void
read_size(qm_hardware *h, const xmlNode *root)
{
    g_autofree char *memory = qm__xml_content(root, "memory");
    g_autofree char *vcpus = qm__xml_content(root, "vcpu");

    if (memory != NULL)
        h->memory = g_ascii_strtoull(memory, NULL, 10) * 1024;
    h->vcpus = vcpus != NULL ? (unsigned) g_ascii_strtoull(vcpus, NULL, 10) : 1;
}

bool
qm__hardware_read(const char *xml, qm_file_place_fn place, qm_hardware **ret,
                  GError **error)
{
    g_autoptr(qm_hardware) h = g_new0(qm_hardware, 1);
    g_autoptr(xmlDoc) doc = NULL;
    const xmlNode *root;

    h->disks = qm__disks_new();
    h->nics = g_ptr_array_new_with_free_func(free_nic);
    h->obstacles = g_ptr_array_new_with_free_func(free_obstacle);
    if (!qm__walk_parse(xml, "the domain XML", &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    h->name = qm__xml_content(root, "name");
    h->uuid = qm__xml_content(root, "uuid");
    h->type = qm__walk_get(root, "type");
    read_size(h, root);
    check_library(h, xml);
    read_cpu(h, qm__xml_child(root, "cpu"));
    read_os(h, qm__xml_child(root, "os"));
    if (qm__xml_child(root, "devices") != NULL)
        read_devices(h, qm__xml_child(root, "devices"), place);
    check_displays(h, xml);
    qm__hardware_sort(h);
    *ret = g_steal_pointer(&h);
    return true;
}

const char *
qm__obstacle_name(qm_obstacle_kind kind)
{
    static const char *const names[] = {"note", "doubt", "restart", "blocks"};

    return names[kind];
}

qm_obstacle_kind
qm__hardware_worst(const qm_hardware *h)
{
    const qm_obstacle *first;

    if (h->obstacles->len == 0)
        return QM_OBSTACLE_NOTE;
    first = h->obstacles->pdata[0];
    return first->kind;
}

char *
qm__restart_only_text(const char *why)
{
    return g_strdup_printf(
        "PROTECTED BY RESTARTS ONLY: its memory cannot be saved (%s).  A move, "
        "a drain and a stop shut it down, and it is booted where it goes, if "
        "that node has what it needs",
        why);
}
