/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DRAFT_H
#define QM_DRAFT_H

/*
 * A copy of the CIB that can be edited, and then simulated or committed.  An
 * edit of a resource or node that does not exist does nothing.
 */
#include "pacemaker/model/cib-model.h"

#define QM_MOVE_PREFIX      "cli-prefer-"    /* crm_resource's constraint ids */
#define QM_HOME_PREFIX      "quickmig-home-" /* those of quickmig policy */
#define QM_APART_PREFIX     "quickmig-apart-"
#define QM_ORDER_PREFIX     "quickmig-order-"
#define QM_SIMULATED_PREFIX "quickmig-simulated-"

typedef struct qm_draft qm_draft;

qm_draft *qm__draft_new(const qm_cib *cib);
/* A draft of the CIB as it is now, for a change that depends on it.  @ret_cib
 * may be NULL. */
bool qm__draft_load(int64_t deadline, qm_cib **ret_cib, qm_draft **ret,
                    GError **error);
qm_draft *qm__draft_copy(const qm_draft *d);
void qm__draft_free(qm_draft *d);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_draft, qm__draft_free)

/* The CIB with the edits so far.  The caller frees. */
char *qm__draft_text(const qm_draft *d);
qm_cib *qm__draft_model(const qm_draft *d);
bool qm__draft_changed(const qm_draft *d);
/* Sends only the edits, so that concurrent changes by others are kept. */
bool qm__draft_commit(const qm_draft *d, GError **error);
/* The same; CONFLICT: the configuration is no longer that of @epoch. */
bool qm__draft_commit_if(const qm_draft *d, int64_t epoch, GError **error);

/* Sets it in the primitive's own sets that have no rule; @value NULL removes it
 * from them.  Inherited values and rules stay, and may take precedence. */
void qm__draft_set_param(qm_draft *d, const char *resource, const char *name,
                         const char *value);
/* The same, but values under a rule are removed. */
void qm__draft_set_meta(qm_draft *d, const char *resource, const char *name,
                        const char *value);

/* A cluster property in the set with this ID; @value NULL removes it. */
void qm__draft_set_property(qm_draft *d, const char *set, const char *name,
                            const char *value);

/* These three replace a constraint with the same @id. */
void qm__draft_locate(qm_draft *d, const char *id, const char *resource,
                      const char *node, const char *score);
void qm__draft_colocate(qm_draft *d, const char *id, const char *resource,
                        const char *with, const char *score);
/* An optional order of starts. */
void qm__draft_order(qm_draft *d, const char *id, const char *first,
                     const char *then);
void qm__draft_drop_constraint(qm_draft *d, const char *id);

/* As crm_resource --move, but marked as temporary.  @prefix: of the
 * constraint's id. */
void qm__draft_move(qm_draft *d, const char *prefix, const char *resource,
                    const char *node);
bool qm__move_is_temporary(const qm_cib *cib, const char *resource);
/* Removes that mark, so that the constraint stays until somebody clears it. */
void qm__draft_keep_move(qm_draft *d, const char *resource);
/* Removes the constraint of such a move. */
void qm__draft_release(qm_draft *d, const char *resource);
/* As crm_attribute. */
void qm__draft_standby(qm_draft *d, const char *node, bool on);

#endif
