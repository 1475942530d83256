/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker knows whether a VM runs.  The vault names its last owner until
 * another node has started it.
 */
#include "config.h"
#include "cluster-status.h"
#include "hints/storage-word.h"
#include "pacemaker/cluster.h"
#include "pacemaker/placement.h"
#include "rating/uplinks.h"
#include "outage.h"

/* The vault, which names the owner, may be unreadable for the same reason. */
qm_guest_health
qm__vm_stall(GHashTable *health, const char *resource, char **ret_text)
{
    qm_guest_health kind = QM_GUEST_UNKNOWN;
    GHashTableIter i;
    gpointer report;

    if (health == NULL || resource == NULL)
        return kind;
    g_hash_table_iter_init(&i, health);
    while (kind == QM_GUEST_UNKNOWN &&
           g_hash_table_iter_next(&i, NULL, &report))
        kind = qm__health_report_stall(report, resource, g_get_real_time(),
                                       ret_text);
    return kind;
}

/* The report of a pause outlasts a restart by some seconds, so its generation
 * counts.  A stop can be postponed on any node, also on a former owner. */
qm_guest_health
qm__vm_health(GHashTable *health, const qm_vm_report *look)
{
    qm_guest_health stall = qm__vm_stall(health, look->target->resource, NULL);

    if (stall == QM_GUEST_NO_STORAGE || health == NULL || look->error != NULL ||
        look->target->resource == NULL)
        return stall;
    if (look->record.state != QM_STATE_RUNNING)
        return look->record.state == QM_STATE_SAVING ? stall : QM_GUEST_UNKNOWN;
    return qm__health_report_find(
        g_hash_table_lookup(health, look->record.owner.name),
        look->target->resource, look->record.generation, g_get_real_time());
}

static gboolean
awaits_storage(gpointer node, gpointer report, gpointer resource)
{
    return qm__health_report_awaits_storage(report, resource,
                                            g_get_real_time());
}

bool
qm__vm_awaits_storage(GHashTable *health, const char *resource)
{
    return health != NULL && resource != NULL &&
           g_hash_table_find(health, awaits_storage, (gpointer) resource) !=
               NULL;
}

/* As its node's gates report it. */
static const char *
storage_of(const qm_snapshot *scene, const qm_vm_report *look)
{
    if (look->error != NULL || look->dom == NULL ||
        look->dom->disks->len == 0 || look->record.state != QM_STATE_RUNNING)
        return NULL;
    return qm__storage_name(
        qm__storage_find(qm__told_get(scene->told, look->record.owner.name,
                                      QM_ATTRIBUTE_STORAGE, NULL),
                         look->target->resource));
}

static void
read_reports(const qm_snapshot *scene, const qm_vm_report *look,
             qm_vm_status *status)
{
    const char *resource = look->target->resource;

    status->storage = storage_of(scene, look);
    if (status->down != NULL) {
        status->down->awaits_storage =
            qm__vm_awaits_storage(scene->health, resource);
        return;
    }
    status->health = qm__vm_health(scene->health, look);
    if (status->health >= QM_GUEST_IO_ERROR)
        (void) qm__vm_stall(scene->health, resource, &status->stall);
    status->failover = qm__failover_status_new(scene, resource);
    if (status->failover != NULL)
        status->no_carrier =
            qm__uplinks_problem(scene->told, status->failover->owner, resource);
}

void
qm__vm_status_read(const qm_snapshot *scene, const qm_vm_report *look,
                   int64_t deadline, qm_vm_status *ret)
{
    const char *resource = look->target->resource;
    const qm_status_rsc *n = qm__status_primitive(scene->monitor, resource);

    *ret = (qm_vm_status){.down = qm__outage_new(scene->cib, scene->monitor,
                                                 resource, look->failures)};
    if (resource != NULL && scene->told != NULL)
        read_reports(scene, look, ret);
    if (ret->down != NULL)
        qm__outage_complete(ret->down, look->error == NULL ? &look->info : NULL,
                            deadline);
    if (n == NULL)
        return;
    ret->known = true;
    ret->wanted = qm__status_is_wanted(n);
    ret->doing = g_strdup(n->doing);
    if (ret->doing != NULL)
        ret->doing[0] = g_ascii_tolower(ret->doing[0]);
}

GArray *
qm__vm_statuses_read(const qm_op_context *ctx, const qm_snapshot *scene,
                     const GPtrArray *vms)
{
    GArray *statuses = qm__items_new(sizeof(qm_vm_status),
                                     (GDestroyNotify) qm__vm_status_clear);

    QM_EACH_IN (const qm_vm_report, vm, vms) {
        qm_vm_status status;

        qm__vm_status_read(scene, vm, qm__op_deadline(ctx), &status);
        g_array_append_val(statuses, status);
    }
    return statuses;
}

bool
qm__vm_status_is_same(const qm_vm_status *a, const qm_vm_status *b)
{
    return a->down == NULL && b->down == NULL && a->known == b->known &&
           a->wanted == b->wanted && g_strcmp0(a->doing, b->doing) == 0 &&
           g_strcmp0(a->storage, b->storage) == 0 && a->health == b->health &&
           g_strcmp0(a->stall, b->stall) == 0 &&
           g_strcmp0(a->no_carrier, b->no_carrier) == 0 &&
           qm__failover_status_equal(a->failover, b->failover);
}

void
qm__vm_status_clear(qm_vm_status *standing)
{
    g_clear_pointer(&standing->down, qm__outage_free);
    g_clear_pointer(&standing->doing, g_free);
    g_clear_pointer(&standing->stall, g_free);
    g_clear_pointer(&standing->no_carrier, g_free);
    g_clear_pointer(&standing->failover, qm__failover_status_free);
}
