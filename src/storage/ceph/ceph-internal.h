/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CEPH_INTERNAL_H
#define QM_CEPH_INTERNAL_H

/*
 * What the files that call Ceph's libraries share.
 */
#include "ceph-library.h"
#include "ceph.h"

/* Reference-counted: a call that has timed out keeps it alive. */
struct qm_ceph {
    const qm_librados *rados;
    rados_t cluster;
    rados_ioctx_t io;
    char *pool;
    GAsyncQueue *ended; /* requests of ceph-stream.c */
    unsigned pending;   /* those that were begun and not yet serviced */
    int event;          /* eventfd */
    const qm_librbd *rbd;
    rbd_image_t image; /* rbd.c; NULL: none */
    char *header;      /* its header object */
    char *host;        /* the IP address by which Ceph knows this client */
};

/* A library call.  It runs on a thread that may outlive its caller, so it owns
 * all its arguments and results. */
typedef struct qm_ceph_call qm_ceph_call;
struct qm_ceph_call {
    qm_ceph *ceph;
    int (*run)(qm_ceph_call *call); /* returns -errno on failure */
    GStrv in, out;
    char *buf;
    uint64_t offset, length;
    void *handle; /* for @run to release */
    int result;
};

/* The arguments, which end with NULL, are copied to @in. */
qm_ceph_call *qm__ceph_call(qm_ceph *c, int (*run)(qm_ceph_call *),
                            ...) G_GNUC_NULL_TERMINATED;
void qm__ceph_call_free(qm_ceph_call *call);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_ceph_call, qm__ceph_call_free)
/* @what: "reading an object".  After TIMEOUT, @call may only be freed. */
bool qm__ceph_run(qm_ceph_call *call, const char *what, int64_t deadline,
                  GError **error);
/* False, with the error for @result. */
bool
qm__ceph_failed(const qm_ceph *c, const char *what, int result, GError **error);
/* For a call's @run.  @ret_output may be NULL. */
int qm__ceph_command_now(qm_ceph *c, const char *command, char **ret_output);
/* ceph-stream.c: waits for all requests, without calling back. */
void qm__ceph_drop_requests(qm_ceph *c);

#endif
