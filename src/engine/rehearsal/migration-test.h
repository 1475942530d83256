/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MIGRATION_TEST_H
#define QM_MIGRATION_TEST_H

/*
 * Does migration work with this node's libvirt, QEMU and Pacemaker?  A result
 * is PASSED, with a reason if migration is slower than it should be; FAILED; or
 * UNVERIFIED if the test could not be made.
 */
#include "rating/readiness.h"
#include "virt/vm.h"

/* The last result; outdated if one of those programs has changed since.  NULL:
 * there is none. */
qm_rehearsal *qm__migration_test_load(void);
/* Runs the test, which takes a second or two, and stores the result. */
qm_rehearsal *qm__migration_test_run(void);
/* Removes what a killed test has left. */
void qm__migration_test_sweep(void);

/* --- migration-trial.c --------------------------------------------------- */

/* Saves the running domain of @vm live, and restores it, as a migration through
 * the vault does.  @dir: for the FIFOs.  @ret_overlaps: its second QEMU started
 * from the head of the stream. */
bool qm__migration_try(qm_vm *vm, const char *dir, int64_t deadline,
                       bool *ret_overlaps, GError **error);

#endif
