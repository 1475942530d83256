/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The life of a queue.  QEMU ends it when the guest stops, and waits for that
 * with all it does: so only what is on its way to the storage is waited for.
 * What is not goes back to where the guest had put it, and whoever serves the
 * queue next (here or on another node) takes it from there.
 */
#include "config.h"
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>
#include "vhost-internal.h"

#define FLIGHT_ALIGN 64u /* bytes: queues share no line of a cache */

vhost_queue *
vhost_queue_at(vhost *v, uint64_t index)
{
    vhost_queue *q;

    if (index >= VHOST_QUEUES)
        return NULL;
    if (v->queues[index] == NULL) {
        q = g_new0(vhost_queue, 1);
        q->index = (unsigned) index;
        q->kick = q->call = q->err = -1;
        v->queues[index] = q;
        v->n_queues = MAX(v->n_queues, (unsigned) index + 1);
    }
    return v->queues[index];
}

void
vhost_replace_fd(int *fd, int next)
{
    if (*fd >= 0)
        close(*fd);
    *fd = next;
}

/* QEMU has it open, too: so epoll would not forget it. */
void
vhost_queue_deaf(vhost *v, vhost_queue *q)
{
    if (q->kick >= 0)
        (void) epoll_ctl(v->epoll, EPOLL_CTL_DEL, q->kick, NULL);
    vhost_replace_fd(&q->kick, -1);
}

void
vhost_queue_free(vhost_queue *q)
{
    if (q == NULL)
        return;
    vhost_replace_fd(&q->kick, -1);
    vhost_replace_fd(&q->call, -1);
    vhost_replace_fd(&q->err, -1);
    if (q->returned != NULL)
        g_array_free(q->returned, TRUE);
    g_free(q->own);
    g_free(q);
}

/* --- begin --------------------------------------------------------------- */

size_t
vhost_flight_each(unsigned queue_size)
{
    return (FLIGHT_SIZE(queue_size) + FLIGHT_ALIGN - 1) / FLIGHT_ALIGN *
           FLIGHT_ALIGN;
}

static flight_area *
find_flight(vhost *v, vhost_queue *q)
{
    if (v->flight.at != NULL && q->index < v->flight_queues &&
        q->terms.num <= v->flight_size)
        return (flight_area *) (void *) (v->flight.at +
                                         q->index *
                                             vhost_flight_each(v->flight_size));
    g_free(q->own);
    /* virtqueue_start() refuses a larger queue. */
    q->own = g_malloc0(FLIGHT_SIZE(MIN(q->terms.num, VIRTQUEUE_MAX)));
    return q->own;
}

static void
complete_terms(const vhost *v, vhost_queue *q)
{
    q->terms.event_idx = VHOST_HAS(v, VIRTIO_RING_F_EVENT_IDX);
    q->terms.indirect = VHOST_HAS(v, VIRTIO_RING_F_INDIRECT_DESC);
    q->terms.log = vhost_log(v);
}

/* Only this queue: others of the guest's go on. */
static void
queue_broken(vhost *v, vhost_queue *q)
{
    static const uint64_t one = 1;

    q->more = false;
    v->trouble = q->q.broken;
    if (q->err >= 0)
        (void) !write(q->err, &one, sizeof one); /* nobody needs to hear it */
}

void
vhost_queue_try(vhost *v, vhost_queue *q)
{
    if (q->runs || q->kick < 0 || !q->enabled || q->terms.num == 0 ||
        q->terms.desc == 0)
        return;
    complete_terms(v, q);
    q->runs = q->more = true;
    if (!virtqueue_start(&q->q, &q->terms, q->base, v->memory,
                         find_flight(v, q)))
        queue_broken(v, q);
}

void
vhost_queue_moved(vhost *v, vhost_queue *q)
{
    if (!q->runs)
        return;
    complete_terms(v, q);
    if (q->q.broken == NULL && !virtqueue_move(&q->q, &q->terms, v->memory))
        queue_broken(v, q);
}

/* --- service ------------------------------------------------------------- */

void
vhost_queue_serve(vhost *v, vhost_queue *q)
{
    if (!q->runs || q->ends) {
        q->more = false;
        return;
    }
    virtqueue_look(&q->q);
    for (unsigned n = 0;
         n <= q->terms.num && request_pool_has_room(v->terms.pool); n++)
        switch (virtqueue_take(&q->q, &v->chain)) {
        case VIRTQUEUE_TAKEN:
            q->under_way++;
            vhost_blk_request(v, q);
            break;
        case VIRTQUEUE_EMPTY:
            if (virtqueue_wait(&q->q))
                break;
            q->more = false;
            return;
        case VIRTQUEUE_BROKEN:
            queue_broken(v, q);
            return;
        }
}

void
vhost_queue_publish(vhost *v, vhost_queue *q)
{
    static const uint64_t one = 1;

    if (q->runs && virtqueue_publish(&q->q) && q->call >= 0)
        (void) !write(q->call, &one, sizeof one); /* full: it knows already */
}

/* --- end ----------------------------------------------------------------- */

static void
take_back(vhost *v, vhost_queue *q)
{
    request *r = v->terms.recall(v->terms.opaque, v, q->index);

    while (r != NULL) {
        request *next = r->next;
        virtqueue_taken one = {r->sequence, (uint16_t) r->cookie};

        if (q->returned == NULL)
            q->returned = g_array_new(FALSE, FALSE, sizeof one);
        g_array_append_val(q->returned, one);
        q->under_way--;
        request_put(v->terms.pool, r);
        r = next;
    }
}

static void
give_back(vhost_queue *q)
{
    uint16_t heads[VIRTQUEUE_MAX];
    unsigned n = 0;

    if (q->returned == NULL)
        return;
    g_array_sort(q->returned, virtqueue_by_counter);
    for (; n < q->returned->len && n < VIRTQUEUE_MAX; n++)
        heads[n] = g_array_index(q->returned, virtqueue_taken, n).head;
    virtqueue_give_back(&q->q, heads, n);
    g_array_free(q->returned, TRUE);
    q->returned = NULL;
}

bool
vhost_queue_settle(vhost *v)
{
    vhost_queue *q = v->ending;

    if (q->runs) {
        take_back(v, q);
        if (q->under_way > 0)
            return false;
        vhost_queue_publish(v, q);
        give_back(q);
        q->base = q->q.next;
    }
    q->runs = q->ends = q->more = false;
    vhost_queue_deaf(v, q);
    vhost_replace_fd(&q->call, -1);
    v->ending = NULL;
    return true;
}
