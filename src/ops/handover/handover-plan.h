/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_HANDOVER_PLAN_H
#define QM_OPS_HANDOVER_PLAN_H

/*
 * Whether a running guest keeps its QEMU in a protect or unprotect, and how
 * long it is paused.
 */
#include <quickmig/record.h>
#include "domain/domxml.h"
#include "virt/vm.h"
#include "ops/op.h"

/* How a guest that is adopted in place gets its disk settings afterwards. */
typedef enum {
    QM_NEW_QEMU_NOT,
    QM_NEW_QEMU_BY_MIGRATION, /* or by a save, if no node takes it */
    QM_NEW_QEMU_BY_SAVE,
} qm_new_qemu;

/* All zero: no running guest is handed over. */
typedef struct {
    bool in_place;
    uint64_t expected_pause_us, pause_us;
    /* These two are not sent to other nodes. */
    qm_new_qemu new_qemu;
    uint64_t save_pause_us; /* expected */
} qm_handover_plan;

/* For the tables of ops/remote/fields.h. */
#define QM_FIELDS_HANDOVER(type)                                               \
    QM_FIELD(PLAIN, type, handover.in_place),                                  \
        QM_FIELD(PLAIN, type, handover.expected_pause_us),                     \
        QM_FIELD(PLAIN, type, handover.pause_us)

typedef struct {
    qm_vm *vm; /* active on this node */
    const qm_domxml *dom;
    qm_state state; /* of its record */
    uint64_t rate;  /* of a save, bytes/s; 0: unknown */
    bool reserves;  /* LUNs that the host has attached */
    bool leaves;    /* unprotect */
    bool dry_run;
} qm_handover_guest;

bool qm__handover_plan(const qm_op_context *ctx, const qm_handover_guest *guest,
                       qm_handover_plan *ret, GError **error);
void qm__handover_plan_new_qemu(const qm_op_context *ctx,
                                const qm_handover_guest *guest, bool migrates,
                                qm_handover_plan *plan);
/* "pause the guest for about 3 s, to …"; the caller frees.
 * NULL: all zero. */
char *qm__handover_plan_text(const qm_handover_plan *plan);
/* Reports it as progress. */
void
qm__handover_announce(const qm_op_context *ctx, const qm_handover_plan *plan);

#endif
