/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What the kernel tells of a block device.  Only a whole LUN can be reserved
 * for one VM: what lies beside a partition or a volume is somebody else's.
 */
#include "config.h"
#include <errno.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include "base/each.h"
#include "base/fail.h"
#include "base/proc.h"
#include "attached.h"
#include "base/share.h"
#include "base/strv.h"

#define SYS       "/sys/class/block"
#define MULTIPATH "mpath-"

void
qm__attached_free(qm_attached *a)
{
    if (a == NULL)
        return;
    g_free(a->name);
    g_free(a->wwid);
    g_free(a->map);
    g_strfreev(a->paths);
    g_free(a);
}

/* NULL: it is not there, or empty. */
static char *
read_text(const char *sys, const char *device, const char *file)
{
    g_autofree char *text = qm__read_text("%s/%s/%s", sys, device, file);

    return text != NULL && *text != '\0' ? g_steal_pointer(&text) : NULL;
}

static bool
has(const char *sys, const char *device, const char *file)
{
    g_autofree char *path = g_build_filename(sys, device, file, NULL);

    return g_file_test(path, G_FILE_TEST_EXISTS);
}

static bool
unsuitable(const char *path, const char *what, GError **error)
{
    return qm__fail(error, QM_ERROR_UNSUPPORTED, "%s is %s", path, what);
}

/* Of a device that is none of SCSI's. */
static const char *
kind_of(const char *sys, const char *device, const char *uuid)
{
    if (has(sys, device, "partition") ||
        (uuid != NULL && g_str_has_prefix(uuid, "part")))
        return "a partition";
    if (uuid != NULL && g_str_has_prefix(uuid, "LVM-"))
        return "an LVM volume";
    if (uuid != NULL)
        return "a device-mapper device";
    return "not a SCSI disk";
}

static bool
is_scsi_disk(const char *sys, const char *disk)
{
    g_autofree char *type = read_text(sys, disk, "device/type");

    return g_strcmp0(type, "0") == 0 && !has(sys, disk, "partition");
}

/* A path that is offline or blocked would only keep us waiting. */
static bool
works(const char *sys, const char *disk)
{
    g_autofree char *state = read_text(sys, disk, "device/state");

    return g_strcmp0(state, "running") == 0;
}

static void
add_path(qm_attached *a, GStrvBuilder *paths, const char *sys, const char *disk)
{
    if (a->wwid == NULL)
        a->wwid = read_text(sys, disk, "device/wwid");
    if (works(sys, disk))
        g_strv_builder_add(paths, disk);
    else
        a->broken++;
}

/* In an order that does not change. */
static void
add_slaves(qm_attached *a, GStrvBuilder *paths, const char *sys,
           const char *device)
{
    g_autofree char *path = g_build_filename(sys, device, "slaves", NULL);
    g_autoptr(GPtrArray) disks = g_ptr_array_new_with_free_func(g_free);

    QM_EACH_FILE (disk, path)
        if (is_scsi_disk(sys, disk))
            g_ptr_array_add(disks, g_strdup(disk));
    g_ptr_array_sort(disks, qm__strv_compare);
    for (guint i = 0; i < disks->len; i++)
        add_path(a, paths, sys, disks->pdata[i]);
}

bool
qm__attached_read(const char *sys, const char *device, const char *path,
                  qm_attached **ret, GError **error)
{
    g_autoptr(GStrvBuilder) paths = g_strv_builder_new();
    g_autoptr(qm_attached) a = g_new0(qm_attached, 1);
    g_autofree char *uuid = read_text(sys, device, "dm/uuid");

    a->name = g_strdup(path);
    if (uuid != NULL && g_str_has_prefix(uuid, MULTIPATH)) {
        a->map = read_text(sys, device, "dm/name");
        add_slaves(a, paths, sys, device);
    } else if (is_scsi_disk(sys, device)) {
        add_path(a, paths, sys, device);
    } else {
        return unsuitable(path, kind_of(sys, device, uuid), error);
    }
    a->paths = g_strv_builder_end(paths);
    if (a->paths[0] == NULL && a->broken == 0)
        return unsuitable(path, "not on SCSI", error);
    *ret = g_steal_pointer(&a);
    return true;
}

bool
qm__attached_find(const char *path, qm_attached **ret, GError **error)
{
    g_autofree char *link = NULL, *target = NULL, *device = NULL;
    struct stat st;

    if (qm__path_stat(path, &st) < 0)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "%s is not on this host: %s",
                        path, g_strerror(errno));
    if (!S_ISBLK(st.st_mode))
        return unsuitable(path, "not a block device", error);
    link = g_strdup_printf("/sys/dev/block/%u:%u", major(st.st_rdev),
                           minor(st.st_rdev));
    target = g_file_read_link(link, error);
    if (target == NULL)
        return false;
    device = g_path_get_basename(target);
    return qm__attached_read(SYS, device, path, ret, error);
}

bool
qm__attached_is_lun(const char *path)
{
    g_autoptr(qm_attached) a = NULL;

    return path != NULL && qm__attached_find(path, &a, NULL);
}
