/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a vault records for snapshots, backups, restores and clones.  It is a
 * group of the source note; releases up to 0.2.0 ignore and drop it.
 */
#ifndef QM_DATA_NOTE_H
#define QM_DATA_NOTE_H

#include <glib.h>
#include <stdint.h>

#define QM_JOB_BACKUP "backup"

/* Texts and lists may be NULL. */
typedef struct {
    /* The node with the working copy of a VM that is off. */
    char *holder;
    uint64_t held_in; /* the record's generation; the claim ends with it */
    uint64_t claim;   /* random */

    /* The operation in progress; see engine/data/data-job.h. */
    char *job;
    unsigned job_pid;
    uint64_t job_in; /* generation */
    bool rewriting;  /* it changes base images, but not what the guest reads */
    bool paused;     /* it has paused the guest */

    char *deleting; /* an external snapshot whose merge has begun */
    GStrv journal;  /* see engine/data/journal.h */
    GStrv bases;    /* see engine/data/image-stamps.h */
    char *tops;     /* likewise */
    GStrv kept;     /* files that restores have replaced */

    int64_t backup_us;  /* start of the last good backup, since 1970; 0: none */
    char *backup_dir;   /* its directory */
    bool recovered;     /* the VM was recreated from that backup */
    char *backup_error; /* why a later one has failed */
    GStrv destinations; /* see ops/backup/backup-destination.c */
} qm_data_note;

void qm__data_note_put(GKeyFile *file, const qm_data_note *note);
void qm__data_note_get(GKeyFile *file, qm_data_note *note);
void qm__data_note_copy(const qm_data_note *from, qm_data_note *to);
bool qm__data_note_same(const qm_data_note *a, const qm_data_note *b);
void qm__data_note_clear(qm_data_note *note);

#endif
