/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_JOB_H
#define QM_JOB_H

/*
 * What is told about a move while it runs, and how it travels between the
 * nodes: one JSON object a message, on a corosync process group (peer.h).
 * Everything here is a hint: a message may be lost, late, repeated or wrong,
 * and no decision about who may run or write is ever based on one.  Whoever may
 * talk to corosync can send one (root, and Pacemaker's group haclient): nothing
 * in it names what is opened, run or written, but for the resource, whose
 * parameters a node reads in its own CIB.
 */
#include <quickmig/error.h>
#include <quickmig/record.h>

/* Where one side of a move stands.  The order is that of time. */
typedef enum {
    QM_PHASE_PREPARE,   /* checks; logging in to the storage */
    QM_PHASE_READY,     /* target: waits for the image */
    QM_PHASE_COPY,      /* guest runs, its memory is streamed or followed */
    QM_PHASE_WAIT,      /* pre-copied; waits for Pacemaker's migrate_to */
    QM_PHASE_PAUSED,    /* guest paused, the last part is on its way */
    QM_PHASE_LOADED,    /* target: QEMU has the whole image; source: all of it
                           is written, and the target is to load it first */
    QM_PHASE_COMMITTED, /* source: the image is durable, it is the VM now */
    QM_PHASE_TAKEOVER,  /* target: takes vault and disks */
    QM_PHASE_DONE,
    QM_PHASE_FAILED,    /* text: why */
    QM_PHASE_CANCELLED, /* text: why */
    QM_PHASE_COUNT
} qm_phase;

const char *qm__phase_name(qm_phase phase);
/* The last three. */
bool qm__phase_ended(qm_phase phase);

typedef enum { QM_SIDE_SOURCE, QM_SIDE_TARGET } qm_side;

/* The destination's QEMU, in a migration through the vault. */
typedef enum {
    QM_QEMU_UNREPORTED, /* it has not answered */
    QM_QEMU_STARTING,
    QM_QEMU_LOADING,
    QM_QEMU_STARVED, /* libvirt has read all that there is, and wants more */
} qm_qemu_stage;

/* What it means if that lasts.  Takes the node's name. */
#define QM_NO_OVERLAP                                                          \
    "libvirt on %s does not start QEMU before it has read the guest's memory"

#define QM_JOB_TEXT_MAX 1024 /* bytes */

/* One side of one move.  Unknown numbers are 0. */
typedef struct {
    uint8_t uuid[QM_UUID_LEN];
    char name[QM_NAME_MAX];     /* of the VM */
    char resource[QM_NAME_MAX]; /* cluster resource */
    uint64_t image_id;
    /* The source's monotonic clock.  A migration that fails before SAVING
     * leaves its image ID to the next one. */
    uint64_t attempt;
    qm_side side;
    uint32_t source, target; /* node ids */
    char source_name[QM_NAME_MAX], target_name[QM_NAME_MAX];
    bool live;         /* the guest runs while its memory is streamed */
    uint32_t direct;   /* 1: from QEMU to QEMU; a target says so if it agrees */
    uint32_t throttle; /* percent of its CPU time that the guest loses */
    uint32_t usage;    /* of its busiest vCPU, in thousandths of a CPU */
    uint32_t qemu;   /* a qm_qemu_stage; source: STARVED if it gave up on it */
    uint32_t resets; /* source, 1: its QEMU's exit will give files to root */
    uint32_t yields; /* source, 1: another copy has the link */
    qm_phase phase;
    uint64_t bytes;      /* source: written; target: read of the image */
    uint64_t total;      /* expected */
    uint64_t versions;   /* target: see QM_REPORTS_LOAD */
    uint64_t rate;       /* bytes/s */
    uint64_t dirty_rate; /* bytes/s */
    uint32_t expected_pause_ms;
    uint32_t pause_ms;          /* DONE: as it was */
    uint32_t elapsed_ms;        /* since the move began */
    char text[QM_JOB_TEXT_MAX]; /* one line; empty: none */
} qm_job;

/* Orders the migrations of one VM by age, like strcmp().  0: the same one, as
 * far as the reports tell. */
int qm__job_compare(const qm_job *a, const qm_job *b);

/* Sets the text, as one line that fits.  May be NULL. */
void qm__job_set_text(qm_job *job, const char *text);

/* A target that will not follow its source, but restores the VM when that has
 * ended it: it says why, and is not heard again. */
bool qm__job_steps_aside(const qm_job *target);

/* What a worker needs beside the job. */
typedef struct {
    uint32_t timeout_ms; /* how long the move may take */
    char key_mark[8];    /* of the source's secret; see vault/image-secret.c */
} qm_offer;

typedef enum {
    QM_MESSAGE_OFFER,    /* source: load this image; job, offer */
    QM_MESSAGE_PROGRESS, /* either side: job */
    QM_MESSAGE_CANCEL,   /* anybody: job.uuid, job.text (who, why) */
    QM_MESSAGE_QUERY,    /* anybody: tell me your jobs */
    QM_MESSAGE_PRECOPY,  /* quickmig move: job.uuid, target, resource; offer:
                            the source's daemon begins a live copy */
    QM_MESSAGE_REQUEST,  /* anybody: job.target is to open channel job.image_id;
                            see channel.h */
    QM_MESSAGE_ASK_TIME, /* anybody: what time is it?  time.question */
    QM_MESSAGE_TIME,     /* quickmigd: time */
    QM_MESSAGE_CHANGED,  /* anybody: the vault of job.uuid is another one, and
                            Pacemaker did not do it */
    QM_MESSAGE_VERIFY,   /* anybody: job.target is to rehearse job.resource;
                            time.question */
    QM_MESSAGE_VERIFIES, /* quickmigd: it will, after time.now_us */
    QM_MESSAGE_MEASURE,  /* anybody: job.source is to measure the load of
                            job.resource */
    QM_MESSAGE_MEASURED, /* its worker: job.dirty_rate and job.usage, or
                            job.text */
    QM_MESSAGE_FINISH,   /* destination: job.source is to commit or roll back an
                            interrupted direct migration of job.resource */
    QM_MESSAGE_LOSS, /* quickmigd: its report of lost storage is not empty any
                        more */
    QM_MESSAGE_COUNT
} qm_message_kind;

/* See clocks.h. */
typedef struct {
    uint64_t question; /* the answer has the same */
    uint64_t now_us;   /* wall clock */
} qm_time;

typedef struct {
    qm_message_kind kind;
    uint32_t from; /* node id, as corosync says; set on receipt */
    qm_job job;
    qm_offer offer; /* OFFER, PRECOPY */
    qm_time time;   /* ASK_TIME, TIME, VERIFY, VERIFIES */
} qm_message;

#define QM_MESSAGE_MAX 8192 /* bytes, encoded */

/* As JSON, one line.  Caller frees. */
char *qm__message_to_json(const qm_message *message);
/* Checks everything.  CORRUPT: not such a message; FORMAT: of a later
 * version.  @text need not be terminated. */
bool qm__message_from_json(const char *text, size_t length,
                           qm_message *ret_message, GError **error);

#endif
