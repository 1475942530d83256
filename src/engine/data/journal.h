/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Changes of several images that must happen together, while no guest runs.
 * They are written to the vault first.  Every step can be repeated, and no node
 * boots the VM before it has completed them.
 */
#ifndef QM_JOURNAL_H
#define QM_JOURNAL_H

#include "disk-state.h"

typedef enum {
    QM_STEP_REVERT,   /* FILE SNAPSHOT: applies an internal snapshot */
    QM_STEP_FORGET,   /* FILE SNAPSHOT: deletes one */
    QM_STEP_CLEAN,    /* FILE: removes its bitmaps */
    QM_STEP_REPLACE,  /* NEW FILE KEPT: KEPT gets the old file, unless empty */
    QM_STEP_REBASE,   /* FILE BASE FORMAT: changes only the header */
    QM_STEP_SOURCE,   /* DISK FILE FORMAT: changes the definition */
    QM_STEP_FIRMWARE, /* nvram|tpm FILE [required] */
    QM_STEP_REMOVE,   /* FILE */
    QM_STEP_GENID, /* UUID: tells the guest that its disks went back in time */
    QM_STEP_ROLL_BACK, /* DISK SNAPSHOT: applies a snapshot of the storage */
    QM_STEP_OVERWRITE, /* DISK: only the restore that writes it ends this step
                        */
} qm_step_kind;

/* Appends a step to @journal, which may point to NULL, as may @b and @c. */
void qm__journal_add(GStrv *journal, qm_step_kind kind, const char *a,
                     const char *b, const char *c);

/* Completes the vault's journal, if it has one. */
bool qm__journal_run(qm_engine *e, GError **error);

/* The disks that are partly overwritten; NULL: none.  The caller frees. */
GStrv qm__journal_overwrites(GStrv journal);
/* REFUSED: there are some. */
bool qm__journal_can_run(GStrv journal, GError **error);

#endif
