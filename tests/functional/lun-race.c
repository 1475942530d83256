/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * lun-race URL NODES ROUNDS: several nodes acquire the same LUN against each
 * other, again and again.  Who has it reads a block with a counter for each
 * node, and writes it back with its own raised by one.  Whenever a node sees
 * its counter, and in the end, it has to say how many of these writes were
 * acknowledged, or one more where the last one was not: had two nodes held the
 * LUN at once, or had a write come late, it would say less.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include "storage/scsi/reservation.h"
#include "base/timeouts.h"

#define BLOCK 4096
#define LIMIT (10 * QM_S)

typedef struct {
    uint16_t node;
    bool doubt;         /* the last write was not acknowledged */
    uint64_t raised;    /* what its counter says, or one less if in doubt */
    uint32_t doubts;    /* such writes */
    uint32_t conflicts; /* races lost */
    uint32_t failures;  /* anything else */
} tally;

static bool
yes(void *opaque, GError **error)
{
    return true;
}

static bool
log_in(const qm_url *url, uint16_t node, qm_lun **ret_lun, GError **error)
{
    g_autofree char *initiator =
        g_strdup_printf("iqn.2026-01.org.example:node%u", node);
    g_autofree char *run = g_strdup_printf("%s/node%u", g_get_tmp_dir(), node);
    qm_lun_params params = {.url = url,
                            .bulk_writes = getenv("LUN_TOOL_BULK") != NULL,
                            .initiator = initiator,
                            .nexus = QM_NEXUS_WRITER,
                            .node_id = node};

    g_setenv("QM_RUN_DIR", run, TRUE);
    return qm__lun_open(&params, qm__deadline_in(LIMIT), ret_lun, error);
}

static bool
is_right(const tally *t, uint64_t counter, GError **error)
{
    if (counter == t->raised || (t->doubt && counter == t->raised + 1))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_CORRUPT,
                "its counter is %" PRIu64 ", not %" PRIu64 "%s", counter,
                t->raised, t->doubt ? " or one more" : "");
    return false;
}

static bool
raise_counter(qm_lun *lun, tally *t, GError **error)
{
    uint64_t block[BLOCK / 8] = {0};

    if (!qm__lun_read(lun, 0, block, sizeof block, qm__deadline_in(LIMIT),
                      error) ||
        !is_right(t, block[t->node], error))
        return false;
    t->raised = block[t->node]++;
    t->doubt = true;
    if (!qm__lun_write(lun, 0, block, sizeof block, qm__deadline_in(LIMIT),
                       error)) {
        t->doubts++;
        return false;
    }
    t->doubt = false;
    t->raised++;
    return true;
}

static bool
one_round(const qm_url *url, tally *t, GError **error)
{
    g_autoptr(qm_lun) lun = NULL;
    uint64_t key;

    if (!log_in(url, t->node, &lun, error) ||
        !qm__pr_acquire(lun, t->node, yes, NULL, qm__deadline_in(LIMIT), &key,
                        error))
        return false;
    for (int i = 0; i < 20; i++)
        if (!raise_counter(lun, t, error))
            return false;
    return true;
}

static tally
compete(const qm_url *url, uint16_t node, int rounds)
{
    tally t = {.node = node};

    for (int i = 0; i < rounds; i++) {
        g_autoptr(GError) error = NULL;

        if (one_round(url, &t, &error))
            continue;
        if (g_error_matches(error, QM_ERROR, QM_ERROR_CONFLICT)) {
            t.conflicts++;
        } else {
            t.failures++;
            fprintf(stderr, "node %u: %s\n", node, error->message);
        }
        g_usleep((gulong) g_random_int_range(0, 3000)); /* as vault.c does */
    }
    return t;
}

static bool
read_counters(const qm_url *url, uint64_t *block, GError **error)
{
    g_autoptr(qm_lun) lun = NULL;

    return log_in(url, 100, &lun, error) &&
           qm__lun_read(lun, 0, block, BLOCK, qm__deadline_in(LIMIT), error);
}

static bool
check(const uint64_t *block, const tally *t)
{
    g_autoptr(GError) error = NULL;
    bool ok = is_right(t, block[t->node], &error) && t->failures == 0 &&
              t->raised > 0;

    printf("node %u: %" PRIu64 " writes, %u not acknowledged, %u races lost, "
           "%u failures%s%s\n",
           t->node, block[t->node], t->doubts, t->conflicts, t->failures,
           error != NULL ? "; " : "", error != NULL ? error->message : "");
    return ok;
}

int
main(int argc, char **argv)
{
    g_autoptr(qm_url) url = NULL;
    g_autoptr(GError) error = NULL;
    uint64_t block[BLOCK / 8] = {0};
    int results[2], nodes = argc == 4 ? atoi(argv[2]) : 0, good = 0;
    tally t;

    if (nodes < 1 || nodes >= BLOCK / 8 || !qm_url_parse(argv[1], &url, NULL) ||
        pipe(results) < 0) {
        fprintf(stderr, "usage: lun-race URL NODES ROUNDS\n");
        return 2;
    }
    for (int node = 1; node <= nodes; node++)
        if (fork() == 0) {
            t = compete(url, (uint16_t) node, atoi(argv[3]));
            _exit(write(results[1], &t, sizeof t) == sizeof t ? 0 : 1);
        }
    close(results[1]);
    while (wait(NULL) > 0)
        ;
    if (!read_counters(url, block, &error)) {
        fprintf(stderr, "lun-race: %s\n", error->message);
        return 1;
    }
    while (read(results[0], &t, sizeof t) == sizeof t)
        good += check(block, &t);
    return good == nodes ? 0 : 1;
}
