/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VIRTUAL_DOMAIN_H
#define QM_OPS_VIRTUAL_DOMAIN_H

/*
 * Converts ocf:heartbeat:VirtualDomain resources in a CIB, and back.  The agent
 * is replaced in place, so all references to the resource stay valid.
 * VirtualDomain's own settings are kept in an unused template, before-RESOURCE.
 * Pure, except for qm__vd_name_of().
 */
#include "resource-plan.h"

typedef struct {
    char *id;
    char *config; /* the domain XML, on every node */
    char *vm;     /* its name */
} qm_vd;

/* The name in the domain XML at @config; NULL: it cannot be read here. */
char *qm__vd_name_of(const char *config);

/* The one that is called @name, or runs the VM of that name; NULL: none. */
qm_vd *qm__vd_find(xmlNode *cib, const char *name,
                   char *(*name_of)(const char *config));
void qm__vd_free(qm_vd *vd);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_vd, qm__vd_free)

/* Converts resource @plan->id according to @plan.  REFUSED: it cannot be
 * done. */
bool qm__vd_replace(xmlNode *cib, const qm_vm_config *plan, GError **error);

/* What resource @id was; NULL: nothing that is known. */
qm_vd *qm__vd_before(xmlNode *cib, const char *id);
/* Makes it that again. */
bool qm__vd_restore(xmlNode *cib, const char *id, GError **error);

#endif
