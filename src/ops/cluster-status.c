/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker knows whether a VM runs.  The vault names its last owner until
 * another node has started it.
 */
#include "config.h"
#include "cluster-status.h"
#include "hints/storage-word.h"
#include "pacemaker/cib-read.h"
#include "pacemaker/cib.h"
#include "pacemaker/placement.h"

bool
qm__snapshot_read(const qm_op_context *ctx, qm_snapshot *ret, GError **error)
{
    *ret = (qm_snapshot){.storage = g_hash_table_new_full(
                             g_str_hash, g_str_equal, g_free, g_free)};
    if (qm__cib_load(qm__op_deadline(ctx), &ret->cib_doc, &ret->cib, error) &&
        qm__status_load(qm__op_deadline(ctx), &ret->monitor_doc, &ret->monitor,
                        error))
        return true;
    qm__snapshot_clear(ret);
    return false;
}

void
qm__snapshot_clear(qm_snapshot *scene)
{
    g_clear_pointer(&scene->cib_doc, xmlFreeDoc);
    g_clear_pointer(&scene->monitor_doc, xmlFreeDoc);
    g_clear_pointer(&scene->storage, g_hash_table_unref);
    scene->cib = scene->monitor = NULL;
}

/* As its node's gates report it; cached per node. */
static const char *
storage_of(const qm_snapshot *scene, const qm_vm_report *look)
{
    const char *node = look->record.owner.name;
    gpointer told;

    if (scene->cib == NULL || look->error != NULL || look->dom == NULL ||
        look->dom->disks->len == 0 || look->record.state != QM_STATE_RUNNING)
        return NULL;
    if (!g_hash_table_lookup_extended(scene->storage, node, NULL, &told)) {
        told = qm__cib_transient(scene->cib, node, QM_ATTRIBUTE_STORAGE);
        g_hash_table_insert(scene->storage, g_strdup(node), told);
    }
    return qm__storage_name(qm__storage_find(told, look->target->resource));
}

void
qm__vm_status_read(const qm_snapshot *scene, const qm_vm_report *look,
                   int64_t deadline, qm_vm_status *ret)
{
    const char *resource = look->target->resource;
    const xmlNode *n = scene->monitor != NULL && resource != NULL
                           ? qm__walk_find(scene->monitor, "resource", resource)
                           : NULL;

    *ret = (qm_vm_status){.down = qm__outage_new(scene->cib, scene->monitor,
                                                 resource, look->failures)};
    if (resource != NULL)
        ret->storage = storage_of(scene, look);
    if (ret->down != NULL)
        qm__outage_complete(ret->down, look->error == NULL ? &look->info : NULL,
                            deadline);
    if (n == NULL)
        return;
    ret->known = true;
    ret->wanted = !qm__walk_has(n, "target_role", "Stopped");
    ret->doing = qm__placement_under_way(n);
    if (ret->doing != NULL)
        ret->doing[0] = g_ascii_tolower(ret->doing[0]);
}

bool
qm__vm_status_is_same(const qm_vm_status *a, const qm_vm_status *b)
{
    return a->down == NULL && b->down == NULL && a->known == b->known &&
           a->wanted == b->wanted && g_strcmp0(a->doing, b->doing) == 0 &&
           g_strcmp0(a->storage, b->storage) == 0;
}

void
qm__vm_status_clear(qm_vm_status *standing)
{
    g_clear_pointer(&standing->down, qm__outage_free);
    g_clear_pointer(&standing->doing, g_free);
}
