/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * RBD disks that a takeover could not fence, and the blocklist that takeovers
 * leave behind.
 */
#include "config.h"
#include "doctor/doctor.h"

void
cli_check_rbd(cli_examination *x)
{
    unsigned entries = 0;

    QM_EACH_IN (const qm_vm_report, vm, x->patient->looks) {
        QM_EACH_IN (const qm_fencing_report, r, vm->fencing) {
            entries = MAX(entries, r->blocklist);
            if (r->unfenced != NULL)
                cli_find(x, CLI_WARNING, vm->target->resource,
                         g_strdup_printf("only fencing protects its RBD disk "
                                         "%s: %s",
                                         r->disk, r->unfenced),
                         g_strdup("on every node, install librbd1 and define "
                                  "the disk's secret with private='no'; its "
                                  "Ceph user needs mon 'profile rbd'"));
        }
    }
    if (entries > 0)
        cli_find(x, CLI_INFO, "Ceph",
                 g_strdup_printf(
                     "the blocklist has %u long-lived %s of former QEMUs; "
                     "remove one only if its host has rebooted since, or runs "
                     "no QEMU that old",
                     entries, entries == 1 ? "entry" : "entries"),
                 g_strdup("ceph osd blocklist ls; ceph osd blocklist rm "
                          "ADDRESS"));
}
