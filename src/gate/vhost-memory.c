/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What QEMU shares: the guest's memory, the log of what is written there, and
 * the note of what is under way, which QEMU keeps when its gate dies.
 */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include "vhost-internal.h"

vhost_outcome
vhost_set_memory(vhost *v, vhost_message *m)
{
    uint32_t n = m->payload.memory.n;
    guest_memory *now;
    const char *why;

    if (n > GUEST_REGIONS || m->n_fds != n)
        return vhost_wrong(v, "memory regions without file descriptors");
    now = guest_memory_new(m->payload.memory.regions, m->fds, n, &why);
    if (now == NULL)
        return vhost_wrong(v, why);
    guest_memory_unref(v->memory);
    v->memory = now;
    vhost_all_moved(v);
    return VHOST_DONE;
}

vhost_outcome
vhost_set_log(vhost *v, vhost_message *m)
{
    shared_area log;
    const char *why;

    if (m->n_fds != 1)
        return vhost_wrong(v, "a dirty log without a file descriptor");
    if (!shared_map(m->fds[0], m->payload.log.offset, m->payload.log.size, &log,
                    &why))
        return vhost_wrong(v, why);
    shared_unmap(&v->log);
    v->log = log;
    vhost_all_moved(v);
    return vhost_answer(m, 0);
}

static bool
is_flight(const vhost_message *m)
{
    return m->payload.flight.queues <= VHOST_QUEUES &&
           m->payload.flight.queues > 0 &&
           m->payload.flight.queue_size <= VIRTQUEUE_MAX &&
           m->payload.flight.queue_size > 0;
}

static uint64_t
flight_size(const vhost_message *m)
{
    return m->payload.flight.queues *
           vhost_flight_each(m->payload.flight.queue_size);
}

int
vhost_flight_new(void)
{
    int fd = memfd_create("quickmig-flight", MFD_CLOEXEC | MFD_ALLOW_SEALING);

    if (fd >= 0 &&
        (ftruncate(fd, (off_t) (VHOST_QUEUES *
                                vhost_flight_each(VIRTQUEUE_MAX))) < 0 ||
         fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) <
             0)) {
        close(fd);
        return -1;
    }
    return fd;
}

vhost_outcome
vhost_get_flight(vhost *v, vhost_message *m)
{
    shared_area area;
    const char *why;

    if (!is_flight(m))
        return vhost_wrong(v, "memory for nonexistent queues");
    if (!shared_map(v->terms.flight, 0, flight_size(m), &area, &why))
        return vhost_wrong(v, why);
    memset(area.at, 0, area.size);
    shared_unmap(&area);
    m->payload.flight.size = flight_size(m);
    m->payload.flight.offset = 0;
    return VHOST_ANSWERED;
}

vhost_outcome
vhost_set_flight(vhost *v, vhost_message *m)
{
    shared_area area;
    const char *why;

    if (!vhost_quiet(v))
        return vhost_wrong(v, "new memory for a running queue");
    if (!is_flight(m) || m->n_fds != 1 ||
        m->payload.flight.size < flight_size(m) ||
        m->payload.flight.offset % 64 != 0)
        return vhost_wrong(v, "memory too small for its queues");
    if (!shared_map(m->fds[0], m->payload.flight.offset, flight_size(m), &area,
                    &why))
        return vhost_wrong(v, why);
    shared_unmap(&v->flight);
    v->flight = area;
    v->flight_queues = m->payload.flight.queues;
    v->flight_size = m->payload.flight.queue_size;
    return VHOST_DONE;
}
