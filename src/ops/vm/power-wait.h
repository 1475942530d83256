/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_POWER_WAIT_H
#define QM_OPS_POWER_WAIT_H

/*
 * The state of a VM while Pacemaker starts or stops it for a power command.
 */
#include "ops/lookup/vault-access.h"
#include "pacemaker/placement.h"
#include "power.h"

typedef struct {
    const qm_op_context *ctx;
    const qm_power_request *request;
    qm_vm_ref *target;
    const char *id; /* of the resource */
    char *name;     /* of the VM */
    qm_placement at;
    char *polled; /* the node whose state was queried last */
    bool lost;    /* it is listed on a node that is not online */
    qm_record record;
    char *cause; /* the whole of the record's */
    bool known;  /* the record is: its vault can be read */
    bool stale;  /* it says RUNNING, but that guest has ended */
    int64_t began, deadline;
    char *said;           /* the last progress report */
    bool changed;         /* it was not in the requested state before */
    bool booted, resumed; /* see qm_power_result */
    char *preview;        /* likewise */
    bool gave_way;        /* then it is listed as stopped until it is probed */
} qm_power;

/* Reads the placement and the record, and reports the action in progress. */
bool qm__power_poll(qm_power *p, GError **error);
void qm__power_clear(qm_power *p);
/* Reports progress, unless it repeats the last report. */
void qm__power_report(qm_power *p, const char *what);

/* As of the last poll. */
bool qm__power_is_nowhere(const qm_power *p);
bool qm__power_runs(const qm_power *p);
/* Polls until @is_there.  @start: fails once Pacemaker will not start it. */
bool qm__power_await(qm_power *p, bool (*is_there)(const qm_power *),
                     bool start, GError **error);

#endif
