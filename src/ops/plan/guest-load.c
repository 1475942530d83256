/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "base/timeouts.h"
#include "guest-load.h"

#define OPEN_AT_MOST   (2 * QM_S)
#define ANSWER_AT_MOST (6 * QM_S)

qm_peer *
qm__guest_load_ask(uint32_t node, const uint8_t *uuid, const char *resource)
{
    qm_message m = {.kind = QM_MESSAGE_MEASURE, .job.source = node};
    g_autoptr(qm_peer) peer = NULL;

    if (!qm__peer_open(false, qm__deadline_in(OPEN_AT_MOST), &peer, NULL) ||
        !qm__peer_has_daemon(peer, node))
        return NULL;
    memcpy(m.job.uuid, uuid, QM_UUID_LEN);
    g_strlcpy(m.job.resource, resource, sizeof m.job.resource);
    g_strlcpy(m.job.name, resource, sizeof m.job.name); /* for the log */
    qm__peer_send(peer, &m);
    return g_steal_pointer(&peer);
}

qm_guest_load
qm__guest_load_receive(qm_peer *peer, const uint8_t *uuid)
{
    int64_t deadline = qm__deadline_in(ANSWER_AT_MOST);
    qm_message m;

    while (peer != NULL && !qm__peer_lost(peer) && !qm__passed(deadline)) {
        struct pollfd p = {.fd = qm__peer_fd(peer), .events = POLLIN};

        (void) poll(&p, 1, qm__remaining_ms(deadline));
        while (qm__peer_next(peer, &m))
            if (m.kind == QM_MESSAGE_MEASURED &&
                memcmp(m.job.uuid, uuid, QM_UUID_LEN) == 0)
                return (qm_guest_load){m.job.text[0] == '\0', m.job.dirty_rate,
                                       m.job.usage};
    }
    return (qm_guest_load){.known = false};
}
