/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_GATE_H
#define GATE_GATE_H

/*
 * The gate: everything that one disk's process knows.  One thread touches it;
 * the session helper (session.h) gets copies.
 *
 * Each file owns what stands below it here, and calls downwards only:
 *   main.c     the process: its sockets, signals, keeper, and its end
 *   control.c  orders from root; hears of their end through gate.notify
 *   serve.c    the loop, which acts on what was found out below
 *   gate.c     state, session, fencing
 *   paths.c    the ways to the target, and which one is used
 *   clients.c  connections, and the processes behind them: NBD (nbd.c), or the
 *              guest's own queues (vhost.c)
 *   queue.c    requests; merge.c and parts.c make commands of them
 *   unflushed.c  what the target may lose yet
 *   resize.c   a LUN that has grown
 *   trouble.c  what was found out on the way
 */
#include "chatter.h"
#include "disk/recent-writes.h"
#include "fence.h"
#include "loop.h"
#include "nbd.h"
#include "paths.h"
#include "session.h"
#include "states.h"
#include "unflushed.h"
#include "vhost.h"

typedef struct gate gate;

#define GATE_MERGE_MAX 32 /* requests in one command */

/* A data connection. */
typedef struct {
    nbd_conn *nbd;          /* one of these */
    vhost *vhost;           /* … */
    fence_process *process; /* in gate.processes */
    bool ended;             /* to be removed */
} gate_client;

/* How a drain's flush ended, until the loop has seen it. */
typedef enum { GATE_FLUSH_NONE, GATE_FLUSHED, GATE_FLUSH_FAILED } gate_flush;

/* Tells the control side that something ended. @error: NULL on success. */
typedef enum {
    GATE_ACQUIRE_ENDED,
    GATE_DRAIN_ENDED,
    GATE_MEASURE_ENDED
} gate_news;
typedef void (*gate_notify)(void *opaque, gate_news news, const GError *error);

typedef struct {
    uint64_t reads, writes, flushes, discards; /* completed requests */
    uint64_t read_bytes, written_bytes, discarded_bytes;
    uint64_t read_us, write_us, flush_us; /* from arrival to answer, summed */
    uint64_t reconnects, errors;
} gate_counters;

struct gate {
    const gate_settings *settings;
    loop *loop;
    keeper *keeper;

    qm_gate_state state;
    qm_gate_state after; /* ACQUIRING, RECONNECTING: what comes then */
    char *reason;        /* last trouble; FENCED: why.  NULL: none */
    int64_t warned_at;   /* of such trouble */
    int warned_of;       /* its kind: an error code */
    uint64_t generation; /* acquired, or being acquired */
    uint64_t key;        /* own reservation key; 0: none */
    bool sealed;         /* nothing was written since this key was told: the
                            first write waits until there is another */
    const char *anew;    /* why the session goes, though the LUN is ours until
                            then; NULL: it was lost */
    int64_t part_by;     /* FENCED: the session ends then at the latest; µs */
    bool quit;           /* the loop ends */

    /* session */
    qm_lun_lock *lun_lock; /* no other writer on this node; NULL: parted */
    qm_lun *lun;           /* NULL: lost, or with the helper */
    bool lost;             /* it is: nothing more can be sent on it */
    qm_lun_info info;
    session_job *job; /* NULL: the helper is idle */
    int job_done;     /* eventfd */
    loop_source *job_source;
    int64_t retry_at;    /* no job before; µs */
    unsigned limit_s;    /* for reconnecting; it can change */
    int64_t give_up_at;  /* ACQUIRING, RECONNECTING: deadline, µs */
    unsigned failures;   /* jobs in a row */
    int64_t begun;       /* when the session did, µs */
    unsigned brief;      /* sessions in a row that were lost soon */
    char *fence_reason;  /* to be fenced as soon as nobody uses the LUN */
    bool doubt;          /* somebody reset the LUN: nothing is sent before it is
                            known who holds it */
    bool polling;        /* a look at the reservation is under way */
    bool asking;         /* it began after the doubt */
    qm_scsi_status loss; /* not told yet: see qm__lun_loss() */
    int64_t held_at; /* when a failed request was last held, µs; 0: never */
    bool unfenced;   /* the target knows none, and that was accepted */
    bool measuring;  /* it is asked for its size … */
    bool renew;      /* … and clients have to learn it */
    gate_paths paths;
    int64_t tick_at; /* next gate_tick(), µs */

    /* requests: queue.c */
    request_pool *pool;
    request *waiting, **waiting_end; /* by sequence */
    request *in_flight;              /* newest first */
    uint64_t sequence;
    unsigned n_in_flight, n_waiting; /* requests */
    unsigned n_writing;              /* in flight: writes and flushes */
    unsigned n_orphans;              /* in flight, their client is gone */
    unflushed unflushed;             /* writes: unflushed.c */
    bool flushing;                   /* the drain's flush is under way … */
    uint64_t covers;                 /* … see unflushed_covered() */
    bool repaired;                   /* it failed, and all was written again */
    bool outdated;                   /* writes were let through since */
    gate_flush flushed;              /* it came back */
    request *together[GATE_MERGE_MAX]; /* merge.c: came together */
    unsigned n_together;

    /* clients: clients.c */
    nbd_export export;
    int flight;           /* vhost_flight_new(); -1: not yet */
    GPtrArray *clients;   /* gate_client */
    GPtrArray *processes; /* fence_process, connected or to be remembered */

