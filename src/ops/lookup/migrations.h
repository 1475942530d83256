/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MIGRATIONS_H
#define QM_OPS_MIGRATIONS_H

/*
 * The migrations in progress in the cluster, as their two sides report them.
 */
#include "hints/peer.h"

typedef struct {
    qm_job source, target; /* the last report of each side */
    bool has_source, has_target;
    int64_t updated; /* monotonic time of the last report */
    int64_t source_updated;
    qm_phase reached; /* the furthest so far, short of an end */
    unsigned percent; /* likewise */
    bool cancelling;  /* somebody has asked for that, in any attempt */
    bool over;        /* for the caller: its end has been shown */
} qm_migration;

/* GArray of qm_migration. */
GArray *qm__migrations_new(void);
/* Receives reports until @deadline, or until @enough (may be NULL) returns
 * true. IO: corosync has stopped. */
bool qm__migrations_receive(GArray *moves, qm_peer *peer, int64_t deadline,
                            bool (*enough)(const GArray *moves, void *opaque),
                            void *opaque, GError **error);
/* Asks all nodes for reports, and waits briefly for them. */
bool qm__migrations_query(GArray *moves, qm_peer *peer, GError **error);
/* By resource id, else by VM name; or NULL. */
qm_migration *qm__migrations_find(const GArray *moves, const char *name);
/* By the VM's UUID; or NULL. */
qm_migration *qm__migrations_of(const GArray *moves, const uint8_t *uuid);

/* The side whose report is more informative now. */
const qm_job *qm__migration_lead(const qm_migration *m);
/* For display.  Within one attempt, neither goes back: not when the lead
 * changes, and not when the guest dirties more memory than was copied. */
qm_phase qm__migration_phase(const qm_migration *m);
unsigned qm__migration_percent(const qm_migration *m);
bool qm__migration_ended(const qm_migration *m);
/* Pacemaker is idle with the VM on @node: is that the outcome of the migration
 * @asked?  @m may be NULL.  @waited: Pacemaker has had time to act since the
 * last report. */
bool qm__migration_is_outcome(const qm_migration *m, const qm_job *asked,
                              const char *node, bool waited);

#endif
