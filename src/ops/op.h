/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_OP_H
#define QM_OPS_OP_H

/*
 * What every operation gets from its caller:
 *
 *     bool qm__op_X(const qm_op_context *ctx, const qm_X_request *request,
 *                   qm_X_result *ret, GError **error);
 *
 * An operation never prints, reads a terminal or handles signals.  It runs in
 * the caller's thread and blocks until it is done.  power.c is the model.
 */
#include <stdint.h>
#include <gio/gio.h>
#include <quickmig/error.h>
#include "base/each.h"
#include "base/fail.h"
#include "base/refuse.h"
#include "pacemaker/model/cib-model.h"

/* The request itself is wrong: the CLI exits with 2. */
#define QM_USAGE_ERROR (qm__usage_quark())
GQuark qm__usage_quark(void);
#define qm__fail_usage(error, ...)                                             \
    (g_set_error(error, QM_USAGE_ERROR, 0, __VA_ARGS__), false)

typedef enum {
    QM_OP_PROGRESS,
    QM_OP_WARNING,
} qm_op_event;

typedef enum {
    QM_ANSWER_NOBODY, /* there is nobody to ask */
    QM_ANSWER_NO,
    QM_ANSWER_YES,
} qm_answer;

/* Each may be NULL. */
typedef struct {
    /* One line, without a newline.  May be called from any thread. */
    void (*report)(void *opaque, qm_op_event event, const char *text);
    qm_answer (*confirm)(void *opaque, const char *question);
    /* The operation is about to change the cluster.  From now on, cancel it
     * instead of ending the process. */
    void (*begin_changes)(void *opaque);
    /* Called before the cancellables are tested, for a caller that cannot
     * cancel them directly, such as a signal handler. */
    void (*poll_cancel)(void *opaque);
    /* Supplies a domain XML whose file name is "-".  It may stop after more
     * than
     * @max bytes. */
    bool (*read_input)(void *opaque, size_t max, char **ret, gsize *ret_length,
                       GError **error);
    /* A guest's console.  Returns what was typed within @timeout_ms. */
    size_t (*read_console)(void *opaque, char *data, size_t size,
                           int timeout_ms);
    /* May be called from any thread. */
    void (*write_console)(void *opaque, const char *data, size_t length);
} qm_op_callbacks;

/* The caller owns all members.  Pointers may be NULL. */
typedef struct {
    const qm_op_callbacks *callbacks;
    void *opaque;              /* for the callbacks */
    GCancellable *cancellable; /* stop waiting, clean up and return */
    GCancellable *abandon;     /* do not retry the cleanup either */
    int timeout;               /* seconds for one call to a vault or daemon */
    int move_timeout;  /* seconds to wait for a VM; below 1: by its memory */
    char *connect;     /* libvirt URI; NULL: the resource's, or the default */
    char *secret_file; /* the vault's CHAP secret; NULL: libvirt has it */
    const char *input; /* the domain XML "-"; NULL: read_input supplies it */
} qm_op_context;

/* The deadline for one call that begins now. */
int64_t qm__op_deadline(const qm_op_context *ctx);
/* The same for a wait for a VM.  Requires a move_timeout. */
int64_t qm__op_move_deadline(const qm_op_context *ctx);
/* The CIB that all of an operation's lookups share: see qm__cib_snapshot(). */
bool qm__op_cib(const qm_op_context *ctx, qm_cib **ret, GError **error);

void qm__op_progress(const qm_op_context *ctx, const char *format, ...)
    G_GNUC_PRINTF(2, 3);
void qm__op_warn(const qm_op_context *ctx, const char *format, ...)
    G_GNUC_PRINTF(2, 3);
qm_answer qm__op_confirm(const qm_op_context *ctx, const char *question);
/* Asks before data is discarded, if there is somebody to ask.  REFUSED. */
bool qm__op_may_discard(const qm_op_context *ctx, GError **error,
                        const char *format, ...) G_GNUC_PRINTF(3, 4);
void qm__op_begin_changes(const qm_op_context *ctx);
bool qm__op_cancelled(const qm_op_context *ctx);
bool qm__op_abandoned(const qm_op_context *ctx);

#endif
