/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_FENCING_H
#define QM_ENGINE_FENCING_H

/*
 * A fencing method keeps a former owner's writes from the disks that it covers.
 * It is one file, and one row in fencing/methods.c.  Each function acts on all
 * of the VM's disks that the method covers, and may be NULL.  Disks that no
 * method covers rely on node fencing.
 */
#include "engine/access/iscsi/gate-client.h"
#include "engine/engine-private.h"

typedef bool qm_fencing_step(qm_engine *e, int64_t deadline, GError **error);

typedef struct {
    /* Connects to the disks.  Needs no ownership, and changes nothing. */
    qm_fencing_step *prepare;
    /* MISMATCH: a disk is not the one that the vault recorded. */
    qm_fencing_step *identify;
    /* Could this node acquire the disks?  Changes nothing, and starts nothing.
     */
    qm_fencing_step *rehearse;
    /* Afterwards no write of a former owner can arrive.  The guest is paused.
     * @hold: its writes wait for allow_writes, if the method can delay them. */
    bool (*acquire)(qm_engine *e, bool hold, int64_t deadline, GError **error);
    /* Must a cold boot create QEMU paused, for started? */
    bool (*needs_pause)(qm_engine *e);
    /* QEMU has opened the disks, and the guest has not run on this node yet. */
    qm_fencing_step *started;
    qm_fencing_step *allow_writes;
    /* Before a save is committed: completes and flushes the guest's writes. */
    qm_fencing_step *drain;
    /* The running guest has got other storage.  The next check repeats it. */
    qm_fencing_step *changed;
    /* Replaces what has died, so that the guest can write again. */
    qm_fencing_step *repair;
    /* Waits for storage that is reconnecting. */
    qm_fencing_step *await;
    /* For monitors: does this node still own the disks in @generation? */
    bool (*check)(qm_engine *e, uint64_t generation, int64_t deadline,
                  GError **error);
    /* Appends the causes of failed requests, separated by "; ". */
    void (*describe_errors)(qm_engine *e, int64_t deadline, GString *text);
    /* Kills the guest if another node has taken a disk. */
    void (*kill_stale)(qm_engine *e);
    /* The domain is gone.  Failures are only logged. */
    void (*release)(qm_engine *e, int64_t deadline);
    /* A VM that is off leaves the cluster: frees what would block its writes.
     */
    qm_fencing_step *hand_back;
    /* A running QEMU enters the cluster, or leaves it if e->leaving is set. */
    qm_fencing_step *hand_over;
} qm_fencing_ops;

extern const qm_fencing_ops qm__fencing_gate;     /* fencing-gate.c */
extern const qm_fencing_ops qm__fencing_attached; /* fencing-attached.c */
extern const qm_fencing_ops qm__fencing_rbd;      /* fencing-rbd.c */
extern const qm_fencing_ops qm__fencing_file;     /* fencing-file.c */

/* In a monitor: gives a running gate with @status the VM's current settings. */
void qm__gate_follow_params(qm_engine *e, const uint8_t *uuid, const char *disk,
                            const qm_gate_status *status);

/* As a gate asks: does the vault say, at this moment, that this node owns the
 * VM in e->record's generation?  REFUSED. */
bool qm__fencing_right(void *engine, GError **error);

#endif
