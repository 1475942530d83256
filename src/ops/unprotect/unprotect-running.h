/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_UNPROTECT_UNPROTECT_RUNNING_H
#define QM_UNPROTECT_UNPROTECT_RUNNING_H

/*
 * Unprotects a running guest, or a VM whose resource becomes a VirtualDomain
 * again.  Repeating the command finishes an interrupted run.
 */
#include "unprotect-anywhere.h"

/* Returns the guest to libvirt and sets its record to OFF.  Deletes the
 * resource unless it was a VirtualDomain.  An error names the guest's state. */
bool qm__hand_back(qm_unprotect_result *l, GError **error);

/* Finishes a hand-back of VM @name that was interrupted after its resource had
 * become a VirtualDomain again.  @ret is untouched if there was none. */
bool qm__hand_back_finish(const qm_op_context *ctx, const char *name,
                          qm_unprotected *ret, GError **error);
/* A VM that is off, and whose disks are free: its resource is VirtualDomain's
 * again. */
bool qm__hand_back_off(const qm_unprotect_result *l, GError **error);

#endif
