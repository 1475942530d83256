/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * QEMU completes a guest's requests when it pauses it, and nothing can cancel
 * that.  So a migration does not begin while a disk hangs.
 */
#include "config.h"
#include "engine-private.h"
#include "engine-direct.h"
#include "guest/disk-host.h"
#include "guest/vm-ping.h"
#include "vm-layers.h"

#define ANSWER_TIME (5 * QM_S)

/* A gate reports the state of its own session. */
static bool
is_gated(const qm_engine *e, const qm_layer *layer)
{
    return layer->lun != NULL && !qm__disk_is_direct(e, layer->target);
}

/* Other errors are the guest's business, and do not hold up a pause. */
static bool
hangs(qm_engine *e, const qm_layer *layer)
{
    qm_disk_host host = qm__disk_host(
        e->params.hypervisor, MIN(qm__deadline_in(ANSWER_TIME), e->t.work));
    g_autoptr(GError) why = NULL;
    bool answered = true;

    if (qm__disk_ping(layer, &host, &why))
        return false;
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED))
        return g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT);
    g_clear_error(&why);
    if (!qm__vm_ping_disk(e->vm, layer->target, host.deadline,
                          qm__engine_call(e, e->t.end) + ANSWER_TIME, &answered,
                          &why))
        qm__engine_report(e, "disks", "disk %s is not checked: %s",
                          layer->target, why->message);
    return !answered;
}

bool
qm__disks_respond(qm_engine *e, GError **error)
{
    qm_disk_host host =
        qm__disk_host(e->params.hypervisor, qm__engine_call(e, e->t.work));
    g_autoptr(GPtrArray) layers = NULL;

    if (!qm__vm_layers(e->xml, e->sources, true, &layers, error))
        return false;
    for (guint i = 0; i < layers->len; i++) {
        qm_layer *layer = layers->pdata[i];

        if (layer->pool != NULL && layer->path == NULL)
            (void) host.volume_path(&host, layer->pool, layer->volume,
                                    &layer->path,
                                    NULL); /* else QEMU is asked */
        if (is_gated(e, layer) || !hangs(e, layer))
            continue;
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "disk %s (%s) does not respond, and the guest would freeze "
                    "during the migration: repair the storage first",
                    layer->target, layer->name);
        return false;
    }
    return true;
}
