/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_TAKEOVER_H
#define QM_OPS_TAKEOVER_H

/*
 * quickmig protect, of a guest that goes on: its resource is made, or changed,
 * when the guest runs behind its gates already.  What was cut off goes on when
 * the command is given again.
 */
#include "domain/domxml.h"
#include "guest/vm-define.h"
#include "op.h"
#include "resource-plan.h"
#include "vault-access.h"
#include "virtual-domain.h"

typedef struct {
    const qm_op_context *ctx;
    const qm_vm_config *plan;
    const char *node; /* this one */
    qm_vm *vm;
    const char *xml;      /* its definition, with secrets */
    const qm_domxml *dom; /* the same */
    unsigned defined;     /* qm_defined */
    const qm_vd *before;  /* its resource under VirtualDomain; NULL: none */
    bool live;            /* it has its memory, here or in its vault */
    bool stopped;         /* leave it saved */
} qm_takeover;

/* Is VirtualDomain's VM here, or nowhere?  REFUSED: it is elsewhere, or
 * something is done to it. */
bool qm__takeover_check(const qm_op_context *ctx, const qm_vd *before,
                        const char *node, GError **error);
/* Of a record that this node owned last: was a takeover cut off here? */
bool qm__takeover_begun(const qm_record *record, const uint8_t *uuid);
/* The XML of a VM that libvirt here does not know: VirtualDomain's, or that of
 * a takeover that was cut off.  NULL: there is none. */
char *qm__takeover_xml(const qm_op_context *ctx, const qm_vd *before,
                       const char *vault, const char *name);

/* Its vault is ready.  Afterwards its resource is there, and Pacemaker's.
 * Failed: the message says how the guest is. */
bool qm__take_over(const qm_takeover *t, GError **error);

/* Of a resource that is there, and not managed yet: how it goes on.  False. */
bool qm__takeover_later(const char *id, GError **error);
/* Was it cut off when the resource was there already?  Then the rest is done.
 * @ret_id NULL: no. */
bool qm__takeover_finish(const qm_op_context *ctx, const char *vault,
                         char **ret_id, GError **error);

#endif
