/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Asks the image, so the answer is the same on every node.
 */
#include "config.h"
#include "base/timeouts.h"
#include "disk/rbd.h"
#include "vault/vm-disks.h"
#include "virt/disk-host.h"
#include "rbd-report.h"

#define ANSWER_TIME (5 * QM_S)

static void
free_report(gpointer data)
{
    qm_rbd_report *r = data;

    g_free(r->disk);
    g_free(r->unfenced);
    g_free(r);
}

static bool
has_owner_client(const GArray *clients, const qm_record *record)
{
    for (guint i = 0; i < clients->len; i++) {
        const qm_rbd_client *c = &g_array_index(clients, qm_rbd_client, i);

        if (c->generation == record->generation)
            return true;
    }
    return false;
}

static bool
inspect(const qm_disk *layer, const qm_disk_host *host, const qm_record *record,
        qm_rbd_report *r, GError **error)
{
    g_autoptr(qm_ceph) image = NULL;
    g_autoptr(GArray) clients = NULL;
    g_autofree char *version = NULL;

    if (!qm__rbd_connect(layer, host, &image, error) ||
        !qm__rbd_clients_read(image, host->deadline, &clients, &version, error))
        return false;
    /* Only doctor's advice depends on it. */
    (void) qm__rbd_count_blocklist(image, host->deadline, &r->blocklist, NULL);
    if ((record->state != QM_STATE_RUNNING &&
         record->state != QM_STATE_SAVING) ||
        has_owner_client(clients, record))
        return true;
    return qm__rbd_may_blocklist(image, host->deadline, error) &&
           qm__refuse(error,
                      "%s has not recorded its QEMU's Ceph client; it may run "
                      "an earlier release, or lack librbd1",
                      record->owner.name);
}

GPtrArray *
qm__rbd_reports(const qm_op_context *ctx, const char *hypervisor,
                const char *xml, const qm_source_note *sources,
                const qm_record *record)
{
    GPtrArray *reports = g_ptr_array_new_with_free_func(free_report);
    qm_disk_host host =
        qm__disk_host(ctx->connect != NULL ? ctx->connect : hypervisor, 0);
    g_autoptr(GPtrArray) layers = NULL;

    if (!qm__vm_disks(xml, sources,
                      record->state != QM_STATE_OFF ? QM_DISKS_PLUGGED
                                                    : QM_DISKS_BOOT,
                      &layers, NULL))
        return reports;
    for (guint i = 0; i < layers->len; i++) {
        const qm_disk *layer = layers->pdata[i];
        g_autoptr(GError) why = NULL;
        qm_rbd_report *r;

        if (!qm__rbd_is_fenceable(layer))
            continue;
        r = g_new0(qm_rbd_report, 1);
        r->disk = g_strdup(layer->target);
        host.deadline = MIN(qm__op_deadline(ctx), qm__deadline_in(ANSWER_TIME));
        if (!inspect(layer, &host, record, r, &why))
            r->unfenced = g_strdup(why->message);
        g_ptr_array_add(reports, r);
    }
    return reports;
}

unsigned
qm__rbd_reports_fenced(const GPtrArray *reports)
{
    unsigned n = 0;

    for (guint i = 0; reports != NULL && i < reports->len; i++)
        n += ((const qm_rbd_report *) reports->pdata[i])->unfenced == NULL;
    return n;
}
