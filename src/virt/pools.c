/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt lists a pool's volumes when the pool starts, so it does not know one
 * that another node has created since.  Only directory pools are started:
 * other types mount file systems, log in or activate volumes exclusively.
 */
#include "config.h"
#include <string.h>
#include "base/xml-walk.h"
#include "pools.h"
#include "vm-internal.h"
#include "descriptions.h"

static bool
is_directory(virStoragePoolPtr pool)
{
    g_autofree char *xml = virStoragePoolGetXMLDesc(pool, 0);
    qm_pool_description p = qm__pool_describe(xml);

    g_free(p.dir);
    return p.startable;
}

static void
prepare(virConnectPtr conn, const xmlNode *source)
{
    g_autofree char *pool_name = qm__walk_get(source, "pool");
    g_autofree char *name = qm__walk_get(source, "volume");
    g_autoptr(virStoragePool) pool = NULL;
    g_autoptr(virStorageVol) volume = NULL;

    if (pool_name == NULL || name == NULL ||
        (pool = virStoragePoolLookupByName(conn, pool_name)) == NULL)
        return;
    if (virStoragePoolIsActive(pool) == 0 && is_directory(pool))
        (void) virStoragePoolCreate(pool, 0);
    volume = virStorageVolLookupByName(pool, name);
    if (volume == NULL)
        (void) virStoragePoolRefresh(pool, 0);
}

static bool
run_prepare(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *devices;

    if (!qm__walk_parse(args->in, "the domain's XML", &doc, error))
        return false;
    devices = qm__walk_child(xmlDocGetRootElement(doc), "devices");
    for (xmlNode *n = devices; n != NULL; n = qm__walk_next(devices, n))
        if (qm__walk_is(n, "source"))
            prepare(conn, n);
    return true;
}

/* On a connection of its own, which a pool that hangs may block. */
void
qm__pools_prepare(const char *uri, const char *xml, int64_t deadline)
{
    static const qm__vm_op op = {"refreshing its pools", run_prepare, 0};
    static const uint8_t no_vm[QM_UUID_LEN];
    g_autoptr(qm_vm) vm = NULL;

    if (strstr(xml, "volume") != NULL &&
        qm__vm_open(uri, no_vm, deadline, &vm, NULL))
        (void) qm__vm_call(vm, &op, xml, deadline, NULL, NULL, NULL);
}
