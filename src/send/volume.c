/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <libvirt/virterror.h>
#include "virt/descriptions.h"
#include "volume.h"

static void
free_pool(void *data)
{
    send_pool *p = data;

    g_free(p->name);
    g_free(p->dir);
    g_free(p);
}

/* --- pools --------------------------------------------------------------- */

/* Of a pool that can be used; else NULL. */
static char *
directory_of(virStoragePoolPtr pool, bool *ret_devices)
{
    g_autofree char *xml = virStoragePoolGetXMLDesc(pool, 0);
    qm_pool_description p = qm__pool_describe(xml);

    *ret_devices = p.devices;
    return p.dir;
}

static void
add_pool(GPtrArray *found, virStoragePoolPtr pool)
{
    bool devices;
    char *dir = directory_of(pool, &devices);
    virStoragePoolInfo info = {0};
    send_pool *p;

    if (dir == NULL)
        return;
    p = g_new0(send_pool, 1);
    p->name = g_strdup(virStoragePoolGetName(pool));
    p->dir = dir;
    p->devices = devices;
    p->active = virStoragePoolIsActive(pool) > 0;
    if (p->active) {
        /* What others have put there since; fails while something is
         * uploaded. */
        (void) virStoragePoolRefresh(pool, 0);
        if (virStoragePoolGetInfo(pool, &info) == 0)
            p->space = info.available;
    }
    g_ptr_array_add(found, p);
}

bool
send_pools(const send_host *host, GPtrArray **ret, GError **error)
{
    virStoragePoolPtr *list = NULL;
    int n = virConnectListAllStoragePools(host->conn, &list, 0);
    GPtrArray *found;

    if (n < 0)
        return send_failed(host, "listing storage pools", error);
    found = g_ptr_array_new_with_free_func(free_pool);
    for (int i = 0; i < n; i++) {
        add_pool(found, list[i]);
        (void) virStoragePoolFree(list[i]);
    }
    free(list);
    *ret = found;
    return true;
}

char *
send_pool_name(const char *dir)
{
    return g_strdelimit(g_strconcat("quickmig", dir, NULL), "/", '-');
}

static bool
create_pool(const send_host *host, const char *name, const char *dir,
            unsigned flags, GError **error)
{
    g_autofree char *xml = g_markup_printf_escaped(
        "<pool type='dir'><name>%s</name><target><path>%s</path></target>"
        "</pool>",
        name, dir);
    g_autoptr(virStoragePool) old =
        virStoragePoolLookupByName(host->conn, name);
    g_autoptr(virStoragePool) pool = NULL;

    if (old != NULL && virStoragePoolIsActive(old) > 0)
        return true; /* of a move that was cut off */
    pool = virStoragePoolCreateXML(host->conn, xml, flags);
    return pool != NULL || send_failed(host, "creating a storage pool", error);
}

bool
send_pool_make(const send_host *host, const char *name, const char *dir,
               GError **error)
{
    return create_pool(host, name, dir, VIR_STORAGE_POOL_CREATE_WITH_BUILD,
                       error);
}

void
send_pool_drop(const send_host *host, const char *name)
{
    g_autoptr(virStoragePool) pool =
        virStoragePoolLookupByName(host->conn, name);

    if (pool != NULL) /* it is gone at the next boot, at the latest */
        (void) virStoragePoolDestroy(pool);
}

static virStoragePoolPtr
find_pool(const send_host *host, const char *name, GError **error)
{
    virStoragePoolPtr pool = virStoragePoolLookupByName(host->conn, name);

    if (pool == NULL)
        (void) send_failed(host, "looking up a storage pool", error);
    return pool;
}

/* The margin covers the 5 % of an ext4 that only root can use. */
bool
send_pool_is_nearly_full(const send_host *host, const char *name,
                         uint64_t *ret_free)
{
    g_autoptr(virStoragePool) pool = find_pool(host, name, NULL);
    bool devices = false;
    g_autofree char *dir = pool != NULL ? directory_of(pool, &devices) : NULL;
    virStoragePoolInfo info;

    if (dir == NULL || devices || virStoragePoolRefresh(pool, 0) < 0 ||
        virStoragePoolGetInfo(pool, &info) < 0)
        return false;
    *ret_free = info.available;
    return info.available < info.capacity / 16;
}

/* --- volumes ------------------------------------------------------------- */

/* NULL without an error: there is none. */
static bool
find(const send_host *host, const char *pool_name, const char *name,
     virStorageVolPtr *ret, GError **error)
{
    g_autoptr(virStoragePool) pool = find_pool(host, pool_name, error);

    if (pool == NULL)
        return false;
    *ret = virStorageVolLookupByName(pool, name);
    return *ret != NULL || virGetLastErrorCode() == VIR_ERR_NO_STORAGE_VOL ||
           send_failed(host, "looking up a volume", error);
}

virStorageVolPtr
send_volume(const send_host *host, const char *pool, const char *name,
            GError **error)
{
    virStorageVolPtr volume = NULL;

    if (find(host, pool, name, &volume, error) && volume == NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "%s has no volume %s in its pool %s", host->name, name,
                    pool);
    return volume;
}

virStorageVolPtr
send_volume_at(const send_host *host, const char *path, GError **error)
{
    virStorageVolPtr volume = virStorageVolLookupByPath(host->conn, path);
    g_autofree char *dir = g_path_get_dirname(path);
    g_autofree char *name = g_path_get_basename(path);
    g_autofree char *pool = send_pool_name(dir);
    g_autoptr(virStoragePool) existing = NULL;

    if (volume != NULL)
        return volume;
    existing = virStoragePoolLookupByTargetPath(host->conn, dir);
    if (existing == NULL)
        return create_pool(host, pool, dir, 0, error)
                   ? send_volume(host, pool, name, error)
                   : NULL;
    if (virStoragePoolRefresh(existing, 0) == 0)
        return send_volume(host, virStoragePoolGetName(existing), name, error);
    (void) send_failed(host, "refreshing a storage pool", error);
    return NULL;
}

