/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_VIRTUAL_DOMAIN_H
#define QM_CLI_VIRTUAL_DOMAIN_H

/*
 * VMs that ocf:heartbeat:VirtualDomain runs, in a CIB.  Such a resource gets
 * quickmig's agent in place, so that all that names it goes on naming it, and
 * its old one back.  What only the old one knows waits in a template that
 * nothing refers to, before-RESOURCE.  Pure, but for cli_vd_name_of().
 */
#include "protection.h"

typedef struct {
    char *id;
    char *config; /* the domain XML, on every node */
    char *vm;     /* its name */
} cli_vd;

/* The name in the domain XML at @config; NULL: it cannot be read here. */
char *cli_vd_name_of(const char *config);

/* The one that is called @name, or runs the VM of that name; NULL: none. */
cli_vd *cli_vd_find(xmlNode *cib, const char *name,
                    char *(*name_of)(const char *config));
void cli_vd_free(cli_vd *vd);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(cli_vd, cli_vd_free)

/* Makes resource @plan->id what @plan says.  REFUSED: it cannot be done. */
bool cli_vd_replace(xmlNode *cib, const qm_vm_config *plan, GError **error);

/* What resource @id was; NULL: nothing that is known. */
cli_vd *cli_vd_before(xmlNode *cib, const char *id);
/* Makes it that again. */
bool cli_vd_restore(xmlNode *cib, const char *id, GError **error);

#endif
