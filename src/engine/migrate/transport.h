/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_TRANSPORT_H
#define QM_ENGINE_TRANSPORT_H

/*
 * A transport carries a migrating guest's memory.  migrate/source.c and
 * migrate/destination.c do everything else, so the vault decides ownership and
 * the disks are handed over in the same way with each of them.
 */
#include "engine/engine-private.h"

struct qm_transport {
    bool flag;               /* see qm_transport_kind */
    bool leaves_qemu;        /* the source's still exists after the commit */
    unsigned first_pause_ms; /* see qm_converge_limits */
    /* What is tried after a failure, if may_fall_back agrees; NULL: nothing. */
    const qm_transport *fallback;
    /* Adds to @why.  False: the failure is final. */
    bool (*may_fall_back)(qm_engine *e, const qm_node *target, GError **why);
    /* Source: has the destination agreed to it?  NULL: it need not.  Else there
     * is a fallback. */
    bool (*accepted)(qm_engine *e, GError **error);
    /* Source: can the VM migrate to @target this way?  Sets e->save.copy, and
     * changes nothing. */
    bool (*choose)(qm_engine *e, const qm_node *target, GError **error);
    /* Source: from SAVING to the commit.  @error is not NULL.  After a failure
     * the caller rolls back. */
    bool (*transfer)(qm_engine *e, const qm_node *target, int64_t deadline,
                     GError **error);
    /* Destination: from an @offer until the guest runs here.  Under the VM's
     * lock. */
    bool (*receive)(qm_engine *e, const qm_message *offer, GError **error);
};

extern const qm_transport qm__transport_vault;  /* transport-vault.c */
extern const qm_transport qm__transport_direct; /* direct/direct-source.c */

/* transport-table.c; see qm_transport_kind for @flag. */
const qm_transport *qm__transport_of(bool flag);

/* --- transport.c: for the source ----------------------------------------- */

/* Can the guest run while its memory is copied, without any of it getting lost?
 * @ret_why: why not; NULL: it can. */
bool qm__transport_may_run(qm_engine *e, char **ret_why, GError **error);
/* Before a copy that is not live, because of @why.  CANCELLED:
 * on_downtime_exceeded forbids that. */
bool qm__transport_may_pause(qm_engine *e, const char *why, GError **error);
/* How long the destination may be silent or make no progress, µs. */
int64_t qm__transport_patience(const qm_engine *e);
/* @deadline, or an earlier one while a source waits for this node to get ready:
 * it should learn the cause before it gives up. */
int64_t qm__transport_ready_by(const qm_engine *e, int64_t deadline);
/* Fails with CANCELLED, because of what the destination does: @what. */
bool qm__transport_not_ready(qm_engine *e, const char *what, GError **error);
/* The destination, if it loads the image while that is written, or is about to.
 * @ret_age: of its last report, µs. */
const qm_job *qm__transport_follower(const qm_engine *e, int64_t *ret_age);
/* Before libvirt's job begins, if the guest is to run meanwhile. */
bool qm__transport_limit_pause(qm_engine *e, int64_t deadline, GError **error);
/* Once that job has begun: sets its speed, and starts e->save.live, perhaps
 * @held.
 * @slow: bytes/s, if it is to begin slowly; else 0. */
bool qm__transport_steer(qm_engine *e, bool held, uint64_t slow,
                         int64_t deadline, GError **error);
/* Logs what e->save.live has done since *@changes, and updates the hints.
 * CANCELLED: it cannot meet downtime_limit, and must not pause the guest. */
bool qm__transport_look(qm_engine *e, unsigned *changes, qm_live_view *ret_view,
                        GError **error);
/* @text for the history, with the bandwidth limit and the throttle if there
 * were any; the caller frees. */
char *qm__transport_cause(const qm_engine *e, const char *text);

/* --- direct/direct-source.c ----------------------------------------------- */

void qm__link_free(qm_link *link);

/* --- migrate/destination.c: for the destination --------------------------- */

bool qm__receive_image(qm_engine *e, const qm_message *offer, GError **error);

/* --- migrate/receive-steps.c --------------------------------------------- */

/* Has this node the XML and the keys for that @offer? */
bool
qm__receive_can_read(qm_engine *e, const qm_message *offer, GError **error);
/* Everything that can be done before the first byte arrives. */
bool qm__receive_prepare(qm_engine *e, const qm_message *offer, GError **error);
/* Removes the domain and the gates, because of @cause.  false: something is
 * left. */
bool qm__receive_drop(qm_engine *e, const GError *cause);
/* The commit's history entry is written last; taking the vault would cut it
 * off. */
void qm__receive_let_source_finish(qm_engine *e);
/* The source unlocks a vault right after its commit, and polling the lock costs
 * less than polling the record.  true: the vault is acquired. */
bool qm__receive_await_unlock(qm_engine *e, qm_right_fn right);

/* direct/direct-destination.c */
bool qm__receive_direct(qm_engine *e, const qm_message *offer, GError **error);

#endif
