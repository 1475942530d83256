/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NOTIFY_NOTIFY_H
#define QM_NOTIFY_NOTIFY_H

/*
 * Who is notified of the cluster's incidents, and their acknowledgement.
 */
#include "events/receiver.h"
#include "ops/op.h"

/* Adds or removes it for the whole cluster.  Warns of online nodes that have
 * not confirmed that. */
bool qm__op_notify_set(const qm_op_context *ctx, const qm_receiver *r,
                       bool wanted, GError **error);
/* By its ID or URL.  NOT_FOUND. */
const qm_receiver *qm__receiver_require(const GPtrArray *receivers,
                                        const char *what, GError **error);
/* Sends it a message from this node. */
bool qm__op_notify_test(const qm_op_context *ctx, const qm_receiver *r,
                        GError **error);
/* @ids: of incidents; empty: all.  NOT_FOUND. */
bool qm__op_acknowledge(char *const *ids, unsigned *ret_count, GError **error);

#endif
