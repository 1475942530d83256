/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The conversation with QEMU (vhost-user).  It waits for most answers with all
 * it does, so each is given at once, but for the end of a queue.  A message
 * that cannot be right ends the connection; QEMU comes back.
 */
#include "config.h"
#include <fcntl.h>
#include <linux/virtio_config.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <unistd.h>
#include "vhost-internal.h"

#define EVENTS 16

/* Bits of protocol features. */
#define MQ          0
#define LOG_SHMFD   1
#define REPLY_ACK   3
#define BACKEND_REQ 5
#define CONFIG      9
#define INFLIGHT    12
#define BIT(n)      (UINT64_C(1) << (n))
#define PROTOCOL                                                               \
    (BIT(MQ) | BIT(LOG_SHMFD) | BIT(REPLY_ACK) | BIT(BACKEND_REQ) |            \
     BIT(CONFIG) | BIT(INFLIGHT))

#define F_LOG_ALL  26 /* features of the transport */
#define F_PROTOCOL 30

#define INDEX   0xffu  /* KICK, CALL, ERR: which queue … */
#define WITHOUT 0x100u /* … gets none */

bool
vhost_end(vhost *v, const char *why)
{
    if (v->why[0] == '\0')
        v->why = why;
    return false;
}

vhost_outcome
vhost_wrong(vhost *v, const char *why)
{
    (void) vhost_end(v, why);
    return VHOST_WRONG;
}

const shared_area *
vhost_log(const vhost *v)
{
    return VHOST_HAS(v, F_LOG_ALL) && v->log.at != NULL ? &v->log : NULL;
}

static int
take_fd(vhost_message *m)
{
    int fd = m->n_fds > 0 ? m->fds[0] : -1;

    if (fd >= 0)
        m->fds[0] = -1;
    return fd;
}

void
vhost_all_moved(vhost *v)
{
    for (unsigned i = 0; i < v->n_queues; i++)
        if (v->queues[i] != NULL)
            vhost_queue_moved(v, v->queues[i]);
}

/* --- features ------------------------------------------------------------ */

static uint64_t
offered(const vhost *v)
{
    return vhost_blk_features(v->terms.export) | BIT(VIRTIO_F_VERSION_1) |
           BIT(VIRTIO_RING_F_INDIRECT_DESC) | BIT(VIRTIO_RING_F_EVENT_IDX) |
           BIT(F_LOG_ALL) | BIT(F_PROTOCOL);
}

vhost_outcome
vhost_answer(vhost_message *m, uint64_t number)
{
    m->payload.number = number;
    m->header.size = sizeof number;
    return VHOST_ANSWERED;
}

static vhost_outcome
get_features(vhost *v, vhost_message *m)
{
    return vhost_answer(m, offered(v));
}

static vhost_outcome
set_features(vhost *v, vhost_message *m)
{
    if ((m->payload.number & ~offered(v)) != 0)
        return vhost_wrong(v, "features that were not offered");
    v->features = m->payload.number;
    for (unsigned i = 0; !VHOST_HAS(v, F_PROTOCOL) && i < v->n_queues; i++)
        if (v->queues[i] != NULL)
            v->queues[i]->enabled = true;
    vhost_all_moved(v);
    return VHOST_DONE;
}

static vhost_outcome
get_protocol(vhost *v, vhost_message *m)
{
    return vhost_answer(m, PROTOCOL);
}

static vhost_outcome
set_protocol(vhost *v, vhost_message *m)
{
    v->protocol = m->payload.number & PROTOCOL;
    return VHOST_DONE;
}

static vhost_outcome
get_queue_num(vhost *v, vhost_message *m)
{
    return vhost_answer(m, VHOST_QUEUES);
}

static vhost_outcome
ignore(vhost *v, vhost_message *m)
{
    return VHOST_DONE;
}

/* --- queues -------------------------------------------------------------- */

static vhost_outcome
no_queue(vhost *v)
{
    return vhost_wrong(v, "a nonexistent queue");
}

static vhost_outcome
set_num(vhost *v, vhost_message *m)
{
    vhost_queue *q = vhost_queue_at(v, m->payload.state.index);

    if (q == NULL || q->runs)
        return no_queue(v);
    q->terms.num = m->payload.state.num;
    return VHOST_DONE;
}

static vhost_outcome
set_address(vhost *v, vhost_message *m)
{
    vhost_queue *q = vhost_queue_at(v, m->payload.address.index);

    if (q == NULL)
        return no_queue(v);
    q->terms.desc = m->payload.address.desc;
    q->terms.avail = m->payload.address.avail;
    q->terms.used = m->payload.address.used;
    vhost_queue_moved(v, q);
    vhost_queue_try(v, q);
    return VHOST_DONE;
}

static vhost_outcome
set_base(vhost *v, vhost_message *m)
{
    vhost_queue *q = vhost_queue_at(v, m->payload.state.index);

    if (q == NULL || q->runs)
        return no_queue(v);
    q->base = (uint16_t) m->payload.state.num;
    return VHOST_DONE;
}