char *
send_volume_path(const send_host *host, const char *pool_name, const char *name)
{
    g_autoptr(virStorageVol) volume = send_volume(host, pool_name, name, NULL);
    g_autoptr(virStoragePool) pool = find_pool(host, pool_name, NULL);
    g_autofree char *dir = NULL;
    bool devices;

    if (volume != NULL)
        return virStorageVolGetPath(volume);
    dir = pool != NULL ? directory_of(pool, &devices) : NULL;
    return dir != NULL ? g_build_filename(dir, name, NULL) : NULL;
}

bool
send_volume_exists(const send_host *host, const char *pool, const char *name,
                   bool *ret, GError **error)
{
    g_autoptr(virStorageVol) volume = NULL;

    if (!find(host, pool, name, &volume, error))
        return false;
    *ret = volume != NULL;
    return true;
}

/* @options: further elements of <target>. */
static bool
create_volume(const send_host *host, const char *pool_name, const char *name,
              uint64_t size, const char *format, const char *options,
              GError **error)
{
    g_autofree char *head = NULL, *xml = NULL;
    unsigned attempts = 0;
    g_autoptr(virStoragePool) pool = find_pool(host, pool_name, error);
    g_autoptr(virStorageVol) volume = NULL;
    g_autofree char *what = g_strdup_printf("creating the volume %s", name);

    if (pool == NULL)
        return false;
    head = g_markup_printf_escaped(
        "<volume type='%s'><name>%s</name>"
        "<capacity unit='bytes'>%" PRIu64 "</capacity>"
        "<allocation unit='bytes'>%" PRIu64 "</allocation>"
        "<target><format type='%s'/><permissions><mode>0600</mode>"
        "</permissions>",
        format == NULL ? "block" : "file", name, size,
        format == NULL ? size : 0, format != NULL ? format : "raw");
    xml = g_strconcat(head, options, "</target></volume>", NULL);
    do
        volume = virStorageVolCreateXML(pool, xml, 0);
    while (volume == NULL && send_retry_luks(&attempts));
    return volume != NULL || send_failed(host, what, error);
}

bool
send_volume_make(const send_host *host, const char *pool, const char *name,
                 uint64_t size, const char *format, GError **error)
{
    return create_volume(host, pool, name, size, format, "", error);
}

bool
send_volume_make_for(const send_host *host, const send_copy *d, GError **error)
{
    const char *format = d->to->device ? NULL : d->from->format;
    g_autoptr(GString) options = g_string_new(d->to->luks_xml);
    const qm_qcow2_header *h = &d->header;

    /* libvirt may default to version 2, which has no bitmaps. */
    if (g_strcmp0(format, "qcow2") == 0) {
        g_string_append_printf(options,
                               "<compat>1.1</compat><features>%s%s</features>",
                               h->lazy_refcounts ? "<lazy_refcounts/>" : "",
                               h->extended_l2 ? "<extended_l2/>" : "");
        if (h->cluster_size > 0)
            g_string_append_printf(
                options, "<clusterSize unit='B'>%" PRIu32 "</clusterSize>",
                h->cluster_size);
    }
    return create_volume(host, d->to->pool, d->to->volume, d->from->capacity,
                         format, options->str, error);
}

bool
send_volume_move(const send_host *host, const char *from_pool, const char *from,
                 const char *to_pool, const char *to, GError **error)
{
    g_autofree char *xml =
        g_markup_printf_escaped("<volume><name>%s</name></volume>", to);
    g_autoptr(virStorageVol) original =
        send_volume(host, from_pool, from, error);
    g_autoptr(virStoragePool) pool =
        original != NULL ? find_pool(host, to_pool, error) : NULL;
    g_autoptr(virStorageVol) copy = NULL;

    if (pool == NULL)
        return false;
    copy = virStorageVolCreateXMLFrom(pool, xml, original, 0);
    return copy != NULL ? send_volume_drop(host, from_pool, from, error)
                        : send_failed(host, "cloning a volume", error);
}

bool
send_volume_drop(const send_host *host, const char *pool, const char *name,
                 GError **error)
{
    g_autoptr(virStorageVol) volume = NULL;
    g_autofree char *what = g_strdup_printf("deleting the volume %s", name);

    return find(host, pool, name, &volume, error) &&
           (volume == NULL || virStorageVolDelete(volume, 0) == 0 ||
            send_failed(host, what, error));
}

char *
send_mark_of(const send_host *host, virStorageVolPtr volume, GError **error)
{
    g_autofree char *xml = virStorageVolGetXMLDesc(volume, 0);
    g_auto(qm_volume_description) v = qm__volume_describe(xml);

    if (xml == NULL)
        (void) send_failed(host, "querying a volume", error);
    else if (v.mtime == NULL)
        g_set_error(
            error, QM_ERROR, QM_ERROR_UNSUPPORTED,
            "libvirt on %s does not report a volume's modification time",
            host->name);
    return g_strdup(v.mtime);
}

char *
send_volume_mark(const send_host *host, const char *pool, const char *name,
                 GError **error)
{
    g_autoptr(virStorageVol) volume = send_volume(host, pool, name, error);

    return volume != NULL ? send_mark_of(host, volume, error) : NULL;
}
