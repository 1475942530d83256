/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VIRTUAL_DOMAIN_H
#define QM_OPS_VIRTUAL_DOMAIN_H

/*
 * VMs that ocf:heartbeat:VirtualDomain runs, in a CIB.  Such a resource gets
 * quickmig's agent in place, so that all that names it goes on naming it, and
 * its old one back.  What only the old one knows waits in a template that
 * nothing refers to, before-RESOURCE.  Pure, but for qm__vd_name_of().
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

/* Makes resource @plan->id what @plan says.  REFUSED: it cannot be done. */
bool qm__vd_replace(xmlNode *cib, const qm_vm_config *plan, GError **error);

/* What resource @id was; NULL: nothing that is known. */
qm_vd *qm__vd_before(xmlNode *cib, const char *id);
/* Makes it that again. */
bool qm__vd_restore(xmlNode *cib, const char *id, GError **error);

#endif
