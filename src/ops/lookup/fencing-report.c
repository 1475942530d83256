/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Asks the image, so the answer is the same on every node.
 */
#include "config.h"
#include "base/timeouts.h"
#include "vault/vm-disks.h"
#include "virt/disk-host.h"
#include "fencing-report.h"

#define ANSWER_TIME (5 * QM_S)

static void
free_report(gpointer data)
{
    qm_fencing_report *r = data;

    g_free(r->disk);
    g_free(r->kind);
    g_free(r->unfenced);
    g_free(r);
}

GPtrArray *
qm__fencing_reports(const qm_op_context *ctx, const char *hypervisor,
                    const char *xml, const qm_source_note *sources,
                    const qm_record *record)
{
    GPtrArray *reports = g_ptr_array_new_with_free_func(free_report);
    qm_disk_host host =
        qm__disk_host(ctx->connect != NULL ? ctx->connect : hypervisor, 0);
    g_autoptr(GPtrArray) layers = NULL;
    bool runs =
        record->state == QM_STATE_RUNNING || record->state == QM_STATE_SAVING;
    const qm_disk_owner owner = {runs ? record->owner.name : NULL,
                                 record->generation};

    if (!qm__vm_disks(xml, sources,
                      record->state != QM_STATE_OFF ? QM_DISKS_PLUGGED
                                                    : QM_DISKS_BOOT,
                      &layers, NULL))
        return reports;
    QM_EACH_IN (const qm_disk, layer, layers) {
        const qm_disk_ops *type = qm__disk_type(layer);
        g_autoptr(GError) why = NULL;
        qm_fencing_report *r;

        if (type->check_fencing == NULL || layer->use != QM_USE_EXCLUSIVE)
            continue;
        r = g_new0(qm_fencing_report, 1);
        r->disk = g_strdup(layer->target);
        r->kind = g_strdup(layer->kind);
        host.deadline = MIN(qm__op_deadline(ctx), qm__deadline_in(ANSWER_TIME));
        if (!type->check_fencing(layer, &host, &owner, &r->blocklist, &why))
            r->unfenced = g_strdup(why->message);
        g_ptr_array_add(reports, r);
    }
    return reports;
}

unsigned
qm__fencing_reports_fenced(const GPtrArray *reports)
{
    unsigned n = 0;

    QM_EACH_IN (const qm_fencing_report, r, reports)
        n += r->unfenced == NULL;
    return n;
}
