/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_GUEST_LIBVIRT_JOBS_H
#define QM_GUEST_LIBVIRT_JOBS_H

/*
 * Others at work on the VM, mostly a backup program: libvirt cannot save the
 * guest meanwhile, and a guest whose file systems are frozen is not to be moved
 * away from the program that will thaw them.
 */
#include "engine/engine-private.h"

/* Before a planned move: waits a little for the end.  REFUSED: it goes on. */
bool qm__busy_wait(qm_engine *e, GError **error);
/* Before a stop: ends it after a little while. */
void qm__busy_end(qm_engine *e);
/* Are the guest's file systems frozen, as far as its agent says? */
bool qm__busy_frozen(qm_vm *vm, int64_t deadline);

/* Before a stop's save: has the guest write its caches to its disks, by a
 * freeze and a thaw, in a small part of the time until @until. */
void qm__flush_guest(qm_engine *e, int64_t until);
/* In a monitor: repeats that thaw if the guest agent had not confirmed it. */
void qm__flush_finish(qm_engine *e, const uint8_t *uuid);

#endif
