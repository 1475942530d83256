/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FOUND_GUEST_H
#define QM_FOUND_GUEST_H

/*
 * A guest that a probe has found under libvirt, and reported as running, but
 * that has not been adopted yet.  Its resource is responsible for it.
 */
#include <stdint.h>
#include "virt/vm.h"

bool
qm__found_guest_set(const char *resource, const uint8_t *uuid, GError **error);
/* False: there is none.  @ret_uuid may be NULL. */
bool qm__found_guest_get(const char *resource, uint8_t *ret_uuid);
void qm__found_guest_clear(const char *resource);

/* The UUID of libvirt's domain @name, for a file that has none.  False: there
 * is no such domain, or libvirt does not answer. */
bool qm__found_guest_uuid(qm_vm *vm, const char *name, int64_t deadline,
                          uint8_t *ret_uuid);

/* The lock that the task below holds for @resource.  The caller frees. */
char *qm__define_lock_path(const char *resource);

/* The task of quickmigd that protects a hand-written resource's VM. */
#define QM_DEFINE_TASK   "define"
#define QM_DEFINE_STARTS "QM_DEFINE_STARTS" /* in its environment */
/* For one resource, its output is one of these lines, followed by the
 * resource's parameters or by the cause. */
#define QM_DEFINE_DONE    "done\n"
#define QM_DEFINE_FAILED  "failed\n"
#define QM_DEFINE_REFUSED "refused\n" /* the VM must not be started */

#endif
