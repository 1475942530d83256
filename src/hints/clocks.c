/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <poll.h>
#include "clocks.h"
#include "base/timeouts.h"

void
qm__clocks_answer(qm_peer *peer, uint32_t self, const qm_message *m)
{
    qm_message answer = {.kind = QM_MESSAGE_TIME,
                         .time = {.question = m->time.question}};

    if (m->kind != QM_MESSAGE_ASK_TIME ||
        (m->job.source != 0 && m->job.source != self))
        return;
    answer.time.now_us = (uint64_t) g_get_real_time();
    qm__peer_send(peer, &answer);
}

qm_clock
qm__clocks_judge(const qm_message *answer, int64_t asked, int64_t now)
{
    int64_t took = MAX(now - asked, 0);

    return (qm_clock){.node = answer->from,
                      .ahead = (int64_t) answer->time.now_us - asked - took / 2,
                      .within = took / 2};
}

/* Until each of them has answered, or the time is over. */
static void
hear(qm_peer *peer, uint64_t question, int64_t asked, int64_t deadline,
     GArray *clocks)
{
    struct pollfd fd = {.fd = qm__peer_fd(peer), .events = POLLIN};
    qm_message m;

    while (clocks->len < qm__peer_daemons(peer) && !qm__peer_lost(peer) &&
           !qm__passed(deadline)) {
        (void) poll(&fd, 1, qm__remaining_ms(deadline));
        while (qm__peer_next(peer, &m))
            if (m.kind == QM_MESSAGE_TIME && m.time.question == question) {
                qm_clock clock = qm__clocks_judge(&m, asked, g_get_real_time());

                g_array_append_val(clocks, clock);
            }
    }
}

bool
qm__clocks_ask(int64_t deadline, GArray **ret_clocks, GError **error)
{
    qm_message ask = {.kind = QM_MESSAGE_ASK_TIME,
                      .time = {.question = g_random_int()}};
    g_autoptr(qm_peer) peer = NULL;
    int64_t asked;

    if (!qm__peer_open(false, deadline, &peer, error))
        return false;
    *ret_clocks = g_array_new(FALSE, FALSE, sizeof(qm_clock));
    asked = g_get_real_time();
    qm__peer_send(peer, &ask);
    hear(peer, ask.time.question, asked, deadline, *ret_clocks);
    return true;
}

int64_t
qm__clock_offset(const qm_clock *clock)
{
    return ABS(clock->ahead) > clock->within ? clock->ahead : 0;
}
