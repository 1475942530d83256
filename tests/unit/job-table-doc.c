/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Prints the rows of the job table, as the architecture page has them.
 */
#include "config.h"
#include <stdio.h>
#include "engine/job-table.h"

static const char *const rules[] = {
    [QM_RULE_WAIT] = "waits",
    [QM_RULE_WAIT_IF_ALIVE] = "waits; kills it if it is silent",
    [QM_RULE_KILL] = "kills it",
    [QM_RULE_FINISH] = "asks it to finish",
    [QM_RULE_YIELD] = "asks it to yield",
    [QM_RULE_REFUSE] = "is refused",
    [QM_RULE_BESIDE] = "runs beside it",
};

static const char *const yields[] = {
    [QM_YIELD_NEVER] = "continues",
    [QM_YIELD_RETRY] = "fails, and is retried",
    [QM_YIELD_BACKGROUND] = "becomes a queued start",
    [QM_YIELD_POSTPONE] = "is postponed",
    [QM_YIELD_REPEAT] = "is cancelled, and repeated",
    [QM_YIELD_CANCEL] = "is cancelled",
};

static const char *const patience[] = {
    [QM_UNTIL_DEADLINE] = "deadline",
    [QM_UNTIL_FAILOVER] = "failover",
    [QM_UNTIL_RETRY] = "failover, with quickmigd",
    [QM_UNTIL_NODE_LEFT] = "loss of a node",
    [QM_UNTIL_OUTAGE] = "30 s",
    [QM_UNTIL_SILENCE] = "5 s",
};

int
main(void)
{
    for (qm_job_kind kind = 0; kind < QM_JOB_KINDS; kind++) {
        const qm_job_row *row = qm__job_row(kind);

        printf("| %s ", row->text);
        for (qm_newcomer who = 0; who < QM_NEWCOMERS; who++)
            printf("| %s ", rules[row->rules[who]]);
        printf("| %s | %s | %s |\n", yields[row->yield],
               patience[row->file_server], patience[row->target]);
    }
    return 0;
}
