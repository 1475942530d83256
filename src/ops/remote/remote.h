/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_REMOTE_H
#define QM_OPS_REMOTE_H

/*
 * Runs an operation on the node that has the VM.  Its progress, questions and
 * cancellation work as if it ran here.  src/node/requests.c lists the
 * operations that a node accepts.
 *
 * Each message on the channel is a kind and a value, "(sv)":
 *   to the node    run (s a{sv} a{sv}), answer u, cancel b, input ay
 *   from the node  progress ay, warning ay, confirm ay, changes (), output ay,
 *                  done (a{sv} b i ay)
 */
#include "fields.h"
#include "channel.h"
#include "ops/op.h"

typedef enum {
    QM_REMOTE_FOR_VAULT = 1 << 0, /* any node that reaches the vault will do */
    QM_REMOTE_CONSOLE = 1 << 1,   /* it uses the console callbacks */
} qm_remote_flag;

typedef struct {
    const char *name;
    /* Does it on this node.  @ret is zeroed, and returned on failure too. */
    bool (*run)(const qm_op_context *ctx, const void *request, void *ret,
                GError **error);
    const qm_field *request, *result;
    size_t request_size, result_size;
    unsigned flags;     /* qm_remote_flag */
    unsigned timeout_s; /* its process is killed after that; 0: never */
} qm_remote_op;

/* Lets g_auto() clear the result of @op by its table. */
#define QM_DEFINE_RESULT_CLEANUP(type, op)                                     \
    static inline void type##_clear(type *result)                              \
    {                                                                          \
        qm__fields_clear((op).result, result);                                 \
    }                                                                          \
    G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(type, type##_clear)

/* The members of a context that the other node gets. */
extern const qm_field *const qm__context_fields;

/* Runs @op where @vm is active, or where its vault is mounted; else here. */
bool
qm__remote_run(const qm_op_context *ctx, const qm_remote_op *op, const char *vm,
               const void *request, void *ret, GError **error);
/* Runs @op on @node, which may be this one; NULL: here. */
bool qm__remote_run_on(const qm_op_context *ctx, const qm_remote_op *op,
                       const char *node, const void *request, void *ret,
                       GError **error);
/* For what only @node can answer, which is not this one.  Several nodes can
 * work between the two steps.  NULL: it was not asked. */
qm_channel *
qm__remote_begin(const qm_op_context *ctx, const qm_remote_op *op,
                 uint32_t node, const void *request, GError **error);
/* @ret is zeroed.  LOST: no answer.  UNSUPPORTED: the node has an
 * older release. */
bool qm__remote_end(const qm_op_context *ctx, const qm_remote_op *op,
                    qm_channel *channel, void *ret, GError **error);
/* The only node on which Pacemaker has @resource; NULL: none, or unknown.  The
 * caller frees. */
char *qm__active_node(const qm_op_context *ctx, const char *resource);

/* Runs one of @ops, which ends with NULL, for the caller on @channel. */
void qm__remote_serve(qm_channel *channel, const qm_remote_op *const *ops);
/* For both sides.  @value may be floating. */
void qm__remote_send(qm_channel *channel, const char *kind, GVariant *value);
/* The value of @message if it has this kind and type; else NULL. */
GVariant *
qm__remote_value(GVariant *message, const char *kind, const char *type);

#endif
