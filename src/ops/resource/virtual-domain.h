/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VIRTUAL_DOMAIN_H
#define QM_OPS_VIRTUAL_DOMAIN_H

/*
 * Finds resources that are or were VirtualDomain, of any provider.
 * Pure, except for qm__vd_name_of().
 */
#include "resource-plan.h"
#include "pacemaker/edit/agent-swap.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/edit/draft.h"

typedef struct {
    char *id;
    char *provider; /* of the agent, which may be a copy of heartbeat's */
    char *config;   /* the domain XML, on every node */
    char *vm;       /* its name */
    char *node;     /* where it runs, if its finder has looked; or NULL */
} qm_vd;

/* Its own, its template's or its group's; NULL: not set, or empty. */
const char *qm__vd_param(const qm_cib_rsc *resource, const char *name);
/* The name in the domain XML at @config; NULL: it cannot be read here. */
char *qm__vd_name_of(const char *config);

/* GPtrArray of qm_vd. */
GPtrArray *qm__vd_list(const qm_cib *cib, char *(*name_of)(const char *config));
/* The one that is called @name, or runs the VM of that name; NULL: none. */
qm_vd *qm__vd_find(const qm_cib *cib, const char *name,
                   char *(*name_of)(const char *config));
void qm__vd_free(qm_vd *vd);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_vd, qm__vd_free)

/* What resource @id was; NULL: nothing that is known. */
qm_vd *qm__vd_before(const qm_cib *cib, const char *id);
/* Makes it that again. */
bool qm__vd_restore(qm_draft *d, const char *id, GError **error);

#endif
