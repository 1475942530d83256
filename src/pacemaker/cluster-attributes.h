/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_DEFERRED_H
#define QM_PACEMAKER_DEFERRED_H

/*
 * Any change of a node attribute in the CIB aborts Pacemaker's transition.
 * After a migrate_to, the next transition may then restart the VM: it has no
 * stickiness while it is on two nodes, and an old migrate_from in its history
 * makes it look stopped.  So qm__cluster_tell() changes nothing while any VM
 * migrates, and quickmigd catches up afterwards.
 */
#include <stdbool.h>
#include <stdint.h>
#include <quickmig/error.h>

/* Suffix of a private copy, for a reader that cannot wait. */
#define QM_PRIVATE_COPY "-now"

/* Is a migrate_to running, or is the CIB too busy to answer? */
bool qm__cluster_is_migrating(int64_t deadline);
/* Has this change been deferred?  @value NULL: a deletion. */
bool qm__deferred_add(const char *name, const char *value, int64_t deadline);
bool qm__deferred_exist(void);
/* Carries out deferred deletions, unless a VM still migrates.  True: updates
 * were deferred, too.  They may be outdated, so the caller has to compute them
 * again. */
bool qm__deferred_catch_up(int64_t deadline);

/* --- cluster-attributes.c: variants of qm__cluster_tell() ---------------- */

/* For a change that cannot wait. */
bool qm__cluster_tell_now(const char *name, const char *value, int64_t deadline,
                          GError **error);
/* For an attribute that only qm__cluster_get_told() reads.  It never reaches
 * the CIB. */
bool qm__cluster_tell_private(const char *name, const char *value,
                              int64_t deadline, GError **error);

#endif
