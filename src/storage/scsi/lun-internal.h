/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LUN_INTERNAL_H
#define QM_LUN_INTERNAL_H

/*
 * Shared by lun*.c and reservation.c only.
 */
#include "lun-link.h"
#include "lun.h"
#include "base/runtime.h"
#include "base/timeouts.h"

struct qm_lun {
    qm_link *link;     /* NULL: torn down */
    qm_lun_lock *lock; /* WRITER: its own; NULL: the caller has one */
    char *name;        /* for messages */
    qm_nexus nexus;
    bool reads_only; /* see qm_lun_params */
    bool lasting;    /* its registrations outlive a power loss of the target:
                        the kernel repeats writes by itself */
    qm_lun_info info;
    GQueue commands;    /* command, not completed, oldest first */
    unsigned deferred;  /* of these: to be sent, now or later */
    unsigned under_way; /* the others: with the link */
    unsigned n_alone;   /* deferred ones that have to be alone */
    bool alone;         /* one of those is under way … */
    bool alone_for_all; /* … and nothing may follow it */
    bool shaken;        /* somebody has reset or taken the LUN */
    bool parting;       /* see qm__lun_part() … */
    bool settled;       /* … which has asked for the last answer */
    int64_t pinged;     /* when the NOP-Out in flight was sent; 0: none */
    int64_t heard;      /* when the target sent anything last */
    char **ways;        /* see qm__lun_ways() */
    bool choosy;        /* there are others: a path in standby is an error */
    int64_t shut;       /* since when this path is in standby; 0: it is not */
    int port_group;     /* ALUA: of this path; -1: not known */
    qm_scsi_status unready; /* why a command was put off last */
    qm_scsi_status loss;    /* see qm__lun_loss() */
    bool mode_known;        /* see qm__lun_read_mode() */
    bool old_flush;         /* it knows SYNCHRONIZE CACHE (10) only */
    bool no_same;           /* it has refused WRITE SAME for zeroes */
    uint64_t key;           /* holds the reservation with it, so certain unit
                               attentions fence it; 0: does not hold */
    bool forgets_resets;    /* the target: see barrier.c */
    unsigned resets;        /* LUN RESETs sent */
    unsigned resets_answered;
    unsigned reset_newest; /* that was answered: 1 is the first */
    int reset_response;    /* the last answer, ISCSI_TMR_… */
    bool in_service;       /* callbacks are running */
    bool lost;
    char *why; /* it was lost; NULL: not known */
};

/* --- lun-sense.c: what an answer means --- */

typedef enum {
    QM_VERDICT_DONE,  /* over; see the result */
    QM_VERDICT_AGAIN, /* send it again at once */
    QM_VERDICT_LATER  /* send it again after a pause */
} qm_verdict;

/* @status: libiscsi's.  @armed: this nexus holds the LUN and knows of no
 * reason why it should be told otherwise. */
qm_verdict qm__scsi_judge(int status, const struct scsi_sense *sense,
                          bool armed, qm_scsi_status *ret_status);
/* By this path the LUN cannot be reached, though it is there (ALUA). */
bool qm__scsi_is_shut(const qm_scsi_status *status);
/* It is about a command that was answered before. */
bool qm__sense_is_deferred(const struct scsi_sense *sense);

/* --- lun.c --- */

/* For messages.  Caller frees. */
char *qm__lun_name(const qm_url *url);
/* Sets qm__lun_ways(): the one that is used, and the others. */
void qm__lun_set_ways(qm_lun *lun, char *const *all, const char *used);

/* --- lun-attached.c --- */

/* By one path, the SCSI disk @disk ("sda"), of the LUN that people call @name.
 * @bare: nothing is asked about it, and it is for reservations only.
 * @standby: set to true if the failure is due to the ALUA state of the path;
 * may be NULL with @bare. */
bool qm__lun_open_path(const char *name, const char *disk, qm_nexus nexus,
                       bool bare, int64_t deadline, qm_lun **ret_lun,
                       bool *standby, GError **error);
/* No path is active, as during a controller failover.  Sleeps before the next
 * try; false: there is no time for one. */
bool qm__lun_await_active(int64_t deadline);
/* qm__lun_open() of a device of this host, by one of its paths. */
bool qm__lun_open_attached(const qm_lun_params *params, int64_t deadline,
                           qm_lun **ret_lun, GError **error);

/* --- lun-login.c --- */

bool qm__lun_check_params(const qm_lun_params *params, const char *initiator,
                          GError **error);

/* Connects and logs in by the first of @ways that lets us.  Those that were
 * tried are taken out; @ret_way is the one that did it. */
bool qm__lun_login(const qm_lun_params *params, const char *initiator,
                   GPtrArray *ways, int64_t deadline, qm_link **ret_link,
                   char **ret_way, GError **error);

