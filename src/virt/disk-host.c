/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each lookup has its own libvirt connection: one that hangs must not block the
 * calls that start or stop a guest.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <libvirt/virterror.h>
#include "descriptions.h"
#include "disk-host.h"
#include "vm-internal.h"
#include "base/fail.h"
#include "base/secret.h"
#include "base/url.h"

#define LOOKUP "looking up a storage volume"

static const uint8_t no_vm[QM_UUID_LEN];

static bool
get_secret(const qm_disk_host *host, const char *name, char **ret_value,
           GError **error)
{
    g_autoptr(qm_vm) vm = NULL;

    return qm__vm_open(host->uri, no_vm, host->deadline, &vm, error) &&
           qm__vm_secret(vm, name, host->deadline, ret_value, error);
}

/* A volume that another node created is unknown until the pool is refreshed. */
static virStorageVolPtr
find_volume(virStoragePoolPtr pool, const char *name)
{
    virStorageVolPtr volume = virStorageVolLookupByName(pool, name);

    if (volume == NULL && virStoragePoolRefresh(pool, 0) == 0)
        volume = virStorageVolLookupByName(pool, name);
    return volume;
}

/* The path that a missing volume of a pool of files had; else NULL. */
static char *
former_path(virStoragePoolPtr pool, const char *name)
{
    g_autofree char *xml = virStoragePoolGetXMLDesc(pool, 0);
    qm_pool_description p = qm__pool_describe(xml);
    g_autofree char *dir = p.dir;

    return dir != NULL && !p.devices ? g_build_filename(dir, name, NULL) : NULL;
}

/* args->in: "POOL/VOLUME"; a pool's name has no slash. */
static bool
run_volume_path(qm_vm *vm, virConnectPtr conn, qm__vm_args *args,
                GError **error)
{
    g_auto(GStrv) names = g_strsplit(args->in, "/", 2);
    g_autoptr(virStoragePool) pool = virStoragePoolLookupByName(conn, names[0]);
    g_autoptr(virStorageVol) volume =
        pool != NULL ? find_volume(pool, names[1]) : NULL;
    g_autofree char *path =
        volume != NULL ? virStorageVolGetPath(volume) : NULL;

    if (path == NULL && virGetLastErrorCode() == VIR_ERR_NO_STORAGE_VOL) {
        g_autoptr(GError) why = NULL;

        (void) qm__vm_failed(vm, LOOKUP, &why); /* the next call resets it */
        args->out = former_path(pool, names[1]);
        return args->out != NULL || qm__propagate(error, &why);
    }
    if (path != NULL && g_path_is_absolute(path))
        args->out = g_strdup(path);
    return path != NULL || qm__vm_failed(vm, LOOKUP, error);
}

static bool
get_volume_path(const qm_disk_host *host, const char *pool, const char *volume,
                char **ret_path, GError **error)
{
    static const qm__vm_op op = {.what = LOOKUP, .run = run_volume_path};
    g_autofree char *name = g_strconcat(pool, "/", volume, NULL);
    g_autoptr(qm_vm) vm = NULL;

    return qm__vm_open(host->uri, no_vm, host->deadline, &vm, error) &&
           qm__vm_call(vm, &op, name, host->deadline, ret_path, NULL, error);
}

qm_disk_host
qm__disk_host(const char *uri, int64_t deadline)
{
    return (qm_disk_host){uri, deadline, get_secret, get_volume_path};
}

bool
qm__host_open_vault(const char *address, const qm_disk_host *host,
                    qm_vault **ret_vault, GError **error)
{
    qm_vault_params params = {.url = address};
    g_autoptr(qm_url) url = NULL;
    g_autoptr(qm_secret_text) secret = NULL;

    if (!qm_url_parse(address, &url, error) ||
        (url->user != NULL &&
         !host->secret(host, qm__url_secret_name(url), &secret, error)))
        return false;
    params.chap_secret = secret;
    return qm_vault_open(&params, host->deadline, ret_vault, error);
}
