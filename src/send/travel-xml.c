/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: what the guest sees stays as it is; else its saved memory would
 * not fit.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "base/refuse.h"
#include "domain/objects.h"
#include "domain/disk-schema.h"
#include "travel-xml.h"

/* --- reading ------------------------------------------------------------- */

/* Of a file or device of its host; what QEMU reaches by itself is
 * "iscsi:iqn…/1", say.  NULL: nothing. */
static char *
path_of(const qm_disk *disk)
{
    return disk->protocol != NULL
               ? g_strconcat(disk->protocol, ":", disk->export, NULL)
               : g_strdup(disk->path);
}

/* NULL: nothing. */
static const char *
obstacle(const qm_disk *disk)
{
    if (disk->path == NULL)
        return "is neither a file nor a device";
    if (strcmp(disk->format, "raw") != 0 && strcmp(disk->format, "qcow2") != 0)
        return "is neither raw nor qcow2";
    if (disk->passthrough)
        return "passes SCSI commands through to a device";
    if (disk->shareable)
        return "is shared with other VMs";
    if (disk->transient)
        return "is transient: what was written to it would be lost";
    if (disk->mirror != QM_MIRROR_NONE)
        return "is being copied or merged by another block job";
    return NULL;
}

/* Completes @image as the state file needs it: each has a path and a format,
 * and whatever is no file counts as a device. */
static bool
accept_image(qm_disk *image, GError **error)
{
    g_autofree char *unknown = qm__disk_unknown_part(image);
    const char *why;

    if (image->path == NULL)
        image->path = path_of(image);
    if (image->format == NULL)
        image->format = g_strdup("raw");
    image->device = !image->file;
    why = obstacle(image);
    if (why != NULL)
        return qm__refuse(error, "%s %s",
                          image->path != NULL ? image->path : "it", why);
    if (unknown != NULL)
        return qm__refuse(
            error,
            "its XML has %s, which quickmig send does not support: "
            "detach the disk or copy it into a plain image",
            unknown);
    return true;
}

static bool
read_disk(qm_disk *disk, const char *vm, GPtrArray *disks, GError **error)
{
    send_copy *d = send_copy_new(qm__disk_ref(disk));
    qm_disk *image = disk;

    do {
        if (!accept_image(image, error)) {
            send_copy_free(d);
            return qm__fail_prefixed(error, "disk %s of %s cannot be sent: ",
                                     disk->target != NULL ? disk->target : "?",
                                     vm);
        }
        d->needs_secret |= image->luks_xml != NULL;
    } while ((image = image->backing) != NULL);
    /* Beside a device there is no room for files. */
    d->overlay = disk->device
                     ? g_strdup_printf(SEND_IMAGES "/%s-%s", vm, disk->target)
                     : g_strdup(disk->path);
    d->fixed = disk->read_only;
    g_ptr_array_add(disks, d);
    return true;
}

/* Disks that libvirt does not know would stay behind unnoticed. */
static bool
check_command_line(const char *xml, const char *vm, GError **error)
{
    static const char *const options[] = {
        "drive", "blockdev", "hda", "hdb", "hdc", "hdd", "snapshot", NULL};
    g_auto(GStrv) arguments = qm__domain_arguments(xml);

    for (size_t i = 0; arguments[i] != NULL; i++) {
        const char *value = arguments[i];

        if (value[0] == '-' &&
            g_strv_contains(options, value + strspn(value, "-")))
            return qm__refuse(
                error,
                "%s cannot be sent: it has %s in <qemu:commandline>: "
                "define its disks with <disk>",
                vm, value);
    }
    return true;
}

bool
send_xml_disks(const char *xml, GPtrArray *disks, GError **error)
{
    g_autofree char *vm = qm__object_name(xml);
    g_autoptr(GPtrArray) all = NULL;

    if (!qm__disks_parse(xml, &all, error))
        return false;
    QM_EACH_IN (qm_disk, disk, all)
        if (!disk->drive && !read_disk(disk, vm, disks, error))
            return false;
    return check_command_line(xml, vm, error);
}

static bool
has_medium(const qm_disk *disk)
{
    return disk->drive && disk->file && disk->path != NULL;
}

GStrv
send_xml_media(const char *xml)
{
    g_autoptr(GStrvBuilder) found = g_strv_builder_new();
    g_autoptr(GPtrArray) all = NULL;

    if (qm__disks_parse(xml, &all, NULL))
        QM_EACH_IN (const qm_disk, disk, all)
            if (has_medium(disk))
                g_strv_builder_add(found, disk->path);
    return g_strv_builder_end(found);
}

/* --- changing ------------------------------------------------------------ */

static const char *
format_of(const send_copy *d, const send_places *p, unsigned n)
{
    if (n > 0)
        return "qcow2";
    return p->there && d->to->format != NULL ? d->to->format : d->from->format;
}

