/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_RESTORE_TEST_H
#define QM_OPS_RESTORE_TEST_H

/*
 * quickmig restore --rehearse: boots a copy of a backup, and deletes it again.
 */
#include "ops/remote/remote.h"
#include "pacemaker/backup-failure.h"

#define QM_JOB_RESTORE_TEST "restore --rehearse"

typedef struct {
    const char *vm;
    const char *dir;     /* absolute */
    const char *point;   /* NULL: the newest */
    const char *scratch; /* see qm_work_dir */
    uint64_t bandwidth;  /* see qm_session */
    bool background;     /* likewise */
} qm_restore_test_request;

typedef struct {
    char *point;
    char *detail;  /* how far the guest got */
    bool answered; /* its agent */
    bool recorded; /* in the cluster; also after a failure */
} qm_restore_test_result;

/* On the first of @nodes that has room for it; NULL: on this one. */
bool qm__op_restore_test(const qm_op_context *ctx,
                         const qm_restore_test_request *request, GStrv nodes,
                         qm_restore_test_result *ret, GError **error);

extern const qm_remote_op qm__remote_restore_test;
QM_DEFINE_RESULT_CLEANUP(qm_restore_test_result, qm__remote_restore_test)

#endif
