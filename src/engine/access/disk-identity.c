/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Is each disk's LUN the one that the VM ran on last?  Its address may lead to
 * another one: renumbered at the target, restored from elsewhere, a name used
 * again.  A memory image over other disks, or a boot that writes to somebody
 * else's, would be damage; so it is asked before the LUN is taken, and before
 * the record changes.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "vault/disk-note.h"
#include "engine/engine-private.h"
#include "storage/scsi/lun.h"
#include "engine/access/iscsi/gate-client.h"

bool
qm__disks_need_notes(qm_engine *e, GError **error)
{
    return e->disk_notes != NULL ||
           qm__disk_notes_read(e->vault, &e->disk_notes, error);
}

static qm_disk_note *
find_note(const qm_engine *e, const char *target)
{
    QM_EACH_ITEM (qm_disk_note, note, e->disk_notes)
        if (strcmp(note->target, target) == 0)
            return note;
    return NULL;
}

bool
qm__disk_is_known(const qm_engine *e, const qm_disk *disk)
{
    const qm_disk_note *was =
        e->disk_notes != NULL ? find_note(e, disk->target) : NULL;

    return was != NULL &&
           was->where == qm__disk_where(disk->url->iqn, disk->url->lun);
}

static bool
another_lun(const qm_engine *e, const qm_disk_note *was, const qm_disk_note *is,
            const char *lun, GError **error)
{
    return qm__fail(error, QM_ERROR_MISMATCH,
                    "another LUN than before; if its data was moved there: "
                    "quickmig vault edit %s --new-disks (%s has serial \"%s\", "
                    "%" PRIu64 " bytes; it was \"%s\", %" PRIu64 " bytes)",
                    qm_vault_get_info(e->vault)->name, lun, is->serial,
                    is->size, was->serial, was->size);
}

bool
qm__disk_compare(qm_engine *e, const qm_disk_note *is, const char *lun,
                 GError **error)
{
    qm_disk_note *was = find_note(e, is->target);

    if (was != NULL && was->where == is->where) {
        if (!qm__lun_same(was->serial, was->size, is->serial, is->size))
            return another_lun(e, was, is, lun, error);
        if (was->size == is->size)
            return true;
    }
    if (was != NULL)
        *was = *is;
    else
        g_array_append_val(e->disk_notes, *is);
    e->disks_new = true;
    return true;
}

bool
qm__disk_check_identity(qm_engine *e, const qm_disk *disk, int64_t deadline,
                        GError **error)
{
    qm_gate_status status;
    qm_disk_note is = {0};

    if (!qm__disks_need_notes(e, error) ||
        !qm__gate_get_status(qm__engine_uuid(e), disk->target, deadline,
                             &status, error))
        return false;
    g_strlcpy(is.target, disk->target, sizeof is.target);
    g_strlcpy(is.serial, status.serial, sizeof is.serial);
    is.size = status.size;
    is.where = qm__disk_where(disk->url->iqn, disk->url->lun);
    return qm__disk_compare(e, &is, status.lun, error);
}

void
qm__disk_has_grown(qm_engine *e, const qm_disk *disk, uint64_t size)
{
    qm_disk_note *was =
        e->disk_notes != NULL ? find_note(e, disk->target) : NULL;

    if (was == NULL || was->size >= size)
        return;
    was->size = size;
    e->disks_new = true;
}

void
qm__disks_note_identity(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if (!e->disks_new)
        return;
    if (qm__disk_notes_write(e->vault, e->disk_notes, &why))
        e->disks_new = false;
    else
        qm__engine_report(
            e, "disks", "cannot record the LUNs' serial numbers and sizes: %s",
            why->message);
}