static vhost_outcome
answer_base(vhost *v, vhost_message *m, const vhost_queue *q)
{
    m->payload.state.index = q->index;
    m->payload.state.num = q->base;
    m->header.size = sizeof m->payload.state;
    return VHOST_ANSWERED;
}

static vhost_outcome
get_base(vhost *v, vhost_message *m)
{
    vhost_queue *q = vhost_queue_at(v, m->payload.state.index);

    if (q == NULL)
        return no_queue(v);
    q->ends = true;
    v->ending = q;
    return vhost_queue_settle(v) ? answer_base(v, m, q) : VHOST_LATER;
}

static vhost_outcome
set_enable(vhost *v, vhost_message *m)
{
    vhost_queue *q = vhost_queue_at(v, m->payload.state.index);

    if (q == NULL)
        return no_queue(v);
    q->enabled = m->payload.state.num != 0;
    vhost_queue_try(v, q);
    return VHOST_DONE;
}

/* @ret_fd: -1: none.  What is no eventfd must not hold us up either. */
static vhost_queue *
take_event(vhost *v, vhost_message *m, int *ret_fd)
{
    vhost_queue *q = vhost_queue_at(v, m->payload.number & INDEX);

    *ret_fd = (m->payload.number & WITHOUT) == 0 ? take_fd(m) : -1;
    if (*ret_fd >= 0)
        (void) fcntl(*ret_fd, F_SETFL, O_NONBLOCK);
    return q;
}

/* Each kick is an event of its own: the counter need not be read. */
static vhost_outcome
set_kick(vhost *v, vhost_message *m)
{
    int fd;
    vhost_queue *q = take_event(v, m, &fd);
    struct epoll_event e = {.events = EPOLLIN | EPOLLET,
                            .data.u32 = 1 + q->index};

    vhost_queue_deaf(v, q);
    q->kick = fd;
    if (fd < 0 || epoll_ctl(v->epoll, EPOLL_CTL_ADD, fd, &e) < 0)
        return vhost_wrong(v, "a queue without a kick file descriptor");
    if (!VHOST_HAS(v, F_PROTOCOL))
        q->enabled = true;
    vhost_queue_try(v, q);
    return VHOST_DONE;
}

static vhost_outcome
set_call(vhost *v, vhost_message *m)
{
    int fd;
    vhost_queue *q = take_event(v, m, &fd);

    vhost_replace_fd(&q->call, fd);
    return VHOST_DONE;
}

static vhost_outcome
set_err(vhost *v, vhost_message *m)
{
    int fd;
    vhost_queue *q = take_event(v, m, &fd);

    vhost_replace_fd(&q->err, fd);
    return VHOST_DONE;
}

/* --- configuration ------------------------------------------------------- */

static vhost_outcome
set_backend(vhost *v, vhost_message *m)
{
    vhost_replace_fd(&v->backend, take_fd(m));
    return VHOST_DONE;
}

static vhost_outcome
get_config(vhost *v, vhost_message *m)
{
    uint32_t offset = m->payload.config.offset, size = m->payload.config.size;
    uint8_t all[VHOST_CONFIG_MAX];

    if (offset > sizeof all || size > sizeof all - offset ||
        m->header.size < VHOST_CONFIG_HEADER + size)
        return vhost_wrong(v, "a configuration access out of range");
    vhost_blk_config(v, all, sizeof all);
    memcpy(m->payload.config.data, all + offset, size);
    return VHOST_ANSWERED;
}

void
vhost_resized(vhost *v)
{
    static const vhost_message changed = {
        .header = {VHOST_BACKEND_CONFIG_CHANGED, VHOST_VERSION, 0}};

    if (v->backend >= 0)
        (void) vhost_write(v->backend, &changed, -1); /* it learns it later */
}

/* --- messages ------------------------------------------------------------ */

static const struct {
    vhost_outcome (*handle)(vhost *v, vhost_message *m);
    uint32_t least; /* bytes of payload */
} handlers[VHOST_REQUESTS] = {
    [VHOST_GET_FEATURES] = {get_features, 0},
    [VHOST_SET_FEATURES] = {set_features, 8},
    [VHOST_SET_OWNER] = {ignore, 0},
    [VHOST_RESET_OWNER] = {ignore, 0},
    [VHOST_SET_MEM_TABLE] = {vhost_set_memory, 8},
    [VHOST_SET_LOG_BASE] = {vhost_set_log, 16},
    [VHOST_SET_LOG_FD] = {ignore, 0},
    [VHOST_SET_VRING_NUM] = {set_num, 8},
    [VHOST_SET_VRING_ADDR] = {set_address, 40},
    [VHOST_SET_VRING_BASE] = {set_base, 8},
    [VHOST_GET_VRING_BASE] = {get_base, 8},
    [VHOST_SET_VRING_KICK] = {set_kick, 8},
    [VHOST_SET_VRING_CALL] = {set_call, 8},
    [VHOST_SET_VRING_ERR] = {set_err, 8},
    [VHOST_GET_PROTOCOL_FEATURES] = {get_protocol, 0},
    [VHOST_SET_PROTOCOL_FEATURES] = {set_protocol, 8},
    [VHOST_GET_QUEUE_NUM] = {get_queue_num, 0},
    [VHOST_SET_VRING_ENABLE] = {set_enable, 8},
    [VHOST_SET_BACKEND_REQ_FD] = {set_backend, 0},
    [VHOST_GET_CONFIG] = {get_config, VHOST_CONFIG_HEADER},
    [VHOST_SET_CONFIG] = {ignore, 0}, /* of what we offer, nothing is his */
    [VHOST_GET_INFLIGHT_FD] = {vhost_get_flight, VHOST_FLIGHT_LEAST},
    [VHOST_SET_INFLIGHT_FD] = {vhost_set_flight, VHOST_FLIGHT_LEAST},
};