/* Overlay @n, and if @described what is below it.  Then libvirt need not look
 * into the files, which name those of the other host. */
static qm_disk *
chain_of(const send_copy *d, const send_places *p, unsigned n, bool described)
{
    qm_disk *l = qm__disk_new();

    l->path = p->there ? send_overlay_there(d, n) : send_overlay(d, n);
    l->device = n == 0 && (p->there ? d->to->device : d->from->device);
    l->format = g_strdup(format_of(d, p, n));
    l->luks_xml = g_strdup(p->there ? d->to->luks_xml : d->from->luks_xml);
    l->described = described;
    if (n > 0)
        l->backing = chain_of(d, p, n - 1, true);
    else if (described && d->base != NULL)
        l->backing = chain_of(d->base, p, 0, true);
    return l;
}

/* Its own, or an overlay?  A definition may have another disk by that name for
 * the next boot. */
static bool
is_file_of(const send_copy *d, const char *file)
{
    size_t length = strlen(d->overlay);

    return g_strcmp0(file, d->from->path) == 0 ||
           (file != NULL && strncmp(file, d->overlay, length) == 0 &&
            g_str_has_prefix(file + length, ".quickmig"));
}

/* libvirt keeps the original description of @path while overlays cover it. */
static const qm_disk *
find_original(const qm_disk *disk, const char *path)
{
    while ((disk = disk->backing) != NULL) {
        g_autofree char *file = path_of(disk);

        if (g_strcmp0(file, path) == 0)
            break;
    }
    return disk;
}

static void
place_disk(char **xml, const qm_disk *disk, const send_copy *d,
           const send_places *p)
{
    unsigned n = d->fixed ? 0 : p->rounds;
    bool merged = !p->there && n == 0;
    g_autofree char *now = path_of(disk);
    g_autoptr(qm_disk) chain = NULL;
    const qm_disk *original =
        merged ? find_original(disk, d->from->path) : NULL;

    if (!is_file_of(d, now) || (merged && strcmp(now, d->from->path) == 0))
        return; /* another one, or as it should be */
    if (original != NULL) {
        qm__disk_uncover(xml, original, d->from->format);
        return;
    }
    chain = chain_of(d, p, n, n > 0 || (p->there && d->base != NULL));
    qm__disk_relocate(xml, disk->target, chain);
}

static const send_copy *
find_disk(const GPtrArray *disks, const char *target)
{
    QM_EACH_IN (const send_copy, d, disks)
        if (g_strcmp0(d->from->target, target) == 0)
            return d;
    return NULL;
}

bool
send_is_sent(const GPtrArray *disks, const qm_disk *disk)
{
    const send_copy *sent = find_disk(disks, disk->target);

    return sent != NULL && is_file_of(sent, disk->path);
}

bool
send_xml_place(const char *xml, const send_places *places, char **ret_xml,
               GError **error)
{
    g_autoptr(GPtrArray) all = NULL;

    if (!qm__disks_parse(xml, &all, error) ||
        !qm__networks_rename(xml, places->networks, ret_xml, error))
        return false;
    QM_EACH_IN (const qm_disk, disk, all) {
        const send_copy *d = find_disk(places->disks, disk->target);

        if (d != NULL)
            place_disk(ret_xml, disk, d, places);
        else if (has_medium(disk) && places->missing != NULL &&
                 g_strv_contains(places->missing, disk->path))
            qm__drive_eject(ret_xml, disk->target);
    }
    return true;
}

/* --- checkpoints --------------------------------------------------------- */

char *
send_xml_checkpoint(const char *xml, const GPtrArray *disks, unsigned round)
{
    GString *out = g_string_new("<domainsnapshot><disks>");
    g_autoptr(GPtrArray) all = NULL;

    /* libvirt takes those that are not named, too. */
    if (qm__disks_parse(xml, &all, NULL))
        for (guint i = 0; i < all->len; i++) {
            const char *target = ((const qm_disk *) all->pdata[i])->target;
            const send_copy *d = find_disk(disks, target);
            g_autofree char *file =
                d != NULL && !d->fixed ? send_overlay(d, round) : NULL;
            g_autofree char *line =
                file != NULL
                    ? g_markup_printf_escaped(
                          "<disk name='%s' snapshot='external' type='file'>"
                          "<driver type='qcow2'/><source file='%s'>",
                          target, file)
                    : g_markup_printf_escaped("<disk name='%s' snapshot='no'/>",
                                              target != NULL ? target : "");

            g_string_append(out, line);
            /* Otherwise the guest's writes would be stored as clear text. */
            if (file != NULL)
                g_string_append_printf(
                    out, "%s</source></disk>",
                    d->from->luks_xml != NULL ? d->from->luks_xml : "");
        }
    g_string_append(out, "</disks></domainsnapshot>");
    return g_string_free(out, FALSE);
}
