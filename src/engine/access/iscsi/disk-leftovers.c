/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <unistd.h>
#include "base/share.h"
#include "disk-leftovers.h"
#include "engine/engine-private.h"
#include "engine/access/iscsi/lun-session.h"
#include "domain/iscsi/gates.h"
#include "lun-release.h"
#include "gate-client.h"

bool
qm__gate_is_link(const uint8_t *uuid, const char *alias)
{
    g_autofree char *socket = qm__gate_socket(uuid, alias);

    return g_file_test(socket, G_FILE_TEST_IS_SYMLINK);
}

bool
qm__disk_move_find_links(qm_engine *e, bool remove)
{
    bool found = false;

    for (guint i = 0;
         e->dom != NULL && i < e->dom->disks->len * QM_GATE_ALIASES; i++) {
        const qm_disk *disk = e->dom->disks->pdata[i / QM_GATE_ALIASES];
        g_autofree char *alias =
            qm__gate_alias(disk->target, i % QM_GATE_ALIASES);
        g_autofree char *link = qm__gate_socket(qm__engine_uuid(e), alias);

        if (!qm__gate_is_link(qm__engine_uuid(e), alias))
            continue;
        found = true;
        if (remove)
            (void) unlink(link);
    }
    return found;
}

void
qm__disk_move_release(qm_engine *e, const char *xml, const char *target)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(GError) why = NULL;
    const qm_disk *disk;

    if (qm__domxml_parse(xml, &dom, NULL) &&
        (disk = qm__gated_disk(dom, target)) != NULL &&
        !qm__disk_release(e, disk, &why))
        qm__engine_report(e, "move-disk", "LUN %d of %s is still reserved: %s",
                          disk->url->lun, disk->url->iqn, why->message);
}

void
qm__disk_move_discard(qm_engine *e, const qm_disk_journal *j)
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    qm_gate_status status;

    if (j->created != NULL)
        (void) qm__path_unlink(j->created); /* libvirt may have done it */
    if (j->alias == NULL)
        return;
    if (!qm__gate_get_status(qm__engine_uuid(e), j->alias, deadline, &status,
                             NULL))
        status.state = QM_GATE_FENCED;
    (void) qm__gate_kill(qm__engine_uuid(e), j->alias, deadline, NULL);
    if (status.state != QM_GATE_STANDBY) /* else it may be another's */
        qm__disk_move_release(e, j->after, j->target);
}

/* Once the switch has begun, the copy may be the VM's disk. */
void
qm__disk_move_forget(qm_engine *e)
{
    g_autoptr(qm_disk_journal) j = qm__disk_journal_read(qm__engine_uuid(e));

    (void) qm__disk_move_find_links(e, true);
    if (j == NULL)
        return;
    if (j->alias != NULL && j->switching)
        (void) qm__gate_kill(qm__engine_uuid(e), j->alias,
                             qm__engine_call(e, e->t.end), NULL);
    else if (j->alias != NULL)
        qm__disk_move_discard(e, j);
    else if (j->created != NULL)
        qm__engine_report(e, "move-disk",
                          "the move of disk %s to %s was interrupted",
                          j->target, j->created);
    qm__disk_journal_remove(qm__engine_uuid(e));
}
