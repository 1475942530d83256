/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_VM_COMPLETE_H
#define QM_PACEMAKER_VM_COMPLETE_H

/*
 * Gives a hand-written resource what it lacks of the configuration that protect
 * creates (vm-config.h).  Pure.
 */
#include "draft.h"
#include "vm-config.h"

/* A meta attribute; false: only parameters are recorded. */
#define QM_META_COMPLETE "quickmig-complete"

typedef enum {
    QM_VM_COMPLETE,
    QM_VM_PARTIAL, /* it lacks a constraint, or quickmigd */
    QM_VM_BARE,    /* it lacks its address, a monitor or allow-migrate */
} qm_vm_completeness;

bool qm__vm_is_left_alone(const qm_cib *cib, const qm_cib_rsc *vm);
qm_vm_completeness qm__vm_completeness(const qm_cib *cib, const qm_cib_rsc *vm);

typedef enum {
    QM_COMPLETE_PARAMS = 1 << 0, /* the plan's parameters other than vault */
    QM_COMPLETE_VAULT = 1 << 1,
    QM_COMPLETE_UTILIZATION = 1 << 2,
} qm_complete_flag;

/* Adds to @d, a draft of @cib.  Nothing that is set already changes, whether
 * the resource has it from a template, a group or the defaults.  Returns what
 * was added, for people; NULL: nothing.  The caller frees. */
char *qm__vm_complete(qm_draft *d, const qm_cib *cib, const qm_vm_config *plan,
                      unsigned flags);

#endif
