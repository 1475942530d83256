/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The guest may change all of this memory at any time.  So each number is read
 * once, into a variable of our own, and checked there; and what we have to
 * rely on later (which requests are under way) is kept elsewhere.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <glib.h>
#include "virtqueue.h"

#define GET16(at) GUINT16_FROM_LE(__atomic_load_n(at, __ATOMIC_RELAXED))
#define SET16(at, value)                                                       \
    __atomic_store_n(at, GUINT16_TO_LE(value), __ATOMIC_RELAXED)

static bool
broken(virtqueue *q, const char *why)
{
    q->broken = why;
    return false;
}

static uint16_t *
used_event(const virtqueue *q)
{
    return &q->avail->ring[q->terms.num];
}

static uint16_t *
avail_event(const virtqueue *q)
{
    return (uint16_t *) (void *) &q->used->ring[q->terms.num];
}

static void
note_used(const virtqueue *q, const void *at, uint64_t length)
{
    uint64_t offset = (uint64_t) ((const uint8_t *) at -
                                  (const uint8_t *) (const void *) q->used);

    if (q->terms.log != NULL)
        log_written(q->terms.log, q->used_guest + offset, length);
}

static unsigned
at_ring(const virtqueue *q, uint16_t place)
{
    return place & (q->terms.num - 1);
}

/* The ring's places that the guest does not use: of what was taken and is not
 * answered.  Guests only write there, and whoever takes the queue next reads.
 */
static void
put_place(virtqueue *q, uint16_t place, uint16_t head)
{
    unsigned at = at_ring(q, place);

    q->place[head] = place;
    q->heads[at] = head;
    SET16(&q->avail->ring[at], head);
    if (q->terms.log != NULL)
        log_written(
            q->terms.log,
            q->avail_guest + offsetof(struct vring_avail, ring) + 2 * at, 2);
}

/* --- where it is --------------------------------------------------------- */

static void *
find(const guest_memory *m, uint64_t address, uint64_t length, uint64_t align,
     uint64_t *ret_guest)
{
    return address % align == 0
               ? guest_memory_at_user(m, address, length, ret_guest)
               : NULL;
}

bool
virtqueue_move(virtqueue *q, const virtqueue_terms *t,
               const guest_memory *memory)
{
    uint64_t n = t->num, ignored;

    if (n == 0 || n > VIRTQUEUE_MAX || (n & (n - 1)) != 0)
        return broken(q, "an invalid queue size");
    if (memory == NULL)
        return broken(q, "a queue without memory");
    q->terms = *t;
    q->memory = memory;
    q->desc =
        find(memory, t->desc, n * sizeof(struct vring_desc), 16, &ignored);
    q->avail = find(memory, t->avail, 2 * (3 + n), 2, &q->avail_guest);
    q->used = find(memory, t->used, 6 + n * sizeof(struct vring_used_elem), 4,
                   &q->used_guest);
    return (q->desc != NULL && q->avail != NULL && q->used != NULL) ||
           broken(q, "a queue outside of the shared memory");
}

/* --- what an earlier gate had taken -------------------------------------- */

int
virtqueue_by_counter(const void *a, const void *b)
{
    const virtqueue_taken *x = a, *y = b;

    return x->counter < y->counter ? -1 : x->counter > y->counter;
}

/* It may have ended between the answers and the note that they were given. */
static void
settle_last(const virtqueue *q)
{
    flight_area *f = q->flight;
    uint16_t n = (uint16_t) (q->told - f->used), head = f->last;

    for (; n > 0 && n <= q->terms.num && head < q->terms.num; n--) {
        f->entries[head].busy = 0;
        head = f->entries[head].next;
    }
    f->used = q->told;
}

static void
take_up(virtqueue *q)
{
    flight_area *f = q->flight;
    virtqueue_taken all[VIRTQUEUE_MAX];
    unsigned n = 0;

    if (f->version != FLIGHT_VERSION || f->num != q->terms.num) {
        memset(f, 0, FLIGHT_SIZE(q->terms.num));
        f->version = FLIGHT_VERSION;
        f->num = (uint16_t) q->terms.num;
        f->used = q->told;
        return;
    }
    settle_last(q);
    for (uint16_t i = 0; i < q->terms.num; i++)
        if (f->entries[i].busy != 0)
            all[n++] = (virtqueue_taken){f->entries[i].counter, i};
    qsort(all, n, sizeof all[0], virtqueue_by_counter);
    for (unsigned i = 0; i < n; i++) {
        q->again[i] = all[i].head;
        put_place(q, (uint16_t) (q->told + i), all[i].head);
    }
    q->n_again = n;
    if (n == 0)
        return;
    q->counter = all[n - 1].counter;
    q->next = (uint16_t) (q->told + n);
}

