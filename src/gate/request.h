/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_REQUEST_H
#define GATE_REQUEST_H

/*
 * One request of a client, from its arrival to its reply, and the pool that
 * keeps the buffers.  Single-threaded, as everything on the data path.
 */
#include <sys/uio.h>
#include "disk/nbd-proto.h"
#include "shared-memory.h"

typedef struct request request;
typedef struct nbd_conn nbd_conn;

/* One SCSI command's share of a request. */
typedef struct {
    struct gate *gate;
    request *request;
    struct iovec own; /* where @iov is one of the buffer's */
    struct iovec *iov;
    int n_iov;
    uint64_t offset; /* bytes, on the LUN */
} request_part;

struct request {
    request *next; /* on the list it is on */
    void *conn;    /* who waits for it; NULL: gone, nobody does */
    uint8_t *buf;  /* data; NULL when there is none, or it lies in @places */
    int buf_class; /* pool's class of @buf */
    nbd_command command;
    bool fua;
    bool no_hole; /* WRITE_ZEROES: their blocks stay allocated */
    bool fast;    /* … rather fails than takes as long as a write */
    uint64_t cookie;
    uint64_t offset; /* bytes */
    uint32_t length; /* bytes */

    /* nbd.c: the reply */
    uint32_t error;
    uint32_t sent; /* bytes of header and data that are out */
    uint8_t header[NBD_REPLY_SIZE];

    /* vhost-blk.c: of a guest's own queue */
    void (*answer)(request *r, uint32_t error); /* NULL: nbd_reply() */
    struct iovec *places; /* data, in the guest's memory */
    unsigned n_places, room_places;
    guest_memory *memory; /* held; NULL: none */
    uint8_t *status;      /* the guest's */

    /* queue.c: how far it is */
    request *prev;       /* in flight: doubly linked */
    uint64_t sequence;   /* order of arrival */
    int64_t arrived;     /* when, µs */
    request_part *parts; /* &part, or allocated … */
    request_part part;
    struct iovec *slices; /* … with these; NULL: none */
    unsigned parts_left;  /* commands in flight */
    unsigned tries;       /* how often it was sent */
    bool lost;            /* outcome unknown: has to be sent again */
    bool repaired;        /* a flush: failed once, and all was written again */
    uint64_t covers;      /* a flush: see unflushed_covered() */
    bool again;           /* shared a command that failed: again, alone */
    bool held;            /* has failed: waits for a while, and is repeated */
    bool flushing;        /* the flush that stands in for FUA is under way */
};

/* Does it change what is on the disk? */
static inline bool
request_modifies(const request *r)
{
    return r->command == NBD_CMD_WRITE || r->command == NBD_CMD_TRIM ||
           r->command == NBD_CMD_WRITE_ZEROES;
}

typedef struct request_pool request_pool;

/* Bytes of buffers that a pool, and with it a gate, has at most: what is taken
 * on while there is room, and the largest request on top. */
#define REQUEST_POOL_ROOM (64u * 1024 * 1024)
#define REQUEST_POOL_MAX  (REQUEST_POOL_ROOM + NBD_MAX_PAYLOAD)

request_pool *request_pool_new(void);
/* Every request must have been put back.  NULL ok. */
void request_pool_free(request_pool *pool);
/* May a client ask for more?  Nothing is taken on without. */
bool request_pool_has_room(const request_pool *pool);
/* Of all buffers, in use and idle. */
size_t request_pool_bytes(const request_pool *pool);
/* @length: bytes of data that it needs room for; 0: no buffer. */
request *request_get(request_pool *pool, uint32_t length);
void request_put(request_pool *pool, request *r);
/* A new request that does the same as @r, with its data: @r has none any
 * more. */
request *request_split(request_pool *pool, request *r);
/* Bytes of the pool that its data take. */
size_t request_room(const request *r);
/* Its data lie there. */
void request_place(request *r, const struct iovec *iov, unsigned n);
/* Copies data of its length into its buffer. */
void request_copy(request *r, const struct iovec *iov, unsigned n);
/* Data that lie elsewhere get a buffer of the pool's, and are copied. */
void request_keep(request_pool *pool, request *r);

#endif