    chatter chatter[CHATTER_COUNT];
    gate_counters counters;
    qm_recent_writes recent;
    gate_notify notify;
    void *notify_opaque;
};

/* --- gate.c -------------------------------------------------------------- */

gate *gate_new(const gate_settings *settings, loop *l, keeper *k);
void gate_free(gate *g);
/* Logs in for the first time; blocks until @deadline. */
bool gate_first_login(gate *g, int64_t deadline, GError **error);

/* Orders from the control side.  *ret_ended: done at once, no news follow. */
bool gate_acquire(gate *g, uint64_t generation, bool hold, int64_t deadline,
                  bool *ret_ended, GError **error);
bool gate_open(gate *g, GError **error);
bool gate_drain(gate *g, bool *ret_ended, GError **error);
/* From now on the reservation's key shows whether anything was written. */
bool gate_seal(gate *g, GError **error);

/* Runs the state machine; false: refused in this state. */
bool gate_event_happened(gate *g, gate_event event, const char *why);
/* The drain's flush came back (g->flushed). */
void gate_drain_ended(gate *g);

/* The session is lost: drops it; requests in flight wait again. */
void gate_session_lost(gate *g);
/* A write waits for a key that nobody was told: takes the LUN anew. */
void gate_unseal(gate *g);
/* Another nexus has the LUN (g->fence_reason): the end. */
void gate_fence(gate *g);
/* FENCED: ends the session when it may. */
void gate_part(gate *g);
/* Starts what the state needs of the session helper. */
void gate_drive_session(gate *g, int64_t now);

/* --- resize.c ------------------------------------------------------------ */

/* Looks how large the LUN is now; news follow.  @renew: disconnects clients, so
 * that they connect again and are told.  LOST, BUSY. */
bool gate_measure(gate *g, bool renew, GError **error);

/* --- trouble.c ----------------------------------------------------------- */

/* The last trouble, for who asks for the gate's status. */
void gate_set_reason(gate *g, const char *why);
/* A failure that an administrator has to see, but not at every attempt. */
void gate_note_trouble(gate *g, const char *what, const GError *error);
/* Calls gate.notify, if it is set. */
void gate_tell(gate *g, gate_news news, const GError *error);
/* READ_ONLY: @lun is write-protected, and the disk is not read-only. */
bool gate_may_write(const gate *g, const qm_lun *lun, GError **error);
/* Another nexus has the LUN: the loop calls gate_fence(). */
void gate_must_fence(gate *g, const char *why);
/* All was written and flushed, and the guest stands still: that another node
 * takes the disk is what was planned. */
bool gate_is_drained(const gate *g);

/* --- serve.c ------------------------------------------------------------- */

/* Serves until g->quit. */
void gate_run(gate *g);

/* --- queue.c ------------------------------------------------------------- */

void queue_init(gate *g);
/* nbd_submit: a request from a client.  @opaque: the gate.  Leaves with the
 * next merge_send(), which must come before anything else happens. */
void queue_submit(void *opaque, request *r);
/* Sends what may be sent now. */
void queue_pump(gate *g);
/* @conn (r->conn) ends: its waiting requests go, those in flight become
 * orphans. */
void queue_orphan(gate *g, const void *conn);
/* vhost_recall.  @opaque: the gate. */
request *queue_recall(void *opaque, const vhost *v, unsigned queue);
/* Flushes once nothing that writes is in flight. */
void queue_drain(gate *g);
/* What found no room is tried again. */
void queue_try_held(gate *g);
/* Does a write wait? */
bool queue_wants_to_write(const gate *g);

/* What the LUN is asked for. */
qm_lun_op queue_op(const request *r);
/* For merge.c.  @r goes to the target now, by itself. */
void queue_send(gate *g, request *r);
/* @r is on its way in @n commands. */
void queue_sent(gate *g, request *r, unsigned n);
/* One of its commands came back. */
void queue_answered(gate *g, request *r, const qm_scsi_status *status);
/* Its command came back, but what became of @r is not known. */
void queue_send_again(gate *g, request *r);
/* A command that is no request's was not done, since the LUN is another's, was
 * reset or cannot be reached: the gate sees to that.  false: none of these. */
bool queue_interrupted(gate *g, const qm_scsi_status *status);

/* --- parts.c ------------------------------------------------------------- */

/* Commands that the data of @r take. */
unsigned parts_needed(const gate *g, const request *r);
/* Divides it among @n. */
void parts_make(gate *g, request *r, unsigned n);

/* --- merge.c ------------------------------------------------------------- */

/* @r leaves with merge_send().  false: it can share no command. */
bool merge_add(gate *g, request *r);
/* Sends what was added. */
void merge_send(gate *g);

/* --- clients.c ----------------------------------------------------------- */

/* Takes a new connection.  @queues: of a QEMU that hands over its guest's
 * queues. */
void clients_accept(gate *g, int fd, bool queues);
/* As nbd.h and vhost.h have it. */
int clients_fd(const gate_client *c);
short clients_events(const gate_client *c);
bool clients_stalled(const gate_client *c);
bool clients_receive(gate *g, gate_client *c);
bool clients_send(gate *g, gate_client *c);
/* The LUN has another size. */
void clients_resized(gate *g, bool renew);
/* Removes those that ended. */
void clients_reap(gate *g);
void clients_kill(gate *g);
pid_t clients_pid(const gate *g); /* 0: none is connected */
/* "nbd", "vhost-user"; "": none is connected. */
const char *clients_protocol(const gate *g);
void clients_free(gate *g);

#endif
