/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "patience.h"
#include "share.h"

#define PAUSE (200 * QM_MS)
#define ALL   INT64_MAX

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
    return now - p->since < limit;
}

bool
qm__patience_again(qm_patience *p, const GError *why)
{
    if (!qm__patience_lasts(p, why))
        return false;
    g_usleep((gulong) MIN(PAUSE, qm__remaining(p->until)));
    return true;
}
