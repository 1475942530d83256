/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Gives up a LUN that the VM no longer uses. */
#include "config.h"
#include "base/secret.h"
#include "base/url.h"
#include "engine/engine-private.h"
#include "lun-release.h"
#include "storage/scsi/reservation.h"
#include "gate-client.h"

/* Whoever uses the LUN next need not know of this VM. */
bool
qm__disk_release(qm_engine *e, const qm_disk *disk, GError **error)
{
    uint16_t node_id = (uint16_t) qm__cluster_self(e->cluster)->id;
    int64_t deadline = qm__engine_call(e, e->t.end);
    const char *name = qm__url_secret_name(disk->url);
    qm_lun_params params = {
        .url = disk->url, .nexus = QM_NEXUS_WRITER, .node_id = node_id};
    g_autoptr(qm_secret_text) secret = NULL;

    if (disk->url->user != NULL &&
        !qm__vm_secret(e->vm, name, deadline, &secret, error))
        return false;
    params.chap_secret = secret;
    return qm__pr_give_up(&params, deadline, error);
}

void
qm__disk_retire(qm_engine *e, const qm_disk *disk)
{
    g_autoptr(GError) why = NULL;

    if (!qm__gate_stop(qm__engine_uuid(e), disk->target,
                       qm__engine_call(e, e->t.end), &why) ||
        !qm__engine_note(e, e->record.generation, &why) ||
        (!disk->read_only && !qm__disk_release(e, disk, &why)))
        qm__engine_report(e, "detach", "disk %s: its LUN is still reserved: %s",
                          disk->target, why->message);
}
