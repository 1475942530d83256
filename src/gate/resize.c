/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A LUN that grows while it is served.  NBD tells a size in its handshake only.
 * So a client that shall learn of a new one is disconnected: it comes back, is
 * told, and sends again what was not answered.  QEMU does that by itself if it
 * was started with a reconnect delay; otherwise its guest has to stand still.
 * A guest whose queues are served here is told, and sees it at once.
 */
#include "config.h"
#include <inttypes.h>
#include "base/fail.h"
#include "gate.h"

static void
on_size(void *opaque, const qm_scsi_status *status, uint64_t size)
{
    gate *g = opaque;
    g_autoptr(GError) error = NULL;

    g->measuring = false;
    if (status->result != QM_SCSI_GOOD) {
        (void) queue_interrupted(g, status); /* else it is told below */
        g_set_error(&error, QM_ERROR, QM_ERROR_LOST,
                    "disk %s: the target does not report its size",
                    g->settings->disk);
    } else if (size < g->info.size) {
        g_set_error(&error, QM_ERROR, QM_ERROR_MISMATCH,
                    "disk %s: its LUN has shrunk, from %" PRIu64 " to %" PRIu64
                    " bytes: the data beyond that is lost",
                    g->settings->disk, g->info.size, size);
    } else {
        g->info.size = g->export.size = size;
        clients_resized(g, g->renew);
    }
    gate_tell(g, GATE_MEASURE_ENDED, error);
}

bool
gate_measure(gate *g, bool renew, GError **error)
{
    if (g->measuring)
        return qm__fail(error, QM_ERROR_BUSY,
                        "disk %s: a size query is already in progress",
                        g->settings->disk);
    g->renew = renew;
    g->measuring = g->lun != NULL && !g->lost && !g->doubt &&
                   g->fence_reason == NULL &&
                   qm__lun_measure(g->lun, on_size, g);
    return g->measuring ||
           qm__fail(error, QM_ERROR_LOST, "disk %s: its target is unreachable",
                    g->settings->disk);
}
