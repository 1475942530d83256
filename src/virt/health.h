/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_HEALTH_H
#define QM_HEALTH_H

/*
 * What is known of a guest's health on this node, from one check to the next:
 * in /run/quickmig/vm/UUID/health, and of one generation, so that a start and
 * a move begin anew.
 */
#include <quickmig/error.h>
#include <quickmig/record.h>
#include "health-report.h"

typedef struct {
    uint64_t generation;     /* of the record; what follows is about that */
    int64_t since;           /* its first check here, monotonic µs */
    bool answered;           /* it has, once at least */
    bool failed;             /* too many misses in a row */
    unsigned row;            /* misses in a row that count */
    uint64_t misses;         /* in this node's boot, of any generation */
    qm_guest_health checked; /* result of the health checks */
    qm_guest_health crash;   /* QM_GUEST_UNKNOWN: none was found */
    bool level_10;           /* a monitor with OCF_CHECK_LEVEL=10 has run */
    bool no_channel;         /* the domain has none for a guest agent */
    /* Monotonic µs: */
    int64_t checked_until;   /* @checked expires */
    int64_t first_miss;      /* of the current row */
    int64_t unchecked_since; /* 0: the last check could be made */
    int64_t next_check;      /* a running guest is left alone until then */
} qm_health;

typedef enum {
    QM_CHECK_PASSED,
    QM_CHECK_COMMAND_FAILED, /* the agent answers, but health_command fails */
    QM_CHECK_NO_ANSWER,
    QM_CHECK_NO_AGENT, /* nothing in the guest has the agent's channel open */
} qm_check_result;

typedef struct {
    int64_t grace;  /* µs: health_grace */
    unsigned limit; /* health_misses */
    bool restart;   /* health_check=restart */
} qm_health_policy;

typedef enum {
    QM_HEALTH_GOOD,
    QM_HEALTH_EARLY, /* a miss that does not count: it may still boot */
    QM_HEALTH_MISS,
    QM_HEALTH_FAILED, /* one too many */
} qm_health_verdict;

#define QM_AGENT_CHANNEL                                                       \
    "<channel type='unix'><target type='virtio' "                              \
    "name='org.qemu.guest_agent.0'/></channel>"
/* What to tell an administrator whose VM has no channel for the agent. */
extern const char qm__health_advice[];

/* A check of a monitor with OCF_CHECK_LEVEL=10 has ended.  Pure.  @grace: µs
 * from the first check on. */
qm_health_verdict qm__health_step(qm_health *h, bool good, int64_t now,
                                  int64_t grace, unsigned limit);
/* The same for the parameter health_check.  @reset: when the machine was last
 * reset; 0: never. */
qm_health_verdict
qm__health_assess(qm_health *h, qm_check_result result, int64_t now,
                  int64_t reset, const qm_health_policy *policy);
/* What to report at @now (monotonic µs).  Pure. */
qm_guest_health qm__health_current(const qm_health *h, int64_t now);

/* No file, one that cannot be read, or of another generation: as at a start,
 * with the misses of this boot if they are known. */
void
qm__health_read(const uint8_t *uuid, uint64_t generation, qm_health *ret_h);
/* Under the VM's lock. */
bool qm__health_write(const uint8_t *uuid, const qm_health *h, GError **error);

/* The guest has rebooted inside its QEMU.  Needs no lock. */
void qm__health_record_reset(const uint8_t *uuid);
/* When that last happened, monotonic µs; 0: never. */
int64_t qm__health_last_reset(const uint8_t *uuid);

#endif
