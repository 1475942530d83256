/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REPORTER_MESH_H
#define QM_REPORTER_MESH_H

/*
 * Sealed messages between the nodes' reporters, in a corosync process group.
 */
#include "pacemaker/model/cib-model.h"

typedef struct qm_mesh qm_mesh;

typedef struct {
    uint32_t id;
    char *name;
    char *key;        /* from the CIB; NULL: it has none */
    uint32_t pid;     /* of its reporter; 0: none was heard */
    int64_t heard_at; /* monotonic µs */
} qm_mesh_peer;

typedef struct {
    /* @is_new: the first message of that reporter. */
    void (*message)(void *opaque, const qm_mesh_peer *from, const char *text,
                    bool is_new);
    /* Its reporter has ended, or is silent. */
    void (*left)(void *opaque, const qm_mesh_peer *peer);
    void *opaque;
} qm_mesh_callbacks;

/* Each reporter sends something at least this often. */
#define QM_MESH_BEAT_S 20

bool qm__mesh_open(uint32_t self, const qm_mesh_callbacks *callbacks,
                   qm_mesh **ret, GError **error);
int qm__mesh_fd(const qm_mesh *m);
/* Takes the nodes and their keys.  True: a key is new. */
bool qm__mesh_configure(qm_mesh *m, const qm_cib *cib);
/* Has a message come since then that no known key opens? */
bool qm__mesh_lacks_key(const qm_mesh *m);
/* Calls the callbacks.  False: corosync is gone. */
bool qm__mesh_dispatch(qm_mesh *m);
/* @to NULL: all other nodes.  It may be lost. */
void qm__mesh_send(qm_mesh *m, const qm_mesh_peer *to, const char *text);
/* How many reporters run on nodes with a lower ID. */
unsigned qm__mesh_rank(const qm_mesh *m);

#endif
