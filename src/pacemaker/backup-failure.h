/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_BACKUP_FAILURE_H
#define QM_PACEMAKER_BACKUP_FAILURE_H

/*
 * A failed backup that could not be recorded in the VM's vault.
 */
#include <glib.h>
#include <stdint.h>

/* A meta attribute of its resource: "MICROSECONDS REASON". */
#define QM_META_BACKUP_FAILED "quickmig-backup-failed"

/* @reasons: resource to text; NULL removes its attribute. */
bool qm__backup_failures_store(GHashTable *reasons, int64_t deadline,
                               GError **error);
/* The reason in the attribute's @value, which may be NULL.  NULL if the last
 * good backup, at @backup_us, is newer. */
const char *qm__backup_failure(const char *value, int64_t backup_us);

/* The last rehearsed restore is kept likewise, as "TIME VERDICT DETAIL". */
#define QM_META_RESTORE_TEST "quickmig-restore-test"

typedef enum {
    QM_RESTORE_FAILED,
    QM_RESTORE_UNCONFIRMED, /* it has run, but has no guest agent to ask */
    QM_RESTORE_PASSED,
} qm_restore_verdict;

typedef struct {
    int64_t time_us; /* 0: there was none */
    qm_restore_verdict verdict;
    const char *detail;
} qm_restore_test;

const char *qm__restore_verdict_name(qm_restore_verdict verdict);
/* @test NULL removes it. */
bool qm__restore_test_store(const char *resource, const qm_restore_test *test,
                            int64_t deadline, GError **error);
/* Its detail points into @value, which may be NULL. */
qm_restore_test qm__restore_test(const char *value);

#endif
