/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REPORTER_REPLICA_H
#define QM_REPORTER_REPLICA_H

/*
 * Keeps this node's event log, and its list of the other nodes' operations, the
 * same as theirs.
 */
#include "mesh.h"

typedef struct {
    qm_mesh *mesh;
    GPtrArray *log;
    GHashTable *known; /* IDs: in the log, or received since it was read */
    char *operations, *receivers; /* as last announced */
    int64_t announce_at;
} qm_replica;

/* Reads the log again, and sends what is new in it. */
void qm__replica_reload(qm_replica *r);
/* Sends this node's operations if they have changed. */
void qm__replica_send_operations(qm_replica *r);
/* Lets the others compare their logs with ours, if that is due. */
void qm__replica_announce(qm_replica *r);
void
qm__replica_receive(qm_replica *r, const qm_mesh_peer *from, const char *text);

#endif