bool
virtqueue_start(virtqueue *q, const virtqueue_terms *terms, uint16_t base,
                const guest_memory *memory, flight_area *flight)
{
    *q = (virtqueue){.flight = flight, .next = base};
    if (!virtqueue_move(q, terms, memory))
        return false;
    q->filled = q->told = GET16(&q->used->idx);
    take_up(q);
    return true;
}

/* --- taking -------------------------------------------------------------- */

static struct vring_desc
read_descriptor(const struct vring_desc *at)
{
    return (struct vring_desc){
        .addr = GUINT64_FROM_LE(__atomic_load_n(&at->addr, __ATOMIC_RELAXED)),
        .len = GUINT32_FROM_LE(__atomic_load_n(&at->len, __ATOMIC_RELAXED)),
        .flags = GET16(&at->flags),
        .next = GET16(&at->next),
    };
}

static bool
add_buffer(virtqueue *q, virtqueue_chain *c, const struct vring_desc *d)
{
    bool in = (d->flags & VRING_DESC_F_WRITE) != 0;
    uint64_t address = d->addr, left = d->len;

    if (left == 0)
        return broken(q, "an empty buffer");
    if (!in && c->n_in > 0)
        return broken(q, "a readable buffer after a writable one");
    while (left > 0) {
        uint64_t length = left;
        void *at = guest_memory_at(q->memory, address, &length);

        if (at == NULL)
            return broken(q, "a buffer outside of the shared memory");
        if (c->n_out + c->n_in == VIRTQUEUE_PIECES)
            return broken(q, "a request of too many buffers");
        c->iov[c->n_out + c->n_in] = (struct iovec){at, length};
        *(in ? &c->n_in : &c->n_out) += 1;
        address += length;
        left -= length;
    }
    return true;
}

/* A table of descriptors elsewhere in the guest's memory. */
static const struct vring_desc *
find_table(virtqueue *q, const struct vring_desc *d, unsigned *ret_n)
{
    uint64_t length = d->len;
    const struct vring_desc *table =
        guest_memory_at(q->memory, d->addr, &length);

    if (!q->terms.indirect || (d->flags & VRING_DESC_F_NEXT) != 0 ||
        d->len == 0 || d->len % sizeof *table != 0 || d->addr % 8 != 0 ||
        table == NULL || length < d->len) {
        (void) broken(q, "an invalid indirect descriptor table");
        return NULL;
    }
    *ret_n = d->len / (unsigned) sizeof *table;
    return table;
}

static bool
collect(virtqueue *q, virtqueue_chain *c)
{
    const struct vring_desc *table = q->desc;
    unsigned n = q->terms.num, left = n, i = c->head;

    c->n_out = c->n_in = 0;
    for (;;) {
        struct vring_desc d = read_descriptor(&table[i]);

        if ((d.flags & VRING_DESC_F_INDIRECT) != 0) {
            if (table != q->desc)
                return broken(q, "a nested indirect descriptor table");
            table = find_table(q, &d, &n);
            if (table == NULL)
                return false;
            left = n;
            i = 0;
            continue;
        }
        if (!add_buffer(q, c, &d))
            return false;
        if ((d.flags & VRING_DESC_F_NEXT) == 0)
            return true;
        if (--left == 0 || d.next >= n)
            return broken(q, "a descriptor chain without an end");
        i = d.next;
    }
}

/* false: there is none, or it is broken. */
static bool
next_head(virtqueue *q, uint16_t *ret_head)
{
    uint16_t offered, head;

    if (q->at_again < q->n_again) {
        *ret_head = q->again[q->at_again];
        return true;
    }
    offered =
        GUINT16_FROM_LE(__atomic_load_n(&q->avail->idx, __ATOMIC_ACQUIRE));
    if (offered == q->next)
        return false;
    if ((uint16_t) (offered - q->next) > q->terms.num)
        return broken(q, "more requests than the queue size");
    head = GET16(&q->avail->ring[q->next & (q->terms.num - 1)]);
    if (head >= q->terms.num)
        return broken(q, "a descriptor index out of range");
    *ret_head = head;
    return true;
}

