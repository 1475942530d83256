/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <errno.h>
#include "patience.h"
#include "share.h"

#define PAUSE (200 * QM_MS)
#define ALL   INT64_MAX

#define SILENT (5 * QM_S) /* twice as long as a slow target's barrier */
#define SLICE  QM_S

static qm_impatience ends_if, server_ends_if; /* atomic */
static int ended; /* atomic; the last answer of ends_if */

/* For how long a failure is taken for a passing one.  What is not listed does
 * not pass by itself. */
static const struct {
    qm_error_code code;
    int64_t unknown, known; /* µs, by address */
    bool denial;
} limits[] = {
    /* Nobody answers. */
    {QM_ERROR_IO, 10 * QM_S, ALL, false},
    {QM_ERROR_TIMEOUT, 10 * QM_S, ALL, false},
    {QM_ERROR_LOST, 10 * QM_S, ALL, false},
    {QM_ERROR_CONFLICT, 10 * QM_S, ALL, false},
    /* A target answers, but has no such name, LUN or (yet) access list. */
    {QM_ERROR_NOT_FOUND, 3 * QM_S, ALL, true},
    {QM_ERROR_AUTH, 0, 10 * QM_S, true},
};

void
qm__patience_ends_if(qm_impatience file_server, qm_impatience target)
{
    g_atomic_pointer_set(&server_ends_if, file_server);
    g_atomic_pointer_set(&ends_if, target);
    g_atomic_int_set(&ended, false);
}

bool
qm__patience_ends_for_server(int64_t silence)
{
    qm_impatience condition = g_atomic_pointer_get(&server_ends_if);

    return condition != NULL && condition(silence);
}

/* The calls that clean up would otherwise each wait for as long again. */
bool
qm__patience_ends(int64_t silence)
{
    qm_impatience condition = g_atomic_pointer_get(&ends_if);
    bool ends;

    if (condition == NULL ||
        silence < (qm__patience_has_ended() ? SLICE : SILENT))
        return false;
    ends = condition(silence);
    g_atomic_int_set(&ended, ends);
    return ends;
}

int64_t
qm__patience_slice(int64_t deadline)
{
    return g_atomic_pointer_get(&ends_if) != NULL
               ? MIN(deadline, qm__deadline_in(SLICE))
               : deadline;
}

bool
qm__patience_has_ended(void)
{
    return g_atomic_int_get(&ended);
}

int
qm__patience_poll(struct pollfd *fds, nfds_t count, int64_t deadline)
{
    int64_t since = qm__now();
    int n;

    do {
        n = poll(fds, count, qm__remaining_ms(qm__patience_slice(deadline)));
    } while ((n == 0 || (n < 0 && errno == EINTR)) && !qm__passed(deadline) &&
             !qm__patience_ends(qm__now() - since));
    return n < 0 && errno == EINTR ? 0 : n;
}

bool
qm__patience_lasts(qm_patience *p, const GError *why)
{
    int64_t now = qm__now(), limit = 0;

    if (why->domain != QM_ERROR || qm__passed(p->until) ||
        (why->code == QM_ERROR_TIMEOUT && qm__share_gave_up()))
        return false;
    if (p->since == 0 || p->code != why->code)
        p->since = now;
    p->code = why->code;
    for (size_t i = 0; i < G_N_ELEMENTS(limits); i++)
        if ((int) limits[i].code == why->code &&
            !(p->urgent && limits[i].denial))
            limit = p->known ? limits[i].known : limits[i].unknown;
    return now - p->since < limit && !qm__patience_has_ended() &&
           !qm__patience_ends(now - p->since);
}

bool
qm__patience_again(qm_patience *p, const GError *why)
{
    if (!qm__patience_lasts(p, why))
        return false;
    g_usleep((gulong) MIN(PAUSE, qm__remaining(p->until)));
    return true;
}
