/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_RESTORE_ALL_H
#define QM_OPS_RESTORE_ALL_H

/*
 * quickmig restore --all: brings back the VMs of a backup directory that the
 * cluster lacks.  It runs on one node, and continues when it is repeated.
 */
#include "backup-settings.h"

/* Its lists may be NULL. */
typedef struct {
    const char *dir;  /* absolute */
    const char *to;   /* for disks that @storage does not cover; may be NULL */
    const char *pool; /* for the vaults; NULL: the only one */
    const char *scratch;            /* see qm_work_dir */
    GStrv nodes, networks, storage; /* "OLD=NEW" */
    GStrv disks;                    /* "VM:vda=ADDRESS" */
    GStrv exclude;
    bool start, dry_run, force;
} qm_restore_all_request;

typedef enum {
    QM_LOST_MISSING,
    QM_LOST_DEFINED,      /* an interrupted run has left it in libvirt */
    QM_LOST_UNCONFIGURED, /* or in the cluster, without its settings */
    QM_LOST_RESTORED,
    QM_LOST_PRESENT, /* before this run */
} qm_lost_state;

typedef struct {
    char *name, *resource;
    uint8_t uuid[QM_UUID_LEN];
    qm_lost_state state;
    GError *error;
    GPtrArray *points;         /* qm_backup_point */
    qm_backup_contents backup; /* of the chosen one, if it has a point */
    char *settings;            /* with the new names; may be NULL */
    int64_t priority;
    bool ran; /* in the old cluster */
    qm_new_vm_request as;
    GStrv places; /* see qm_new_vm */
    GStrv disks;  /* their new addresses; may be NULL */
    char *node;   /* where it was started; or NULL */
} qm_lost_vm;

typedef struct {
    GPtrArray *vms; /* qm_lost_vm, by priority; may be NULL */
    GStrv missing;  /* secrets, networks and nodes, as texts; may be NULL */
    bool scheduled; /* the cluster has a backup schedule */
} qm_restore_all_result;

/* One VM's failure does not stop the others.  @ret is zeroed; clear it in any
 * case. */
bool qm__op_restore_all(const qm_op_context *ctx,
                        const qm_restore_all_request *request,
                        qm_restore_all_result *ret, GError **error);
void qm__restore_all_result_clear(qm_restore_all_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_restore_all_result,
                                 qm__restore_all_result_clear)

/* --- lost-vms.c ---------------------------------------------------------- */

/* Reads the directory, and compares it with the cluster. */
bool qm__lost_vms_find(qm_session *s, const qm_restore_all_request *request,
                       const qm_cib *cib, GPtrArray **ret, GError **error);
/* Opens its newest sound backup.  @thorough: see qm_checker. */
bool
qm__lost_vm_open(qm_session *s, qm_lost_vm *vm, bool thorough, GError **error);

#endif