virtqueue_got
virtqueue_take(virtqueue *q, virtqueue_chain *c)
{
    flight_entry *e;

    if (q->broken != NULL)
        return VIRTQUEUE_BROKEN;
    if (!next_head(q, &c->head))
        return q->broken != NULL ? VIRTQUEUE_BROKEN : VIRTQUEUE_EMPTY;
    if (q->taken[c->head]) {
        (void) broken(q, "a request twice");
        return VIRTQUEUE_BROKEN;
    }
    if (!collect(q, c))
        return VIRTQUEUE_BROKEN;
    q->taken[c->head] = true;
    if (q->at_again < q->n_again) {
        q->at_again++;
        return VIRTQUEUE_TAKEN;
    }
    q->place[c->head] = q->next;
    q->heads[at_ring(q, q->next)] = c->head;
    q->next++;
    e = &q->flight->entries[c->head];
    e->counter = ++q->counter;
    __atomic_store_n(&e->busy, 1, __ATOMIC_RELEASE);
    return VIRTQUEUE_TAKEN;
}

/* --- kicks --------------------------------------------------------------- */

void
virtqueue_look(virtqueue *q)
{
    if (q->broken == NULL && !q->terms.event_idx)
        SET16(&q->used->flags, VRING_USED_F_NO_NOTIFY);
}

bool
virtqueue_wait(virtqueue *q)
{
    if (q->broken != NULL)
        return false;
    if (q->terms.event_idx) {
        SET16(avail_event(q), q->next);
        note_used(q, avail_event(q), 2);
    } else {
        SET16(&q->used->flags, 0);
        note_used(q, &q->used->flags, 2);
    }
    __atomic_thread_fence(__ATOMIC_SEQ_CST);
    return GET16(&q->avail->idx) != q->next;
}

/* --- answers ------------------------------------------------------------- */

/* What is answered goes to the front of what is under way.  So the rest stands
 * where the guest's answers end: QEMU, which knows nothing but their number
 * when its gate is gone, can save the guest all the same. */
static void
move_to_front(virtqueue *q, uint16_t head)
{
    uint16_t place = q->place[head], front = q->filled;

    if (place == front)
        return;
    put_place(q, place, q->heads[at_ring(q, front)]);
    put_place(q, front, head);
}

void
virtqueue_answer(virtqueue *q, uint16_t head, uint32_t written)
{
    unsigned at = q->filled & (q->terms.num - 1);
    struct vring_used_elem *e;

    g_return_if_fail(head < q->terms.num && q->taken[head]);
    if (q->broken == NULL)
        move_to_front(q, head);
    q->taken[head] = false;
    q->answered[at] = head;
    q->filled++;
    if (q->broken != NULL)
        return;
    e = &q->used->ring[at];
    e->id = GUINT32_TO_LE(head);
    e->len = GUINT32_TO_LE(written);
    note_used(q, e, sizeof *e);
    q->flight->entries[head].next = q->flight->last;
    q->flight->last = head;
}

/* The order is what settle_last() counts on. */
bool
virtqueue_publish(virtqueue *q)
{
    uint16_t from = q->told, since = q->signalled;
    bool first = !q->has_signalled;

    if (q->filled == q->told || q->broken != NULL)
        return false;
    __atomic_store_n(&q->used->idx, GUINT16_TO_LE(q->filled), __ATOMIC_RELEASE);
    note_used(q, &q->used->idx, 2);
    q->told = q->filled;
    for (; from != q->told; from++)
        q->flight->entries[q->answered[from & (q->terms.num - 1)]].busy = 0;
    __atomic_store_n(&q->flight->used, q->told, __ATOMIC_RELEASE);
    __atomic_thread_fence(__ATOMIC_SEQ_CST);
    if (!q->terms.event_idx)
        return (GET16(&q->avail->flags) & VRING_AVAIL_F_NO_INTERRUPT) == 0;
    q->signalled = q->told;
    q->has_signalled = true;
    return first || vring_need_event(GET16(used_event(q)), q->told, since);
}

void
virtqueue_give_back(virtqueue *q, const uint16_t *heads, unsigned n)
{
    q->next = (uint16_t) (q->next - n);
    for (unsigned i = 0; i < n; i++) {
        q->taken[heads[i]] = false;
        q->flight->entries[heads[i]].busy = 0;
        if (q->broken == NULL)
            put_place(q, (uint16_t) (q->next + i), heads[i]);
    }
}
