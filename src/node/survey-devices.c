/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Does this host see the LUNs that a VM needs attached?  A device's name may
 * lead to another one on each host: what the vault noted of the LUN decides.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "domain/domxml.h"
#include "storage/scsi/attached.h"
#include "survey.h"
#include "vault/disk-note.h"

#define LOOK (2 * QM_S) /* at one LUN */

static const qm_disk_note *
find_note(const GArray *notes, const char *target)
{
    QM_EACH_ITEM (const qm_disk_note, n, notes)
        if (strcmp(n->target, target) == 0 &&
            n->where == qm__disk_where(QM_DEVICE, 0))
            return n;
    return NULL;
}

/* NULL: it is there, or cannot be asked now. */
static char *
problem_of(const qm_disk *device, const qm_disk_note *was)
{
    g_autoptr(qm_attached) a = NULL;
    g_autoptr(GError) why = NULL;
    qm_lun_info is;

    if (!qm__attached_find(device->path, &a, &why))
        return g_strdup_printf("disk %s: %s", device->target, why->message);
    if (!qm__attached_identify(a, qm__deadline_in(LOOK), &is, NULL) ||
        qm__lun_same(was->serial, was->size, is.serial, is.size))
        return NULL;
    return g_strdup_printf(
        "disk %s: %s is a different LUN here, with serial \"%s\"",
        device->target, device->path, is.serial);
}

char *
survey_devices(qm_vault *vault, const char *xml)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(GArray) notes = NULL;

    if (!qm__domxml_parse(xml, &dom, NULL) || dom->devices->len == 0)
        return NULL;
    if (!qm__disk_notes_read(vault, &notes, NULL))
        return NULL;
    QM_EACH_IN (const qm_disk, device, dom->devices) {
        const qm_disk_note *was = find_note(notes, device->target);
        g_autofree char *problem = was != NULL ? problem_of(device, was) : NULL;

        if (problem != NULL) /* no node's name: of this one */
            return g_strconcat("\t", problem, NULL);
    }
    return NULL;
}
