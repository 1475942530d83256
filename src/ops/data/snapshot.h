/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig snapshot.  They are libvirt's or the storage's, whoever has taken
 * them.
 */
#ifndef QM_SNAPSHOT_H
#define QM_SNAPSHOT_H

#include "ops/remote/remote.h"
#include "session.h"

typedef enum {
    QM_SNAPSHOT_LIST,
    QM_SNAPSHOT_CREATE,
    QM_SNAPSHOT_REVERT,
    QM_SNAPSHOT_DELETE,
} qm_snapshot_action;

typedef struct {
    const char *vm;
    qm_snapshot_action action;
    const char *name;        /* create: NULL for the time */
    const char *description; /* may be NULL */
    bool no_memory;
    bool force;   /* a revert may delete later snapshots */
    bool dry_run; /* of a revert */
} qm_snapshot_request;

typedef struct {
    qm_vault_info info;
    char *name;
    char *snapshots; /* afterwards; see qm__snapshots_unpack() */
    char *deleting;  /* the one that is partly deleted; NULL: none */
    bool on_storage; /* they are not libvirt's */
    bool quiesced;
    bool resumed, booted; /* the guest, after a revert */
} qm_snapshot_result;

/* For qm__data_run(). */
extern const qm_remote_op qm__remote_snapshot;
QM_DEFINE_RESULT_CLEANUP(qm_snapshot_result, qm__remote_snapshot)

/* Its parts.  Each ends the session. */
bool qm__snapshot_revert(qm_session *s, const qm_snapshot_request *request,
                         qm_snapshot_result *ret, GError **error);
bool qm__snapshot_delete(qm_session *s, const char *name, GError **error);

/* snapshot-storage.c.  For a list, the session needs only its disks. */
bool qm__storage_snapshot_list(qm_session *s, qm_snapshot_result *ret,
                               GError **error);
bool
qm__storage_snapshot_change(qm_session *s, const qm_snapshot_request *request,
                            qm_snapshot_result *ret, GError **error);

/* snapshot-layers.c */

/* The images that contain @snapshot, one for each disk that the VM still has.
 */
bool qm__snapshot_layers(const qm_session *s, const qm_vm_snapshot *snapshot,
                         GPtrArray **ret, GError **error);
/* The other snapshots in images above those, at most @distance above.  They
 * belong to the session. */
GPtrArray *qm__snapshots_above(const qm_session *s, const GPtrArray *layers,
                               unsigned distance);

#endif
