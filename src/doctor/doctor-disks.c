/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Snapshots that somebody forgot, and disks that only the running guest has.
 */
#include "config.h"
#include "ops/definition/disk-overrides.h"
#include "doctor.h"

static void
find_added(cli_examination *x, const qm_vm_report *look)
{
    const qm_source_note *note = look->sources;

    if (!qm__devices_are_current(note, &look->record))
        return;
    for (guint i = 0; i < note->added->len; i++) {
        const qm_disk *s = note->added->pdata[i];

        cli_find(x, CLI_ERROR, look->target->resource,
                 qm__disk_added_text(note, s),
                 qm__source_added_remedy(s, look->info.name));
    }
}

void
cli_check_snapshots(cli_examination *x)
{
    const GPtrArray *looks = x->patient->looks;

    for (guint i = 0; looks != NULL && i < looks->len; i++) {
        const qm_vm_report *look = looks->pdata[i];
        const qm_source_note *note = look->sources;

        for (guint k = 0; note != NULL && k < note->disks->len; k++) {
            const qm_disk *s = note->disks->pdata[k];

            cli_find(x, s->place == QM_SOURCE_HOST ? CLI_ERROR : CLI_WARNING,
                     look->target->resource,
                     qm__disk_override_text(note, s, look->info.name),
                     qm__source_remedy(s, look->info.name));
        }
        find_added(x, look);
    }
}
