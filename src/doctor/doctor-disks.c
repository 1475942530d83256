/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Snapshots that somebody forgot, and disks that only the running guest has.
 */
#include "config.h"
#include "ops/definition/disk-overrides.h"
#include "doctor.h"
#include "domain/iscsi/gates.h"
#include "domain/snapshots.h"
#include "vault/vm-disks.h"
#include "virt/vm-snapshots.h"

static void
find_added(cli_examination *x, const qm_vm_report *look)
{
    const qm_source_note *note = look->sources;

    if (!qm__devices_are_current(note, &look->record))
        return;
    QM_EACH_IN (const qm_disk, s, note->added)
        cli_find(x, CLI_ERROR, look->target->resource,
                 qm__disk_added_text(note, s),
                 qm__source_added_remedy(s, look->info.name));
}

/* virsh merges only the disks of a running domain. */
static char *
find_remedy(const qm_vm_report *look, const qm_disk *disk)
{
    g_auto(GStrv) list = qm__snapshots_unpack(look->sources->snapshots);
    g_autoptr(GPtrArray) snapshots = qm__snapshots_parse(list);
    g_autofree char *merge = qm__source_remedy(disk, look->info.name);

    if (look->record.state == QM_STATE_RUNNING)
        return g_steal_pointer(&merge);
    QM_EACH_IN (const qm_vm_snapshot, s, snapshots)
        if (qm__layer_with_path(s->overlays, disk->target, disk->path) !=
                NULL &&
            qm__gated_disk(look->dom, disk->target) == NULL)
            return g_strdup_printf("quickmig snapshot delete %s %s",
                                   look->info.name, s->name);
    return g_strdup_printf("quickmig start %s   # then on its node: %s",
                           look->info.name, merge);
}

static void
find_kept(cli_examination *x, const qm_vm_report *look)
{
    GStrv kept = look->sources != NULL ? look->sources->data.kept : NULL;

    if (kept != NULL && kept[0] != NULL)
        cli_find(x, CLI_INFO, look->target->resource,
                 g_strdup_printf("a restore has kept its old files, such as %s",
                                 kept[0]),
                 g_strdup_printf("quickmig restore %s --delete-old",
                                 look->info.name));
}

void
cli_check_snapshots(cli_examination *x, const qm_vm_report *look)
{
    const qm_source_note *note = look->sources;

    for (guint k = 0; note != NULL && k < note->disks->len; k++) {
        const qm_disk *s = note->disks->pdata[k];

        cli_find(x, s->place == QM_SOURCE_HOST ? CLI_ERROR : CLI_WARNING,
                 look->target->resource,
                 qm__disk_override_text(note, s, look->info.name),
                 find_remedy(look, s));
    }
    find_added(x, look);
    find_kept(x, look);
}
