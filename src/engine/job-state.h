/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_JOB_STATE_H
#define QM_JOB_STATE_H

/*
 * What belongs to one job, and not to the VM.  qm_engine has one of each, zero
 * at first.  Times are monotonic µs.
 */
#include <quickmig/vault.h>
#include "base/mounts.h"
#include "base/runtime.h"
#include "engine.h"
#include "hints/hints.h"
#include "image/image.h"
#include "virt/live.h"

typedef struct qm_early qm_early;
typedef struct qm_transport qm_transport;
typedef struct qm_link qm_link;
typedef struct qm_ticket qm_ticket;
typedef struct qm_turn qm_turn;

/* Any job: its phase, and how it yields; see give-way.h. */
typedef struct {
    qm_job_kind kind;
    qm_turn *turn;    /* its memory may be copied; NULL: not asked for */
    bool late;        /* its turn would come too late, or a failover waits */
    bool postponed;   /* a stop or migration that is repeated later */
    bool must_finish; /* it could not yield in this phase */
    /* A stop's way to yield.  It may reword @why. */
    bool (*postpone)(qm_engine *e, GError **why);
    GError *failover; /* that was waiting at the last query; NULL: none */
    bool makes_room;  /* a failover waits, and needs this action to finish */
    int64_t next_query, next_members; /* of Pacemaker, and of Corosync */
} qm_job_state;

/* How the guest's memory is copied. */
typedef enum {
    QM_COPY_PAUSED, /* the guest is paused from the beginning */
    QM_COPY_ONCE,   /* it runs on while all of its memory is copied once */
    QM_COPY_LIVE,   /* it runs on until what is left is little */
} qm_copy;

/* Who wants a stop; see state/stop-request.h. */
typedef enum {
    QM_STOP_NOT_QUERIED,
    QM_STOP_BY_CLUSTER, /* or unknown: Pacemaker may start the VM at once */
    QM_STOP_LASTING,    /* the VM stays stopped, and is expected to be saved */
    QM_STOP_KEEP,       /* the same, by quickmig stop */
    QM_STOP_DISABLED,   /* disabled or deleted: it is expected to be off */
} qm_stop_cause;

/* A save: of a stop, of protect, or of a migration's source. */
typedef struct {
    qm_stop_cause cause;
    bool frozen;        /* the guest's agent has not confirmed the thaw */
    bool fingerprinted; /* this process has seen the disks at the commit */
    qm_copy copy;
    qm_live *live;            /* while the guest runs; NULL: none */
    qm_ticket *ticket;        /* until the guest runs again; NULL: none */
    qm_image_writer *written; /* of the last save; NULL: none */
    uint64_t failed_bytes;    /* written by the last save that failed */
    struct {
        int64_t until;  /* it is lifted then; 0: this copy has had none */
        int64_t next;   /* when it is computed again */
        uint64_t least; /* bytes/s that the timeout needs */
    } limit;            /* of the bandwidth; see migrate/speed-limit.h */
    bool ran_on;        /* somebody resumed the guest before the commit */
    bool adopted;    /* it has no gates yet: what is saved gets them; adopt.h */
    bool plain_stop; /* it is not part of a move with the VM's storage */
    GArray *nodes;   /* qm_keyed_node, to encrypt for; NULL: not read yet */
    uint64_t exposed;     /* see qm__image_scrub() */
    const char *old_node; /* one of them that runs 0.5.0; NULL: none */
    bool last_known;
    qm_history last; /* zero: there was none */
} qm_save_state;

/* Either end of a migration. */
typedef struct {
    bool is_source;
    bool precopy;                  /* it waits for migrate_to before its end */
    char *purpose;                 /* see qm__job_purpose() */
    qm_hints *hints;               /* NULL: the other end is not told yet */
    const qm_transport *transport; /* NULL: the vault */
    qm_link *link;                 /* of a direct migration; NULL: none */
    int64_t source_ahead; /* a worker's: the offset of its source's clock */
    bool asked;           /* a pre-copy, to finish */
} qm_migration_state;

/* A start: a boot or a restore. */
typedef struct {
    qm_early *early;      /* a boot that is being prepared; NULL: none */
    char *fitted;         /* what was changed for this node; NULL: nothing */
    char *firmware_doubt; /* for the history of a boot; see firmware.h */
    bool storage_failed;  /* the vault or a LUN was waited for in vain */
    bool locked_out;      /* so was its lock, in the last acquire */
    bool failed_over;     /* it has taken the VM from a failed node */
    bool restored;        /* the guest goes on from a saved state */
    bool found;           /* it had nothing to do: the guest ran here already */
} qm_start_state;

#endif
