/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LUN_LOCK_H
#define QM_LUN_LOCK_H

/*
 * Keeps other writers of this node away from a LUN, also between two sessions.
 */
#include <quickmig/error.h>
#include <quickmig/names.h>
#include "base/runtime.h"

typedef struct qm_lun_lock qm_lun_lock;

/* BUSY: another process of this node has it. */
bool qm__lun_lock(const qm_url *url, int64_t deadline, qm_lun_lock **ret_lock,
                  GError **error);
/* NULL ok. */
void qm__lun_unlock(qm_lun_lock *lock);
/* The part of the ISID that is this LUN's: 24 bits.  NULL: 0. */
uint32_t qm__lun_lock_isid(const qm_lun_lock *lock);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_lun_lock, qm__lun_unlock)

#endif
