/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ACTION_IN_PLACE_H
#define QM_ACTION_IN_PLACE_H

/*
 * A guest that needs no gate enters or leaves the cluster in its running QEMU.
 * Both steps can be repeated after an interruption.
 */
#include "engine/engine.h"

/* This node becomes the owner of libvirt's guest.  After a failure,
 * qm__engine_leave_in_place() undoes what was done. */
bool qm__engine_adopt_in_place(qm_engine *e, GError **error);
/* The record becomes OFF, and the guest libvirt's.  The caller replaces or
 * removes the working copy. */
bool qm__engine_leave_in_place(qm_engine *e, GError **error);
/* Has @resource been deleted after its guest left in place?  Pacemaker then
 * stops it once more, which must not affect the guest. */
bool qm__stop_spares_guest(const char *resource, int64_t timeout_ms);

#endif
