/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/mounts.h"
#include "disk-host.h"
#include "domain/error-policy.h"
#include "remote-disks.h"
#include "storage/nfs-mount.h"
#include "vm-busy.h"
#include "vm-internal.h"
#include "vm-room.h"

/* NULL: it is not on a shared file system. */
static char *
remote_path(const qm_disk_host *host, const xmlNode *source)
{
    g_autofree char *path = qm__walk_get(source, "file");
    g_autofree char *pool = qm__walk_get(source, "pool");
    g_autofree char *volume = qm__walk_get(source, "volume");
    g_autoptr(qm_mount) mount = NULL;

    if (path == NULL && pool != NULL && volume != NULL &&
        !host->volume_path(host, pool, volume, &path, NULL))
        return NULL;
    if (path != NULL)
        mount = qm__remote_mount(path);
    return mount != NULL ? g_steal_pointer(&path) : NULL;
}

static bool
is_on_nfs(char *path)
{
    g_autoptr(GPtrArray) paths = g_ptr_array_new(), mounts = NULL;

    g_ptr_array_add(paths, path);
    mounts = qm__nfs_mounts(paths);
    return mounts->len > 0;
}

/* Their <disk> elements.  A deleted ISO image must not pause a guest.  @paths
 * gets their files. */
static GPtrArray *
find_disks(xmlDoc *doc, const char *uri, int64_t deadline, GPtrArray *paths)
{
    xmlNode *devices = qm__walk_child(xmlDocGetRootElement(doc), "devices");
    qm_disk_host host = qm__disk_host(uri, deadline);
    GPtrArray *disks = g_ptr_array_new();

    for (xmlNode *n = xmlFirstElementChild(devices); n != NULL;
         n = xmlNextElementSibling(n)) {
        const xmlNode *source = qm__walk_child(n, "source");
        char *path;

        if (qm__walk_is(n, "disk") && !qm__walk_has(n, "device", "cdrom") &&
            !qm__walk_has(n, "device", "floppy") && source != NULL &&
            (path = remote_path(&host, source)) != NULL) {
            g_ptr_array_add(disks, n);
            g_ptr_array_add(paths, path);
        }
    }
    return disks;
}

char *
qm__remote_disks_pause_on_error(const char *uri, const char *xml,
                                int64_t deadline)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(GPtrArray) paths = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(GPtrArray) disks = NULL;

    if (!qm__walk_parse(xml, "the domain XML", &doc, NULL))
        return NULL; /* libvirt will report it */
    disks = find_disks(doc, uri, deadline, paths);
    for (guint i = 0; i < disks->len; i++) {
        xmlNode *driver = qm__error_policy_add(disks->pdata[i]);

        /* Other file systems may not support O_DIRECT. */
        if (is_on_nfs(paths->pdata[i]))
            qm__error_policy_bypass_cache(driver);
    }
    return disks->len > 0 ? qm__walk_text(doc, xmlDocGetRootElement(doc))
                          : NULL;
}

static bool
has_cache_mode(const xmlNode *disk, const char *mode)
{
    const xmlNode *driver = qm__walk_child(disk, "driver");

    return driver != NULL && qm__walk_has(driver, "cache", mode);
}

bool
qm__vm_remote_disks(qm_vm *vm, int64_t deadline, qm_remote_disks *ret,
                    GError **error)
{
    g_autofree char *xml = NULL, *names = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(GPtrArray) paths = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(GPtrArray) disks = NULL;
    g_auto(GStrv) failed = NULL;
    guint n_failed = 0;

    if (!qm__vm_failed_disks(vm, deadline, &names, error) ||
        !qm__vm_live_xml(vm, deadline, &xml, error) ||
        !qm__walk_parse(xml, "the domain XML", &doc, error))
        return false;
    failed = g_strsplit(names != NULL ? names : "", ", ", 0);
    disks = find_disks(doc, vm->uri, deadline, paths);
    *ret = (qm_remote_disks){0};
    for (guint i = 0; i < disks->len; i++) {
        const xmlNode *disk = disks->pdata[i];
        g_autofree char *name =
            qm__walk_get(qm__walk_child(disk, "target"), "dev");

        n_failed += g_strv_contains((const char *const *) failed, name);
        if (qm__walk_child(disk, "readonly") != NULL)
            continue;
        ret->cached |= !has_cache_mode(disk, "none") &&
                       !has_cache_mode(disk, "directsync");
        ret->unflushed |= has_cache_mode(disk, "unsafe");
    }
    ret->failed = n_failed > 0 && n_failed == g_strv_length(failed);
    return true;
}

bool
qm__vm_waits_for_server(qm_vm *vm, int64_t deadline)
{
    qm_remote_disks disks;

    return qm__vm_remote_disks(vm, deadline, &disks, NULL) && disks.failed &&
           !disks.cached;
}
