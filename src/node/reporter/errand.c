/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * If no thread can be started, the errand is over at once, and is due again.
 */
#include "config.h"
#include "errand.h"

static gpointer
work(gpointer data)
{
    qm_errand *e = data;

    e->run(e->opaque);
    g_atomic_int_set(&e->done, 1);
    return NULL;
}

void
qm__errand_start(qm_errand *e, void (*run)(void *opaque), void *opaque)
{
    *e = (qm_errand){.run = run, .opaque = opaque};
    e->thread = g_thread_try_new("qm-errand", work, e, NULL);
}

bool
qm__errand_is_over(qm_errand *e)
{
    if (e->thread != NULL && g_atomic_int_get(&e->done))
        (void) g_thread_join(g_steal_pointer(&e->thread));
    return e->thread == NULL;
}
