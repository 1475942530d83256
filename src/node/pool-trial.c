/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Tries a vault pool for quickmig pool add on another node.  That takes a
 * process of its own, because the storage may hang.  Only one runs at a time;
 * the command repeats its request.
 */
#include "config.h"
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>
#include "base/log.h"
#include "node.h"
#include "ops/vault/pool-add.h"
#include "terminal/terminal.h"

#define POOL      "QM_POOL"
#define QUESTION  "QM_QUESTION"
#define AT_MOST_S 60

int
qm__pool_trial_main(void)
{
    const qm_op_context ctx = {.timeout = CLI_DEFAULT_TIMEOUT};
    const char *pool = getenv(POOL), *question = getenv(QUESTION);
    g_autoptr(GError) why = NULL;

    if (pool == NULL || question == NULL)
        return EXIT_FAILURE;
    (void) alarm(AT_MOST_S); /* none was set before */
    if (qm__pool_try(&ctx, pool, g_ascii_strtoull(question, NULL, 10), &why))
        return EXIT_SUCCESS;
    qm__warning("cannot try a vault pool: %s", why->message);
    return EXIT_FAILURE;
}

static void
on_end(GPid pid, gint status, gpointer running)
{
    *(bool *) running = false;
}

void
qm__pool_trial_handle(uint32_t self, const qm_message *m)
{
    static bool running;
    g_autofree char *question = NULL;
    g_auto(GStrv) environment = NULL;
    g_autoptr(GError) why = NULL;

    if (m->kind != QM_MESSAGE_TRY_POOL || m->job.target != self || running)
        return;
    question = g_strdup_printf("%" PRIu64, m->time.question);
    environment = g_environ_setenv(g_get_environ(), QUESTION, question, TRUE);
    environment = g_environ_setenv(environment, POOL, m->job.resource, TRUE);
    running = qm__node_spawn("--try-pool", environment, -1, on_end, &running,
                             &why) != 0;
    if (!running)
        qm__warning("cannot try a vault pool: %s", why->message);
}
