/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REHEARSAL_TRIAL_H
#define QM_REHEARSAL_TRIAL_H

/*
 * One rehearsal in progress; shared by engine-rehearse*.c.
 */
#include "domain/scratch/scratch.h"
#include "engine/engine-private.h"

typedef struct {
    qm_engine *e;
    char *dir; /* for stand-in files */
    qm_scratch *scratch;
    GStrv networks; /* libvirt's active ones */
    uid_t uid;      /* QEMU's */
    gid_t gid;
    GPtrArray *stand_ins; /* qm_stand_in */
    GHashTable *names;    /* a stand-in's path -> what it stands for */
    char *doubt;          /* why a success proves too little; NULL: none */
} qm_trial;

/* --- rehearsal/rehearse-host.c -------------------------------------------- */

/* Calls @fn(@data) on a thread that has the file permissions of QEMU's user. */
void qm__trial_as_qemu(const qm_trial *t, void (*fn)(void *), void *data);
/* Could QEMU open @path in a real start?  @relabel: its XML lets libvirt change
 * the file's owner. */
bool qm__trial_check_access(const qm_trial *t, const char *path, bool write,
                            bool relabel, GError **error);
/* Could root write to @path, or create it? */
bool qm__trial_check_creatable(const char *path, GError **error);
/* Copies @path for QEMU; @content false: only its size. */
bool qm__trial_copy(const qm_trial *t, const char *path, const char *stand_in,
                    bool content, GError **error);
/* The scratch domain's checks, and the memory that @xml needs. */
bool qm__trial_check_host(qm_trial *t, const char *xml, GError **error);

/* --- rehearsal/rehearse-disks.c ------------------------------------------- */

/* Could this node write to the vault, and take over its LUNs? */
bool qm__trial_check_storage(qm_trial *t, GError **error);
/* Gives the scratch domain's disks their stand-ins. */
bool qm__trial_serve_disks(qm_trial *t, GError **error);

#endif
