/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_VHOST_INTERNAL_H
#define GATE_VHOST_INTERNAL_H

/*
 * Shared by vhost*.c: vhost.c speaks with QEMU, vhost-memory.c has what it
 * shares, vhost-ring.c begins and ends
 * queues, vhost-blk.c makes requests of what the guest puts there.
 */
#include <glib.h>
#include "vhost.h"
#include "vhost-wire.h"
#include "virtqueue.h"

#define VHOST_QUEUES 256 /* as many as the protocol can name */

typedef struct {
    virtqueue q;
    unsigned index;
    virtqueue_terms terms; /* as told last */
    uint16_t base;
    int kick, call, err; /* eventfds; -1: none */
    bool enabled;
    bool runs;
    bool more;          /* there is something to be taken */
    bool ends;          /* as soon as nothing is under way */
    unsigned under_way; /* taken, not answered */
    GArray *returned;   /* virtqueue_taken, taken back; NULL: none */
    flight_area *own;   /* where QEMU keeps none */
} vhost_queue;

struct vhost {
    vhost_terms terms;
    int fd;              /* QEMU's */
    int epoll;           /* @fd, and the queues' kicks */
    int backend;         /* where we ask QEMU; -1: nowhere */
    const char *why;     /* it has ended; "" */
    const char *trouble; /* of a queue, not told yet; NULL: none */
    vhost_message message;
    uint64_t features, protocol; /* negotiated */
    guest_memory *memory;
    shared_area log;
    shared_area flight;
    uint16_t flight_queues, flight_size;
    vhost_queue *queues[VHOST_QUEUES]; /* NULL: never heard of */
    unsigned n_queues;                 /* below which they lie */
    vhost_queue *ending;               /* QEMU waits for its end */
    virtqueue_chain chain;
};

#define VHOST_HAS(v, bit) (((v)->features >> (bit) &1) != 0)

/* What becomes of a message. */
typedef enum {
    VHOST_DONE,
    VHOST_ANSWERED, /* its payload is the answer, header.size long */
    VHOST_LATER,    /* answered when it has ended */
    VHOST_WRONG
} vhost_outcome;

/* Ends the connection.  Returns false. */
bool vhost_end(vhost *v, const char *why);
vhost_outcome vhost_wrong(vhost *v, const char *why); /* the same */
vhost_outcome vhost_answer(vhost_message *m, uint64_t number);
/* Memory, log or features are others. */
void vhost_all_moved(vhost *v);
/* Where it is to be noted what was written; NULL: nobody wants to know. */
const shared_area *vhost_log(const vhost *v);

/* --- vhost-memory.c --- */

vhost_outcome vhost_set_memory(vhost *v, vhost_message *m);
vhost_outcome vhost_set_log(vhost *v, vhost_message *m);
vhost_outcome vhost_get_flight(vhost *v, vhost_message *m);
vhost_outcome vhost_set_flight(vhost *v, vhost_message *m);

/* --- vhost-ring.c --- */

/* Closes *@fd unless it is -1, and sets it to @next. */
void vhost_replace_fd(int *fd, int next);
/* NULL: there is no such queue. */
vhost_queue *vhost_queue_at(vhost *v, uint64_t index);
void vhost_queue_free(vhost_queue *q); /* NULL ok */
/* Bytes of in-flight memory for one queue of this size. */
size_t vhost_flight_each(unsigned queue_size);
/* Hears of no requests any more. */
void vhost_queue_deaf(vhost *v, vhost_queue *q);
/* Begins, if QEMU has said all there is to say of it. */
void vhost_queue_try(vhost *v, vhost_queue *q);
/* Memory, log or addresses are others. */
void vhost_queue_moved(vhost *v, vhost_queue *q);
/* Takes what the guest has put there. */
void vhost_queue_serve(vhost *v, vhost_queue *q);
void vhost_queue_publish(vhost *v, vhost_queue *q);
/* Goes on with the end of v->ending.  true: it has ended. */
bool vhost_queue_settle(vhost *v);

/* --- vhost-blk.c --- */

/* What a disk offers a guest.  A guest that was started keeps what it was
 * offered, wherever it goes: nothing may be taken away from this later. */
uint64_t vhost_blk_features(const nbd_export *export);
void vhost_blk_config(const vhost *v, void *ret, size_t size);
/* Makes a request of v->chain. */
void vhost_blk_request(vhost *v, vhost_queue *q);

#endif
