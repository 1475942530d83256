/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A problem's delay begins again unless every round sees it.
 */
#include "config.h"
#include "inspection.h"

#define SOONEST (2 * QM_S)

void
qm__inspection_begin(qm_inspection *in, int64_t period)
{
    in->round_began = qm__now();
    in->due = qm__deadline_in(period);
    in->log = qm__ev_log_load();
    in->open = qm__ev_open(in->log);
    in->before = in->since;
    in->since = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
}

void
qm__inspection_end(qm_inspection *in)
{
    /* A large cluster needs the CPU for its failover. */
    int64_t rest = MIN(5 * (qm__now() - in->round_began), 5 * QM_S);

    in->due = MAX(in->due, qm__deadline_in(rest));
    g_clear_pointer(&in->before, g_hash_table_unref);
    g_clear_pointer(&in->open, g_hash_table_unref);
    g_clear_pointer(&in->log, g_ptr_array_unref);
}

void
qm__inspect_again_in(qm_inspection *in, int64_t time)
{
    in->due = MIN(in->due, qm__deadline_in(MAX(time, SOONEST)));
}

const qm_ev *
qm__problem_find(const qm_inspection *in, qm_ev_type type, const char *subject)
{
    g_autofree char *key = qm__ev_key(type, subject);

    return g_hash_table_lookup(in->open, key);
}

int64_t
qm__problem_time(const qm_inspection *in, int64_t time_us, qm_ev_type type,
                 const char *subject)
{
    g_autofree char *key = qm__ev_key(type, subject);

    for (guint i = in->log->len; i-- > 0;) {
        const qm_ev *ev = in->log->pdata[i];

        if (g_str_equal(ev->key, key))
            return MAX(time_us, ev->time_us + 1);
    }
    return time_us;
}

void
qm__problem_add(qm_inspection *in, qm_ev *ev)
{
    (void) qm__ev_log_add(ev, NULL); /* or the next round does it */
    g_ptr_array_add(in->log, ev);
    if (ev->level == QM_LEVEL_END)
        g_hash_table_remove(in->open, ev->key);
    else
        g_hash_table_insert(in->open, ev->key, ev);
}

void
qm__problem_record(qm_inspection *in, int64_t time_us, qm_ev_type type,
                   const char *subject, const char *node, const char *detail)
{
    qm__problem_add(in, qm__ev_new(qm__problem_time(in, time_us, type, subject),
                                   type, subject, node, detail));
}

bool
qm__problem_has_lasted(qm_inspection *in, int64_t delay, qm_ev_type type,
                       const char *subject, int64_t *ret_since)
{
    const qm_ev *open = qm__problem_find(in, type, subject);
    char *key = qm__ev_key(type, subject);
    const int64_t *seen =
        in->before != NULL ? g_hash_table_lookup(in->before, key) : NULL;
    int64_t now = g_get_real_time(),
            since = seen != NULL ? MIN(*seen, now) : now;

    g_hash_table_insert(in->since, key, g_memdup2(&since, sizeof since));
    *ret_since = since;
    if (open != NULL && open->type == type)
        return false;
    if (now - since < delay)
        qm__inspect_again_in(in, since + delay - now);
    return now - since >= delay;
}

void
qm__problem_seen(qm_inspection *in, int64_t delay, qm_ev_type type,
                 const char *subject, const char *node, const char *detail)
{
    int64_t since;

    if (qm__problem_has_lasted(in, delay, type, subject, &since))
        qm__problem_record(in, since, type, subject, node, detail);
}

void
qm__problem_gone(qm_inspection *in, int64_t age, qm_ev_type type,
                 const char *subject)
{
    const qm_ev *open = qm__problem_find(in, type, subject);
    int64_t now = g_get_real_time();

    if (open != NULL && ABS(now - open->time_us) >= age)
        qm__problem_record(in, now, type, subject, NULL, NULL);
}
