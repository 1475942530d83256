/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_DEFINE_H
#define QM_OPS_DEFINE_H

/*
 * Protects the VM of a resource that an administrator has written: creates its
 * vault, adopts its guest, and completes its configuration.  Each step is
 * skipped if it is done already.
 */
#include "protect.h"

typedef struct {
    const char *resource;
    bool starts; /* here: it may get a vault, and the edits of its file */
    /* Called when the agent can go on, with the parameters that quickmig has
     * chosen as NAME=VALUE.  A migration may follow.  May be NULL. */
    void (*ready)(GStrv params);
} qm_define_request;

/* The context's report callback must not use its opaque.  After a failure,
 * @ret_may_start says whether a start with the resource's vault makes sense. */
bool qm__op_define(const qm_op_context *ctx, const qm_define_request *request,
                   bool *ret_may_start, GError **error);

/* The resources for which this node should do that now.  Reads only local
 * files. */
GStrv qm__defines_due(const qm_cib *cib);

#endif
