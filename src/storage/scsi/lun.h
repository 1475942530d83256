/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LUN_H
#define QM_LUN_H

/*
 * One login to one LUN: one I_T nexus.  Automatic reconnect is
 * off: a lost session stays lost, its outstanding commands end with LOST, and
 * the object is only good for closing.  Not thread safe; one user at a time.
 */
#include <sys/uio.h>
#include <quickmig/error.h>
#include <quickmig/names.h>
#include "base/runtime.h"
#include "lun-lock.h"

typedef struct qm_lun qm_lun;

/* Which I_T nexus to use. */
typedef enum {
    QM_NEXUS_WRITER, /* fixed ISID, from node id and LUN: may register */
    QM_NEXUS_READER  /* random ISID: never registers */
} qm_nexus;

typedef struct {
    const qm_url *url;       /* portal, iqn, lun, user */
    const char *initiator;   /* IQN; NULL: qm__initiator_name() */
    const char *chap_secret; /* NULL: none */
    qm_nexus nexus;
    uint16_t node_id;      /* WRITER: corosync id, not 0 */
    bool bulk_writes;      /* for a disk or an image; the caller keeps to
                              qm__lun_max_length() */
    bool reads_only;       /* no command that brings data to the LUN is sent */
    int64_t connect_limit; /* µs for the connection alone, so that a new attempt
                              can follow; 0: as long as there is */
    bool locked;           /* WRITER: the caller has taken qm__lun_lock() … */
    uint32_t isid;         /* … and this is qm__lun_lock_isid() */
    char *const *portals;  /* of the target; NULL: qm__portals() */
    const char *avoid; /* a way that has just failed: the last to be tried */
} qm_lun_params;

/* What a LUN does with blocks that nobody needs. */
typedef struct {
    bool unmap;         /* takes them back: submit's UNMAP */
    bool by_same;       /* … only with WRITE SAME, not with UNMAP */
    bool zero;          /* … with WRITE SAME, and they read as zeroes */
    uint64_t unmap_max; /* bytes in one UNMAP */
    uint64_t same_max;  /* bytes in one WRITE SAME; 0: it may not know it */
    uint32_t unit;      /* takes them back in units of so many bytes … */
    uint32_t unit_at;   /* … the first of which begins here */
} qm_lun_thin;

typedef struct {
    uint32_t block_size; /* bytes: 512, 4096 … */
    uint32_t physical;   /* bytes: physical block size */
    uint32_t best_size;  /* bytes: what is smaller, or begins in between, costs
                            the target more; a power of two */
    uint64_t size;       /* bytes */
    uint32_t max_transfer; /* bytes per command, multiple of block_size */
    char serial[64];       /* unit serial or designator; "" unknown */
    bool fua;              /* WRITE takes FUA: submit's @fua may be set */
    bool read_only;        /* write protected at the target */
    bool cached;           /* what is written may be lost until it is flushed;
                              also when the target does not tell */
    const char *initiator; /* "libiscsi", "builtin"; NULL: not iSCSI */
    uint32_t max_write;    /* see qm__lun_max_length(); 0: max_transfer */
    uint32_t immediate;    /* iSCSI: bytes of data that go with a command … */
    bool untuned;          /* … and more would be faster */
    bool digests;          /* data have a checksum on their way: they must not
                              change before their answer */
    bool second_best;      /* the target prefers another path to this one */
    qm_lun_thin thin;
} qm_lun_info;

/* How a command ended.  What a target says in passing (BUSY, other unit
 * attentions) is not seen: the command is sent again. */
typedef enum {
    QM_SCSI_GOOD,
    QM_SCSI_FENCED,   /* RESERVATION CONFLICT; and, only on a nexus that holds
                         the LUN after qm__pr_acquire(): UA 2A/03-05 */
    QM_SCSI_RESET,    /* only on such a nexus: not done, since somebody has
                         reset the LUN (29/xx, 2F/xx, TASK ABORTED), maybe
                         after taking it.  Ask who holds it before anything else
                         is written.  Commands in flight may stay unanswered. */
    QM_SCSI_LOST,     /* session lost or timed out: outcome unknown */
    QM_SCSI_NO_SPACE, /* 07/27 */
    QM_SCSI_ERROR     /* anything else; see sense */
} qm_scsi_result;

typedef struct {
    qm_scsi_result result;
    int key;  /* sense key */
    int ascq; /* ASC << 8 | ASCQ */
} qm_scsi_status;

/* Sets @error to what @status, not GOOD, says of "@what LUN": CONFLICT, LOST,
 * NO_SPACE, READ_ONLY, IO.  Returns false. */
bool qm__scsi_fail(const qm_lun *lun, const char *what,
                   const qm_scsi_status *status, GError **error);

typedef void (*qm_lun_cb)(void *opaque, const qm_scsi_status *status);
/* @value: what the query asked for, if @status is GOOD. */
typedef void (*qm_lun_query_cb)(void *opaque, const qm_scsi_status *status,
                                uint64_t value);

typedef enum {
    QM_LUN_READ,
    QM_LUN_WRITE,
    QM_LUN_FLUSH,
    QM_LUN_UNMAP,    /* nobody needs these blocks: an offer, see info.thin */
    QM_LUN_ZERO,     /* they shall read as zeroes */
    QM_LUN_ZERO_KEEP /* … and stay allocated */
} qm_lun_op;

