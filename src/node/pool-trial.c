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

#define POOL     "QM_POOL"
#define QUESTION "QM_QUESTION"

int
qm__pool_trial_main(void)
{
    const qm_op_context ctx = {.timeout = CLI_DEFAULT_TIMEOUT};
    const char *pool = getenv(POOL), *question = getenv(QUESTION);
    g_autoptr(GError) why = NULL;

    if (pool == NULL || question == NULL)
        return EXIT_FAILURE;
    if (qm__pool_try(&ctx, pool, g_ascii_strtoull(question, NULL, 10), &why))
        return EXIT_SUCCESS;
    qm__warning("cannot try a vault pool: %s", why->message);
    return EXIT_FAILURE;
}

void
qm__pool_trial_handle(uint32_t self, const qm_message *m)
{
    char question[24];
    const char *const settings[] = {QUESTION, question, POOL, m->job.resource,
                                    NULL};

    if (m->kind != QM_MESSAGE_TRY_POOL || m->job.target != self)
        return;
    g_snprintf(question, sizeof question, "%" PRIu64, m->time.question);
    (void) qm__role_spawn(QM_ROLE_TRY_POOL,
                          &(qm_role_order){.settings = settings});
}
