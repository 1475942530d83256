/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CEPH_H
#define QM_CEPH_H

/*
 * A connection to one pool of a Ceph cluster.  Every call ends at its deadline;
 * after TIMEOUT a write may still take effect.
 *
 * Other errors: NOT_FOUND, AUTH, NO_SPACE, CONFLICT (a guard did not hold),
 * UNSUPPORTED (no library), IO.
 */
#include <stdint.h>
#include <quickmig/error.h>

typedef struct qm_ceph qm_ceph;

/* What is NULL comes from Ceph's configuration file, as for QEMU. */
typedef struct {
    const char *monitors; /* "host,host:port" */
    const char *user;     /* without "client." */
    const char *key;      /* base64 */
    const char *config;   /* file */
    const char *pool;
    const char *space; /* namespace; NULL: the default one */
} qm_ceph_params;

bool qm__ceph_open(const qm_ceph_params *params, int64_t deadline,
                   qm_ceph **ret, GError **error);
void qm__ceph_close(qm_ceph *c);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_ceph, qm__ceph_close)

/* A command to the monitors, in JSON.  @ret_output may be NULL. */
bool qm__ceph_command(qm_ceph *c, const char *command, const char *what,
                      int64_t deadline, char **ret_output, GError **error);
/* The pool's size and free space within its quota, in bytes.  false: unknown,
 * as without a ceph-mgr. */
bool qm__ceph_space(qm_ceph *c, int64_t deadline, uint64_t *ret_size,
                    uint64_t *ret_free);

/* --- objects --- */

/* What does not exist reads as zeros. */
bool qm__ceph_read(qm_ceph *c, const char *object, uint64_t offset, void *buf,
                   size_t length, int64_t deadline, GError **error);
/* An extended attribute as text; "": it is not set.  NOT_FOUND: no object. */
bool qm__ceph_attribute(qm_ceph *c, const char *object, const char *name,
                        int64_t deadline, char **ret_value, GError **error);

/* One atomic and durable change of an object. */
typedef struct {
    uint64_t
        create; /* not 0: create it with this size; CONFLICT if it exists */
    const char *guard,
        *expected;            /* else: this attribute must have this value */
    const char *name, *value; /* an attribute to set; may be NULL */
    const void *data;         /* to write; may be NULL */
    uint64_t offset;
    size_t length;
} qm_ceph_change;

bool qm__ceph_change(qm_ceph *c, const char *object, const qm_ceph_change *how,
                     int64_t deadline, GError **error);
/* Those that are missing are no error. */
bool qm__ceph_remove(qm_ceph *c, const char *const *objects, int64_t deadline,
                     GError **error);
/* The names in the namespace that begin with @prefix.  This scans the pool. */
bool qm__ceph_list(qm_ceph *c, const char *prefix, int64_t deadline,
                   GStrv *ret_names, GError **error);

/* --- ceph-stream.c: many requests at a time --- */

/* Called by qm__ceph_service(), and never after qm__ceph_close(). */
typedef void (*qm_ceph_done)(void *opaque, const GError *error);

/* @data is copied. */
void qm__ceph_begin_write(qm_ceph *c, const char *object, uint64_t offset,
                          const void *data, size_t length, qm_ceph_done done,
                          void *opaque);
/* @buf is filled just before @done is called. */
void
qm__ceph_begin_read(qm_ceph *c, const char *object, uint64_t offset, void *buf,
                    size_t length, qm_ceph_done done, void *opaque);
/* Readable when a request has ended. */
int qm__ceph_fd(const qm_ceph *c);
void qm__ceph_service(qm_ceph *c);

#endif
