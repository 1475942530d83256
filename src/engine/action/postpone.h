/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_POSTPONE_H
#define QM_POSTPONE_H

/*
 * A stop that Pacemaker repeats later, instead of fencing the node.
 */
#include "engine/engine.h"
#include "engine/local.h"

#define QM_AWAITS_LIBVIRT "libvirt:"

/* True: the stop has to fail with @error.  False: @error says why it cannot be
 * postponed.  @awaited: a mount, a locked vault, QM_AWAITS_LIBVIRT and its URI,
 * or empty. */
bool qm__stop_postpone(qm_engine *e, const qm_local *vm, const char *awaited,
                       const char *cause, GError **error);
/* True: the stop has to fail, and @why is replaced. */
bool qm__stop_postpone_for_failover(qm_engine *e, GError **why);
/* The same, a few times at most.  For qm_job_state.postpone. */
bool qm__stop_give_way(qm_engine *e, GError **why);
/* Does another process hold the lock of the vault in this directory? */
bool qm__vault_is_locked(const char *path);

/* For a hold in the CIB: a marker in /run does not survive a reboot. */
void qm__postponed_stop_restore_marker(const char *resource);
/* Has the cause ended? */
bool qm__postponed_stop_is_ready(const char *resource);
/* Lets Pacemaker try again once that can succeed, and later removes the hold.
 * @ret_retried: it did the first; NULL: do only the second. */
bool qm__postponed_stop_poll(const char *resource, int64_t deadline,
                             bool *ret_retried, GError **error);

#endif
