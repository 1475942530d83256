/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_CHANNEL_H
#define QM_OPS_CHANNEL_H

/*
 * A reliable, private connection between two processes on different nodes: a
 * corosync process group of their own, with sealed messages (hints/seal.h).
 */
#include <stdint.h>
#include <quickmig/error.h>

typedef struct qm_channel qm_channel;

/* Asks quickmigd on @node for a process that accepts the channel.  REFUSED:
 * none runs there.  TIMEOUT: it does not answer. */
bool qm__channel_call(uint32_t node, int64_t deadline, qm_channel **ret,
                      GError **error);
/* The other side, for a QM_MESSAGE_REQUEST from @node. */
bool qm__channel_accept(uint64_t id, uint32_t node, int64_t deadline,
                        qm_channel **ret, GError **error);
void qm__channel_close(qm_channel *c);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_channel, qm__channel_close)

/* Consumes a floating @message.  A failure shows as qm__channel_lost().  This
 * and the next two may be called from any thread. */
void qm__channel_send(qm_channel *c, GVariant *message);
/* NULL: nothing has come within @timeout_ms. */
GVariant *qm__channel_receive(qm_channel *c, int timeout_ms);
/* The other process or its node is gone, and all its messages were received. */
bool qm__channel_lost(qm_channel *c);

#endif
