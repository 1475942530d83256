/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_OUTAGE_H
#define QM_OPS_OUTAGE_H

/*
 * Why a VM that should run does not.  Pacemaker keeps each node's last failure,
 * but only 127 bytes of the reason; online nodes publish the rest.  The vault's
 * history has older failures, and is used if the cluster is unreachable.
 */
#include <quickmig/vault.h>
#include "blocker.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"
#include "ops/lookup/node-failures.h"

typedef struct {
    char *resource;    /* NULL: not known */
    char *lost;        /* its node, if lost and not fenced; else NULL */
    char *unproven;    /* its node, if its fencing proves nothing; else NULL */
    bool recovering;   /* Pacemaker is about to start it */
    bool cannot_fence; /* it was tried, and failed */
    GPtrArray *failures; /* qm_node_failure */
    bool awaits_storage; /* its failed start is repeated when that is back */
    qm_blocker *blocker; /* what else keeps it down; NULL: nothing known */
    char *host_fix; /* for a failed start, by qm__host_fix(); may be NULL */
} qm_outage;

/* Pure.  NULL: it runs, is being started, or shall not run.  @cib, @monitor
 * NULL: no cluster answers; @past: of qm__failures_read(), may be NULL. */
qm_outage *qm__outage_new(const qm_cib *cib, const qm_status *monitor,
                          const char *resource, const GPtrArray *past);
/* Gets the whole of reasons that were cut, and tidies them (base/reason.h).
 * @vm may be NULL. */
void
qm__outage_complete(qm_outage *down, const qm_vault_info *vm, int64_t deadline);
void qm__outage_free(qm_outage *down);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_outage, qm__outage_free)

/* "n3, which ran it, is lost …", "restore on n2: …": one line each. */
GStrv qm__outage_lines(const qm_outage *down);
/* The same in one, with equal failures merged; the caller frees. */
char *qm__outage_text(const qm_outage *down);
/* What to do about it; the caller frees. */
char *qm__outage_fix(const qm_outage *down);
/* For JSON: a qm__blocker_name(), "storage", "failed" or "unknown". */
const char *qm__outage_cause(const qm_outage *down);

#endif
