/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_DISK_JOURNAL_H
#define QM_ENGINE_DISK_JOURNAL_H

/*
 * RUN/vm/UUID/disk-move: what disk-move.c needs after its process has died.  It
 * is lost with the node, and so is the QEMU that it is about.
 */
#include <stdint.h>
#include <quickmig/error.h>

typedef struct {
    char *target;         /* "vda" */
    char *before, *after; /* the definition with the old and the new storage */
    char *source;         /* what qm_disk calls the copy in the domain */
    char *alias;          /* the gate of a new LUN during the copy; or NULL */
    char *created;        /* a file to delete if the move is undone; or NULL */
    bool switching;       /* the guest must stay paused */
    bool resume;          /* and it ran before */
} qm_disk_journal;

/* NULL: there is none. */
qm_disk_journal *qm__disk_journal_read(const uint8_t *uuid);
bool qm__disk_journal_write(const uint8_t *uuid, const qm_disk_journal *j,
                            GError **error);
void qm__disk_journal_remove(const uint8_t *uuid);
void qm__disk_journal_free(qm_disk_journal *j);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_disk_journal, qm__disk_journal_free)

#endif
