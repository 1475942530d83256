/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RECONCILE_PASS_H
#define QM_RECONCILE_PASS_H

/*
 * One pass of the reconciler: observe, decide (decide.h), apply.
 */
#include "decide.h"
#include "engine/outage/storage-wait.h"
#include "node/task.h"
#include "pacemaker/cib.h"

#define QM_PASS_CALL   (20 * QM_S)
#define QM_DAEMON_MEMO ":daemon" /* no resource can have this ID */

typedef struct {
    qm_vm_view view; /* first: node.vms holds these */
    qm_local note;   /* if it is here */
    qm_config *config;
    const qm_storage_wait *wait; /* NULL: none that is open */
} qm_pass_vm;

typedef struct {
    qm_node_view node;
    GHashTable *by_id; /* resource to qm_pass_vm */
    qm_node self;
    qm_cib *cib;
    const char *daemon;   /* the resource of node.no_daemon */
    qm_status *status;    /* NULL: all is well, so it was not read */
    GHashTable *reports;  /* of online nodes; see loss-report.c */
    GPtrArray *waits;     /* qm_storage_wait */
    GPtrArray *temporary; /* IDs of settings that expire */
    bool routine; /* the last pass found all well, and nothing has asked for
                     this one */
    unsigned strangers; /* QEMUs that are no resources of ours */
} qm_pass;

/* observe.c */
bool qm__pass_observe(qm_pass *p, GError **error);
void qm__pass_clear(qm_pass *p);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_pass, qm__pass_clear)

/* destinations.c: sets has_destination and fence_obstacle. */
bool qm__pass_find_destinations(qm_pass *p, GError **error);

/* loss-report.c */
bool qm__loss_reports_read(qm_pass *p, GError **error);
/* Does any node report anything?  This does not read the CIB. */
bool qm__loss_reports_exist(void);
/* Has @node confirmed lately that it could take the VM over? */
bool qm__loss_report_confirms(const qm_pass *p, const char *node,
                              const char *resource);
bool qm__loss_report_publish(const qm_pass *p, GError **error);
bool qm__loss_report_withdraw(int64_t deadline, GError **error);

/* migrations.c; the values are sets of qm_migrations. */
unsigned qm__migrations_requested(void);
/* Removes those requests, and may @start their tasks. */
void qm__migrations_take(unsigned kinds, bool start);

/* host.c: the node's permanent attributes.  BUSY: a VM is migrating. */
bool qm__host_attributes_reconcile(const qm_pass *p, GError **error);
void qm__host_attributes_expire(void);

/* apply.c.  Logs what fails; the next pass decides again. */
void qm__pass_apply(qm_pass *p);
/* Without quickmigd: only answers loss reports, and retries failed starts. */
void qm__pass_witness(qm_pass *p);

/* tasks.c */
bool qm__pass_start_task(qm_task task, const qm_pass_vm *vm, GError **error);

#endif
