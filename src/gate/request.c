/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Requests and their buffers are used again, the most recent first: its pages
 * are mapped and still in the cache.  Buffers come in powers of two.  There is
 * one limit for all clients of a gate together, idle buffers included: a guest
 * that has taken over its QEMU can open as many connections as it likes, and
 * what they take is outside of its VM's limit.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <glib.h>
#include "request.h"

#define CLASS_MIN_BITS 12 /* 4 KiB */
#define CLASSES        14 /* … 32 MiB = NBD_MAX_PAYLOAD */
#define ALIGNMENT      4096
#define NO_BUFFER      (-1)

typedef struct free_buffer {
    struct free_buffer *next;
} free_buffer;

struct request_pool {
    request *idle; /* request objects without buffers */
    free_buffer *buffers[CLASSES];
    size_t idle_bytes, used_bytes; /* of buffers */
};

static_assert((1u << (CLASS_MIN_BITS + CLASSES - 1)) == NBD_MAX_PAYLOAD);

request_pool *
request_pool_new(void)
{
    return g_new0(request_pool, 1);
}

void
request_pool_free(request_pool *pool)
{
    if (pool == NULL)
        return;
    while (pool->idle != NULL) {
        request *r = pool->idle;

        pool->idle = r->next;
        g_free(r->places);
        g_free(r);
    }
    for (int i = 0; i < CLASSES; i++)
        while (pool->buffers[i] != NULL) {
            free_buffer *b = pool->buffers[i];

            pool->buffers[i] = b->next;
            free(b);
        }
    g_free(pool);
}

static size_t
class_size(int c)
{
    return (size_t) 1 << (CLASS_MIN_BITS + c);
}

static int
class_of(uint32_t length)
{
    int bits = length > 1 ? 32 - __builtin_clz(length - 1) : 0;

    return bits > CLASS_MIN_BITS ? bits - CLASS_MIN_BITS : 0;
}

bool
request_pool_has_room(const request_pool *pool)
{
    return pool->used_bytes < REQUEST_POOL_ROOM;
}

size_t
request_pool_bytes(const request_pool *pool)
{
    return pool->used_bytes + pool->idle_bytes;
}

/* Frees idle buffers, the largest first, until those in use fit. */
static void
make_room(request_pool *pool)
{
    for (int c = CLASSES - 1; c >= 0; c--)
        while (pool->buffers[c] != NULL &&
               request_pool_bytes(pool) > REQUEST_POOL_MAX) {
            free_buffer *b = pool->buffers[c];

            pool->buffers[c] = b->next;
            pool->idle_bytes -= class_size(c);
            free(b);
        }
}

static uint8_t *
get_buffer(request_pool *pool, int c)
{
    free_buffer *b = pool->buffers[c];
    void *fresh;

    pool->used_bytes += class_size(c);
    if (b != NULL) {
        pool->buffers[c] = b->next;
        pool->idle_bytes -= class_size(c);
        return (uint8_t *) b;
    }
    make_room(pool);
    fresh = aligned_alloc(ALIGNMENT, class_size(c));
    if (fresh == NULL)
        g_error("no memory for a request of %zu bytes", class_size(c));
    return fresh;
}

static void
give_buffer(request_pool *pool, request *r, uint32_t length)
{
    r->buf_class = class_of(length);
    r->buf = get_buffer(pool, r->buf_class);
}

request *
request_get(request_pool *pool, uint32_t length)
{
    request *r = pool->idle;

    if (r != NULL) {
        pool->idle = r->next;
        *r = (request){.places = r->places, .room_places = r->room_places};
    } else {
        r = g_new0(request, 1);
    }
    r->buf_class = NO_BUFFER;
    if (length > 0)
        give_buffer(pool, r, length);
    return r;
}

void
request_put(request_pool *pool, request *r)
{
    if (r->buf_class != NO_BUFFER) {
        free_buffer *b = (free_buffer *) (void *) r->buf;

        if (request_pool_bytes(pool) > REQUEST_POOL_ROOM) {
            free(b);
        } else {
            b->next = pool->buffers[r->buf_class];
            pool->buffers[r->buf_class] = b;
            pool->idle_bytes += class_size(r->buf_class);
        }
        pool->used_bytes -= class_size(r->buf_class);
    }
    if (r->parts != &r->part)
        g_free(r->parts);
    g_free(r->slices);
    guest_memory_unref(r->memory);
    r->next = pool->idle;
    pool->idle = r;
}

request *
request_split(request_pool *pool, request *r)
{
    request *data = request_get(pool, 0);

    data->buf = r->buf;
    data->buf_class = r->buf_class;
    data->command = r->command;
    data->no_hole = r->no_hole;
    data->offset = r->offset;
    data->length = r->length;
    r->buf = NULL;
    r->buf_class = NO_BUFFER;
    return data;
}

size_t
request_room(const request *r)
{
    return r->buf_class != NO_BUFFER ? class_size(r->buf_class) : 0;
}

void
request_place(request *r, const struct iovec *iov, unsigned n)
{
    if (n > r->room_places) {
        g_free(r->places);
        r->places = g_new(struct iovec, n);
        r->room_places = n;
    }
    if (n > 0)
        memcpy(r->places, iov, n * sizeof *iov);
    r->n_places = n;
}

void
request_copy(request *r, const struct iovec *iov, unsigned n)
{
    uint8_t *to = r->buf;

    for (unsigned i = 0; i < n; i++) {
        memcpy(to, iov[i].iov_base, iov[i].iov_len);
        to += iov[i].iov_len;
    }
}

void
request_keep(request_pool *pool, request *r)
{
    if (r->n_places == 0 || r->buf != NULL)
        return;
    give_buffer(pool, r, r->length);
    request_copy(r, r->places, r->n_places);
    r->n_places = 0;
}
