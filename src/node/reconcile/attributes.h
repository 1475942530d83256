/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RECONCILE_ATTRIBUTES_H
#define QM_RECONCILE_ATTRIBUTES_H

/*
 * quickmigd's transient node attributes.  Its other parts say which values they
 * want; only this module decides when Pacemaker gets them.  A NULL value is a
 * deletion.
 */
#include "pacemaker/model/cib-model.h"

/* --- values that stay wanted, and that each pass restores ---------------- */

/* Does not wait.  True: that is a change. */
bool qm__attribute_want(const char *name, const char *value);
/* Also writes it now, if that is safe. */
void
qm__attribute_publish(const char *name, const char *value, int64_t deadline);
/* Deletes it now, because quickmigd is ending. */
void qm__attribute_withdraw(const char *name, int64_t deadline);

/* --- a survey's results, which expire instead of waiting ----------------- */

typedef struct qm_attr_batch qm_attr_batch;

/* It borrows both. */
qm_attr_batch *qm__attr_batch_new(const qm_cib *cib, const char *self);
void qm__attr_batch_free(qm_attr_batch *batch);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_attr_batch, qm__attr_batch_free)

/* Ignores a value that the node has already.  @banned_vault: the attribute is
 * a ban of that vault's VM; else NULL. */
void qm__attr_batch_add(qm_attr_batch *batch, const char *name,
                        const char *value, const char *banned_vault);
/* Forgets the changes of attributes whose names have @prefix. */
void qm__attr_batch_drop(qm_attr_batch *batch, const char *prefix);
/* In order.  False: some are left to a later survey. */
bool qm__attr_batch_apply(qm_attr_batch *batch, int64_t deadline);

/* --- for the passes and the daemon --------------------------------------- */

void
qm__attributes_reconcile(const qm_cib *cib, const char *self, int64_t deadline);
/* Does a change wait for a pass? */
bool qm__attributes_pending(void);
/* Has a survey become necessary since the last call? */
bool qm__attributes_need_survey(void);
/* Forgets what an earlier quickmigd wanted. */
void qm__attributes_begin(void);
/* Lifts this node's bans, which nobody else would do. */
void qm__attributes_end(const qm_cib *cib, const char *self, int64_t deadline);

#endif
