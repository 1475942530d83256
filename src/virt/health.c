/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Counting the health checks that a guest missed.  Invariant: a guest has
 * failed only after so many misses without a good answer between them, all of
 * them on this node and of one generation.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "health.h"
#include "base/runtime.h"
#include "base/timeouts.h"

#define NOTE       "health"
#define RESET_NOTE "reset"

const char qm__health_advice[] =
    "the domain has no channel for the QEMU guest agent: add it with quickmig "
    "vault edit, or remove the monitor with OCF_CHECK_LEVEL=10. The "
    "channel: " QM_AGENT_CHANNEL " in <devices>; install "
    "qemu-guest-agent in the guest, then stop and start the VM";

qm_health_verdict
qm__health_step(qm_health *h, bool good, int64_t now, int64_t grace,
                unsigned limit)
{
    if (h->since == 0)
        h->since = now;
    if (good) {
        h->answered = true;
        h->failed = false;
        h->row = 0;
        return QM_HEALTH_GOOD;
    }
    h->misses++;
    if (!h->answered && now - h->since < grace)
        return QM_HEALTH_EARLY;
    h->row++;
    h->failed = h->row >= limit;
    return h->failed ? QM_HEALTH_FAILED : QM_HEALTH_MISS;
}

/* A guest that reboots or shuts down stops its agent first, so a closed channel
 * gets the grace period.  A guest that hangs leaves the channel open. */
qm_health_verdict
qm__health_assess(qm_health *h, qm_check_result result, int64_t now,
                  int64_t reset, const qm_health_policy *policy)
{
    bool agent_answers = result == QM_CHECK_COMMAND_FAILED;
    qm_health_verdict verdict;

    if (h->since == 0 || reset > h->since) {
        h->since = now;
        h->answered = h->failed = false;
        h->row = 0;
    }
    if (result == QM_CHECK_NO_AGENT && !h->answered) {
        h->failed = false;
        h->row = 0;
        return QM_HEALTH_EARLY;
    }
    verdict = qm__health_step(h, result == QM_CHECK_PASSED, now, policy->grace,
                              policy->limit);
    if (h->row == 1)
        h->first_miss = now;
    h->failed =
        h->failed && policy->restart && (h->answered || agent_answers) &&
        (result != QM_CHECK_NO_AGENT || now - h->first_miss >= policy->grace);
    return verdict == QM_HEALTH_FAILED && !h->failed ? QM_HEALTH_MISS : verdict;
}

qm_guest_health
qm__health_current(const qm_health *h, int64_t now)
{
    if (h->crash != QM_GUEST_UNKNOWN)
        return h->crash;
    return now < h->checked_until ? h->checked : QM_GUEST_UNKNOWN;
}

/* 0.5.0 writes and reads only the first eleven fields. */
void
qm__health_read(const uint8_t *uuid, uint64_t generation, qm_health *ret_h)
{
    g_autofree char *text = qm__note_read(uuid, NOTE);
    qm_health h = {0};
    unsigned answered, failed, checked, crash, level_10 = 0, no_channel = 0;

    *ret_h = (qm_health){.generation = generation};
    if (text == NULL ||
        sscanf(text,
               "%" SCNu64 " %" SCNi64 " %u %u %u %" SCNu64 " %u %u %" SCNi64
               " %" SCNi64 " %" SCNi64 " %u %u %" SCNi64,
               &h.generation, &h.since, &answered, &failed, &h.row, &h.misses,
               &checked, &crash, &h.checked_until, &h.first_miss, &h.next_check,
               &level_10, &no_channel, &h.unchecked_since) < 11 ||
        MAX(checked, crash) >= QM_GUEST_HEALTH_COUNT)
        return;
    ret_h->misses = h.misses;
    if (h.generation != generation)
        return;
    h.answered = answered != 0;
    h.failed = failed != 0;
    h.level_10 = level_10 != 0;
    h.no_channel = no_channel != 0;
    h.checked = (qm_guest_health) checked;
    h.crash = (qm_guest_health) crash;
    *ret_h = h;
}

bool
qm__health_write(const uint8_t *uuid, const qm_health *h, GError **error)
{
    g_autofree char *text = g_strdup_printf(
        "%" PRIu64 " %" PRIi64 " %d %d %u %" PRIu64 " %u %u %" PRIi64
        " %" PRIi64 " %" PRIi64 " %d %d %" PRIi64 "\n",
        h->generation, h->since, h->answered, h->failed, h->row, h->misses,
        h->checked, h->crash, h->checked_until, h->first_miss, h->next_check,
        h->level_10, h->no_channel, h->unchecked_since);

    return qm__note_write(uuid, NOTE, text, error);
}

void
qm__health_record_reset(const uint8_t *uuid)
{
    /* It fails for a domain that quickmig has never run here. */
    (void) qm__note_stamp(uuid, RESET_NOTE, NULL);
}

int64_t
qm__health_last_reset(const uint8_t *uuid)
{
    g_autofree char *text = qm__note_read(uuid, RESET_NOTE);

    return text != NULL ? g_ascii_strtoll(text, NULL, 10) : 0;
}