/* Bytes per command into which a transfer is to be split. */
static inline uint32_t
qm__lun_max_length(const qm_lun_info *info, bool writes)
{
    return writes && info->max_write > 0 ? info->max_write : info->max_transfer;
}

/* Logs in, reads capacity and block limits.  Of several ways it takes one that
 * answers, and that the target prefers.  NOT_FOUND (host name, target, LUN),
 * AUTH, IO, TIMEOUT, INVALID; UNSUPPORTED (block size); BUSY: another WRITER of
 * this node has the LUN, or the target has no room for another session. Ignores
 * SIGPIPE from now on, where it is not handled. */
bool qm__lun_open(const qm_lun_params *params, int64_t deadline,
                  qm_lun **ret_lun, GError **error);
/* Logs out politely when the session is good (bounded to 1 s). NULL ok. */
void qm__lun_close(qm_lun *lun);
/* Drops the connection at once, no logout.  As qm__lun_fail() for commands in
 * flight; not from a callback. NULL ok. */
void qm__lun_drop(qm_lun *lun);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_lun, qm__lun_close)

const qm_lun_info *qm__lun_info(const qm_lun *lun);
/* Sets its info's read_only even if another initiator's reservation hid that at
 * the login. */
bool qm__lun_find_protection(qm_lun *lun, int64_t deadline, GError **error);
/* Numeric addresses of the target that were known when it was opened, as
 * ways.h has them; the first is the one that is used. */
char *const *qm__lun_ways(const qm_lun *lun);

/* Is what answers now the LUN that answered then?  One that can be told by its
 * serial may have grown, never shrunk; else its size is all there is. */
bool qm__lun_same(const char *serial_then, uint64_t size_then,
                  const char *serial, uint64_t size);

/* --- asynchronous: data goes straight from and to the caller's buffers --- */

/* @fua: force unit access (writes).  Offset and length in bytes, multiples of
 * block_size, at most max_transfer.  @iov must stay valid until @cb.  @cb is
 * called exactly once, from qm__lun_service() or qm__lun_fail(), never from
 * here, and may submit more.  FLUSH: no @iov.  UNMAP, ZERO: one without data,
 * whose length may be any.  false: the session is lost, @cb
 * will not be called.  Goes out with the next qm__lun_service(). */
bool
qm__lun_submit(qm_lun *lun, qm_lun_op op, uint64_t offset, struct iovec *iov,
               int n_iov, bool fua, qm_lun_cb cb, void *opaque);
/* A write that was answered has failed since, and no flush has told yet: the
 * next one fails with this.  GOOD: there is none.  Whoever replaces a session
 * hands it on to the new one. */
qm_scsi_status qm__lun_loss(const qm_lun *lun);
void qm__lun_set_loss(qm_lun *lun, const qm_scsi_status *loss);
/* How large is it now?  One that has grown has its new size from then on, in
 * qm__lun_info(), too.  As qm__lun_submit(). */
bool qm__lun_measure(qm_lun *lun, qm_lun_query_cb cb, void *opaque);
int qm__lun_fd(const qm_lun *lun);
short qm__lun_events(const qm_lun *lun);
/* ms until service() has something to do without an event; -1: nothing. */
int qm__lun_timeout(const qm_lun *lun);
/* false: session lost; every outstanding callback was made (LOST). */
bool qm__lun_service(qm_lun *lun, short revents);
unsigned qm__lun_in_flight(const qm_lun *lun);
/* For a nexus that was fenced: it sends no further command, and what was not
 * sent yet ends as LOST, here.  true: the connection should stay; ask again
 * after each qm__lun_service().  LIO hangs when it closes while the new owner's
 * LUN RESET ends commands that came by it, or before it knows that their
 * answers have arrived. */
bool qm__lun_part(qm_lun *lun);
/* Age of the oldest command (or ping) in flight, µs; 0: none.  The caller
 * decides when a silent target counts as lost, then calls qm__lun_fail(). */
int64_t qm__lun_oldest(const qm_lun *lun);
void qm__lun_fail(qm_lun *lun);
bool qm__lun_lost(const qm_lun *lun);
/* Sends a NOP-Out so that a dead peer shows; answered inside service(). */
void qm__lun_ping(qm_lun *lun);

/* --- synchronous, with a deadline; a missed deadline loses the session --- */

bool qm__lun_read(qm_lun *lun, uint64_t offset, void *buf, size_t length,
                  int64_t deadline, GError **error);
bool qm__lun_write(qm_lun *lun, uint64_t offset, const void *buf, size_t length,
                   int64_t deadline, GError **error);
/* @allocated: a thin LUN keeps the blocks. */
bool qm__lun_zero(qm_lun *lun, uint64_t offset, size_t length, bool allocated,
                  int64_t deadline, GError **error);
bool qm__lun_flush(qm_lun *lun, int64_t deadline, GError **error);

/* This host's initiator name (/etc/iscsi/initiatorname.iscsi). */
bool qm__initiator_name(char **ret_name, GError **error);

#endif
