/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_VIRTQUEUE_H
#define GATE_VIRTQUEUE_H

/*
 * A queue of virtio's (1.1, 2.6 "Split Virtqueues"), seen from the device: the
 * guest offers chains of buffers, and gets them back.  Whatever the guest has
 * written there wrong ends the queue, with a reason; it stays like that until
 * the guest sets it up again.
 */
#include <linux/virtio_ring.h>
#include <sys/uio.h>
#include "shared-memory.h"

#define VIRTQUEUE_MAX    1024 /* requests that a queue has room for */
#define VIRTQUEUE_PIECES 1024 /* buffers of one request */

/* What is under way, in memory that survives the gate: the next one goes on
 * with it.  As in vhost-user's description of its in-flight memory, whose
 * layout is the device's own business. */
typedef struct {
    uint8_t busy;
    uint8_t unused[5];
    uint16_t next;    /* of the last that were answered together */
    uint64_t counter; /* order in which they were taken */
} flight_entry;

typedef struct {
    uint64_t features; /* 0 */
    uint16_t version;  /* FLIGHT_VERSION; 0: new */
    uint16_t num;
    uint16_t last; /* of those that were answered together … */
    uint16_t used; /* … after which the guest saw so many */
    flight_entry entries[];
} flight_area;

#define FLIGHT_VERSION 1
/* Bytes that a queue for @num requests needs. */
#define FLIGHT_SIZE(num) (sizeof(flight_area) + (num) * sizeof(flight_entry))

/* Where it is, as QEMU told. */
typedef struct {
    unsigned num;               /* requests: a power of two */
    uint64_t desc, avail, used; /* addresses of QEMU's */
    bool event_idx;             /* negotiated … */
    bool indirect;              /* … */
    const shared_area *log;     /* NULL: nobody wants to know */
} virtqueue_terms;

typedef struct {
    virtqueue_terms terms;
    const char *broken; /* why it has ended; NULL: it has not */
    const guest_memory *memory;
    struct vring_desc *desc;
    struct vring_avail *avail;
    struct vring_used *used;
    uint64_t avail_guest, used_guest; /* their addresses in the guest */

    uint16_t next;      /* of those offered, to be taken */
    uint16_t filled;    /* answers … */
    uint16_t told;      /* … of which the guest may know */
    uint16_t signalled; /* … when it was last interrupted */
    bool has_signalled;
    uint64_t counter;
    flight_area *flight;
    bool taken[VIRTQUEUE_MAX];     /* by head */
    uint16_t place[VIRTQUEUE_MAX]; /* … where the ring has it */
    uint16_t heads[VIRTQUEUE_MAX]; /* by place, as the ring has them */
    uint16_t again[VIRTQUEUE_MAX]; /* heads that an earlier gate had taken … */
    unsigned n_again, at_again;    /* … */
    uint16_t answered[VIRTQUEUE_MAX]; /* heads of [told, filled) */
} virtqueue;

/* A request of the guest's. */
typedef struct {
    uint16_t head;                      /* its name */
    unsigned n_out, n_in;               /* buffers to read, to write … */
    struct iovec iov[VIRTQUEUE_PIECES]; /* … in this order */
} virtqueue_chain;

/* One that was taken, and its place in the order of arrival. */
typedef struct {
    uint64_t counter;
    uint16_t head;
} virtqueue_taken;

int virtqueue_by_counter(const void *a, const void *b); /* sorts them */

typedef enum {
    VIRTQUEUE_EMPTY,
    VIRTQUEUE_TAKEN,
    VIRTQUEUE_BROKEN
} virtqueue_got;

/* @base: number of the next request that is offered.  @flight: FLIGHT_SIZE()
 * bytes.  What was under way there comes first again.  @memory and @flight must
 * outlive its use.  false: broken. */
bool virtqueue_start(virtqueue *q, const virtqueue_terms *terms, uint16_t base,
                     const guest_memory *memory, flight_area *flight);
/* Addresses, memory or log are others; all else stays. */
bool virtqueue_move(virtqueue *q, const virtqueue_terms *terms,
                    const guest_memory *memory);
/* Fills @c. */
virtqueue_got virtqueue_take(virtqueue *q, virtqueue_chain *c);
/* The guest need not tell of more: we look. */
void virtqueue_look(virtqueue *q);
/* It shall tell of the next.  true: there is one already. */
bool virtqueue_wait(virtqueue *q);
/* @written: bytes, of its buffers to write. */
void virtqueue_answer(virtqueue *q, uint16_t head, uint32_t written);
/* Lets the guest see all answers.  true: it wants an interrupt. */
bool virtqueue_publish(virtqueue *q);
/* All that is under way, @n requests in their order, is the guest's again, as
 * if it had never been taken.  Only while the guest stands still. */
void virtqueue_give_back(virtqueue *q, const uint16_t *heads, unsigned n);

#endif