static bool
reply(vhost *v, vhost_message *m)
{
    int fd = m->header.request == VHOST_GET_INFLIGHT_FD ? v->terms.flight : -1;

    m->header.flags = VHOST_VERSION | VHOST_REPLY;
    return vhost_write(v->fd, m, fd) ||
           vhost_end(v, "the client does not read");
}

static bool
handle(vhost *v, vhost_message *m)
{
    uint32_t what = m->header.request;
    bool acknowledge = (m->header.flags & VHOST_NEED_REPLY) != 0 &&
                       (v->protocol & BIT(REPLY_ACK)) != 0;

    if (v->ending != NULL)
        return vhost_end(v, "a message before the last one was answered");
    if (what >= VHOST_REQUESTS || handlers[what].handle == NULL ||
        m->header.size < handlers[what].least)
        return vhost_end(v, "an unknown message");
    switch (handlers[what].handle(v, m)) {
    case VHOST_DONE:
        if (!acknowledge)
            return true;
        (void) vhost_answer(m, 0);
        return reply(v, m);
    case VHOST_ANSWERED:
        return reply(v, m);
    case VHOST_LATER:
        return true;
    case VHOST_WRONG:
        break;
    }
    return false;
}

static bool
read_messages(vhost *v)
{
    for (;;) {
        const char *why;
        bool ok;

        switch (vhost_read(v->fd, &v->message, &why)) {
        case VHOST_NOTHING:
            return true;
        case VHOST_ENDED:
            return vhost_end(v, why);
        case VHOST_COMPLETE:
            ok = handle(v, &v->message);
            vhost_clear(&v->message);
            if (!ok)
                return false;
        }
    }
}

/* --- its caller's -------------------------------------------------------- */

vhost *
vhost_new(int fd, const vhost_terms *terms)
{
    vhost *v = g_new0(vhost, 1);
    struct epoll_event e = {.events = EPOLLIN};

    v->terms = *terms;
    v->fd = fd;
    v->backend = -1;
    v->why = "";
    v->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (v->epoll < 0 || epoll_ctl(v->epoll, EPOLL_CTL_ADD, fd, &e) < 0)
        g_error("epoll: no descriptor for a client");
    return v;
}

void
vhost_free(vhost *v)
{
    if (v == NULL)
        return;
    vhost_clear(&v->message);
    for (unsigned i = 0; i < v->n_queues; i++)
        vhost_queue_free(v->queues[i]);
    guest_memory_unref(v->memory);
    shared_unmap(&v->log);
    shared_unmap(&v->flight);
    vhost_replace_fd(&v->backend, -1);
    close(v->epoll);
    close(v->fd);
    g_free(v);
}

int
vhost_fd(const vhost *v)
{
    return v->epoll;
}

const char *
vhost_why(const vhost *v)
{
    return v->why;
}

const char *
vhost_trouble(vhost *v)
{
    return g_steal_pointer(&v->trouble);
}

bool
vhost_quiet(const vhost *v)
{
    for (unsigned i = 0; i < v->n_queues; i++)
        if (v->queues[i] != NULL && v->queues[i]->runs)
            return false;
    return true;
}

bool
vhost_stalled(const vhost *v)
{
    for (unsigned i = 0; i < v->n_queues; i++)
        if (v->queues[i] != NULL && v->queues[i]->more)
            return request_pool_has_room(v->terms.pool);
    return false;
}

bool
vhost_receive(vhost *v)
{
    struct epoll_event events[EVENTS];
    int n = epoll_wait(v->epoll, events, EVENTS, 0);

    for (int i = 0; i < n; i++)
        if (events[i].data.u32 == 0) {
            if (!read_messages(v))
                return false;
        } else {
            v->queues[events[i].data.u32 - 1]->more = true;
        }
    for (unsigned i = 0; i < v->n_queues; i++)
        if (v->queues[i] != NULL && v->queues[i]->more)
            vhost_queue_serve(v, v->queues[i]);
    return true;
}

bool
vhost_send(vhost *v)
{
    vhost_queue *q = v->ending;
    vhost_message m = {.header = {VHOST_GET_VRING_BASE, 0, 0}};

    for (unsigned i = 0; i < v->n_queues; i++)
        if (v->queues[i] != NULL)
            vhost_queue_publish(v, v->queues[i]);
    if (q == NULL || !vhost_queue_settle(v))
        return true;
    (void) answer_base(v, &m, q);
    return reply(v, &m);
}
