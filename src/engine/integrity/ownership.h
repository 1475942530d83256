/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OWNERSHIP_H
#define QM_OWNERSHIP_H

/*
 * A writable disk or a vault belongs to one VM of the cluster, by identity and
 * not by spelling.  The other VMs' vaults are the only register; a new
 * definition is also compared with the VMs that libvirt runs on this host.
 */
#include <quickmig/record.h>
#include "vault/source-note.h"

/* The storage that a VM wants to use. */
typedef struct {
    const uint8_t *uuid;
    const char *vault;             /* address; NULL: check the disks only */
    const char *xml;               /* its definition */
    const qm_source_note *sources; /* may be NULL */
    const char *hypervisor;        /* NULL: the default */
    bool replaces; /* the VM in this vault is being overwritten on purpose */
    /* What this node has read since then is not read again; 0: it is. */
    int64_t trusts_us;

    /* Of a start.  NULL: it is a new definition, which loses every conflict. */
    const char *resource;
    const qm_record *record;
} qm_claim;

/* REFUSED: another VM has the better claim.  @resources: the cluster's
 * qm_resource.  A VM whose vault cannot be read blocks nobody: @ret_unchecked
 * names such resources, or is NULL; the caller frees. */
bool
qm__ownership_check(const qm_claim *claim, const GPtrArray *resources,
                    int64_t deadline, char **ret_unchecked, GError **error);

#endif
