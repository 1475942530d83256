/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SEND_OPERATIONS_H
#define QM_SEND_OPERATIONS_H

/*
 * The operations of src/send (see ops/op.h).  Zero a result before the call,
 * and clear it even on failure.
 */
#include "ops/op.h"

/* --- progress --- */

typedef enum {
    QM_SEND_PHASE,   /* a phase begins */
    QM_SEND_BYTES,   /* it has advanced; at most twice a second */
    QM_SEND_MESSAGE, /* @text is a message */
    QM_SEND_END,     /* no more updates for this phase */
} qm_send_event;

typedef struct {
    const char *vm;
    const char *phase;    /* its name in JSON; a static string */
    const char *text;     /* what the phase does, or a message */
    uint64_t done, total; /* bytes of this phase; total 0: unknown */
    int64_t began;        /* the phase, monotonic µs */
} qm_send_progress;

/* Without @report, phases and messages go to qm__op_progress(). */
typedef struct {
    void (*report)(void *opaque, qm_send_event event,
                   const qm_send_progress *progress);
    void *opaque;
} qm_send_listener;

/* --- send --- */

typedef struct {
    const char *vm;
    char **destinations; /* libvirt URIs; empty: those in /etc/quickmig/hosts */
    const char *from;    /* libvirt URI of the source; NULL: this host */
    const char *pool;    /* on the destination; NULL: by the disks' paths */
    char **networks;     /* "OLD=NEW"; may be NULL */
    const char *mode;    /* "quick", "live", "auto" or NULL */
    bool live, offline;
    bool verify; /* read the copies back */
    bool undefine, delete_disks;
    bool protect; /* in the destination's cluster, with these two: */
    const char *vault;
    bool force;
    bool dry_run, script; /* only return the plan, or a shell script */
    bool confirm;         /* show the plan, with measured times, and ask */
    qm_send_listener listener;
} qm_send_request;

typedef struct {
    char *plan, *script; /* as requested; else NULL */
    char *vm, *host;     /* set once it has moved, even if protect then fails */
    bool off;
    uint64_t sent; /* bytes; 0: an interrupted send was only completed */
    int64_t pause_us, total_us;
    char *protect_output; /* of quickmig protect on the destination */
} qm_send_result;

bool qm__op_send(const qm_op_context *ctx, const qm_send_request *request,
                 qm_send_result *ret, GError **error);
void qm__send_result_clear(qm_send_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_send_result, qm__send_result_clear)

/* --- cancel --- */

typedef struct {
    const char *vm;
    bool destination_lost; /* permanently */
    qm_send_listener listener;
} qm_cancel_send_request;

typedef struct {
    char *vm;   /* NULL: no send of it is recorded, and nothing was done */
    char *from; /* the source's URI; NULL: this host */
} qm_cancel_send_result;

/* REFUSED: the VM has moved already. */
bool qm__op_cancel_send(const qm_op_context *ctx,
                        const qm_cancel_send_request *request,
                        qm_cancel_send_result *ret, GError **error);
void qm__cancel_send_result_clear(qm_cancel_send_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_cancel_send_result,
                                 qm__cancel_send_result_clear)

/* Terminates all child processes.  Call it before exiting: libvirt's ssh waits
 * for minutes for a host that does not answer. */
void qm__send_end_children(void);

/* --- import --- */

typedef struct {
    const char *source; /* a file, or a libvirt URI */
    const char *name;   /* NULL: the file's name */
    const char *password_file;
    const char *pool; /* NULL: "default" */
    char **networks;  /* "OLD=NEW"; may be NULL */
    bool dry_run;
    int input_fd, output_fd; /* for virt-v2v; -1: /dev/null */
} qm_import_request;

typedef struct {
    char *vm, *host;
    unsigned stars; /* this host's rating */
    char *plan;     /* the source's hardware, and where its disks go */
} qm_import_result;

bool qm__op_import(const qm_op_context *ctx, const qm_import_request *request,
                   qm_import_result *ret, GError **error);
void qm__import_result_clear(qm_import_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_import_result, qm__import_result_clear)

#endif
