/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_TEMPORARY_H
#define QM_PACEMAKER_TEMPORARY_H

/*
 * Resource settings that expire.  If the command that set them or its host
 * dies, the administrator's configuration soon applies again.
 */
#include <stdint.h>
#include "draft.h"

typedef enum {
    QM_TEMPORARY_SHUTDOWN = 1 << 0, /* a stop shuts the guest down */
    QM_TEMPORARY_STOPPED = 1 << 1,
    QM_TEMPORARY_HERE = 1 << 2,     /* it is started on one node */
    QM_TEMPORARY_POWEROFF = 1 << 3, /* a stop powers the guest off */
    QM_TEMPORARY_BRIEF = 1 << 4,    /* only for as long as a reload may take */
} qm_temporary_bit;

/* @what: qm_temporary_bit; those that are not in it end now.  @node: HERE. */
bool qm__temporary_set(const char *resource, unsigned what, const char *node,
                       int64_t deadline, GError **error);
/* Sets STOPPED and HERE, and with them the meta attribute @name. */
bool
qm__temporary_stop(const char *resource, const char *node, const char *name,
                   const char *value, int64_t deadline, GError **error);
/* Is HERE set, which lasts for a whole reboot?  Also if it has expired. */
bool qm__temporary_is_here(const qm_cib *cib, const char *resource);
/* The pure part: changes @d.  @end: in UTC, as Pacemaker writes it. */
bool qm__temporary_edit(qm_draft *d, const char *resource, unsigned what,
                        const char *node, const char *end, GError **error);

/* See engine/state/stop-request.h. */
#define QM_STOP_REQUEST "quickmig-stop"
#define QM_KEEP_REQUEST "keep"
bool qm__is_kept(const qm_cib_rsc *r);

/* Order constraints for the time in which a command has unmanaged @resource.
 * Their IDs begin with this. */
#define QM_HOLD_PREFIX "quickmig-hold-"

/* No node with quickmigd finishes its shutdown while @resource is active.  A
 * protected VM has such a constraint for good.  Pure. */
void qm__temporary_delay_shutdowns(qm_draft *d, const qm_cib *cib,
                                   const char *resource);
/* Pacemaker acts on @other only after the probes of @resource.  This can form
 * an ordering loop once @resource is managed.  Pure. */
void qm__temporary_await_probes(qm_draft *d, const char *resource,
                                const qm_cib_rsc *other);
/* Removes those for the probes; with @all, also that for shutdowns. */
bool qm__temporary_end_orders(const char *resource, bool all, int64_t deadline,
                              GError **error);

/* The IDs of all these settings in @cib, but for the constraints of a resource
 * that is still unmanaged; and those of the resources that were started in
 * spite of QM_KEEP_REQUEST.  Pure.  Unref the array. */
GPtrArray *qm__temporary_list(const qm_cib *cib);
bool qm__temporary_remove_expired(const GPtrArray *ids, int64_t deadline,
                                  GError **error);

#endif