/* --- lun-probe.c --- */

/* Waits until ready, absorbs unit attentions, reads what the LUN is. */
bool qm__lun_probe(qm_lun *lun, int64_t deadline, GError **error);
/* A part of that: cache, FUA, write protection.  A LUN that is reserved tells
 * it to registrants only. */
bool qm__lun_read_mode(qm_lun *lun, int64_t deadline, GError **error);

/* --- alua.c --- */

#define QM_LUN_GROUPS 1024 /* bytes of an answer: 85 groups of two ports */

extern const qm_scsi_request qm__lun_ask_groups;

/* --- lun-watch.c --- */

/* Reads the value from a GOOD answer.  false: it counts as an ERROR. */
typedef bool (*qm_scsi_parser)(qm_lun *lun, const uint8_t *answer,
                               uint32_t length, uint64_t *ret_value);
/* As qm__lun_submit().  The value is 0 unless @parse sets it. */
bool qm__scsi_query(qm_lun *lun, const qm_scsi_request *request,
                    qm_scsi_parser parse, qm_lun_query_cb cb, void *opaque);
/* PERSISTENT RESERVE IN, for up to @length bytes. */
qm_scsi_request qm__pr_in_request(uint8_t action, uint32_t length);

/* --- lun-command.c --- */

/* @received: bytes transferred. */
typedef void (*qm_scsi_cb)(void *opaque, const qm_scsi_status *status,
                           uint32_t received);

/* As qm__lun_submit(). */
bool qm__scsi_submit(qm_lun *lun, const qm_scsi_request *request,
                     struct iovec *iov, int n_iov, qm_scsi_cb cb, void *opaque);
/* Marks the session as lost; it is torn down as soon as no callback runs. */
void qm__lun_lose(qm_lun *lun, const char *why);
/* The same, for the reason that the link knows. */
void qm__lun_link_lost(qm_lun *lun);

/* --- lun-unmap.c --- */

/* qm__lun_submit() for UNMAP, ZERO and ZERO_KEEP. */
bool qm__lun_submit_range(qm_lun *lun, qm_lun_op op, uint64_t offset,
                          uint64_t length, qm_lun_cb cb, void *opaque);

/* --- lun-limits.c --- */

#define QM_LUN_CAPACITY 32 /* bytes: an answer to READ CAPACITY (16), … */

extern const qm_scsi_request qm__lun_ask_capacity; /* … which is this */

/* false: nonsense, or blocks that we cannot use. */
bool qm__lun_take_capacity(const uint8_t *answer, size_t length,
                           uint32_t *ret_block, uint64_t *ret_size);

/* Pages of what a LUN answered; length 0: not there. */
typedef struct {
    const uint8_t *page;
    size_t length; /* bytes */
} qm_lun_page;

/* Sets best_size, thin and max_transfer, at most @transfer_max bytes, from what
 * READ CAPACITY (16) and the pages B0 and B2 say.  @info has its block size. */
void qm__lun_take_limits(qm_lun_info *info, uint32_t transfer_max,
                         const qm_lun_page *capacity, const qm_lun_page *limits,
                         const qm_lun_page *provisioning);

/* --- lun-sync.c --- */

/* One round of the event loop: until something happens, or @until. */
void qm__lun_wait(qm_lun *lun, int64_t until);
/* Likewise, but with a deadline that costs the session. */
void qm__lun_turn(qm_lun *lun, int64_t deadline);
/* Sets @error to why the session was lost; returns false. */
bool qm__lun_lost_error(const qm_lun *lun, const char *what, int64_t deadline,
                        GError **error);
/* Sends a command and waits; unit attentions are absorbed.  false: LOST,
 * TIMEOUT; else see @ret_status.  @buf: request->length bytes, both ways.
 * @ret_received may be NULL. */
bool
qm__scsi_execute(qm_lun *lun, const char *what, const qm_scsi_request *request,
                 void *buf, int64_t deadline, qm_scsi_status *ret_status,
                 uint32_t *ret_received, GError **error);
/* TEST UNIT READY until nothing is pending. */
bool qm__lun_absorb(qm_lun *lun, int64_t deadline, GError **error);

/* --- barrier.c --- */

/* Waits for what this session has sent. */
bool qm__lun_drain(qm_lun *lun, int64_t deadline, GError **error);
/* LUN RESET, waited for; own unit attentions are absorbed.  @key: of ours that
 * has to hold the LUN until then; 0: none. */
bool
qm__lun_barrier(qm_lun *lun, uint64_t key, int64_t deadline, GError **error);

/* libiscsi's name for ASC and ASCQ, which it has only for some; never NULL. */
const char *qm__ascq_text(int ascq);

#endif
