/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_CEPH_INTERNAL_H
#define QM_VAULT_CEPH_INTERNAL_H

/*
 * What vault-ceph.c shares with vault-ceph-image.c.
 */
#include "storage/ceph/ceph.h"
#include "vault/vault-backend.h"

#define QM_CEPH_IMAGE "image." /* followed by NAME/ID/NUMBER */

typedef struct {
    qm_backend base;
    qm_store store; /* the open image */
    qm_ceph *ceph;
    char *name;   /* the vault's */
    char *object; /* with its small areas */
    uint16_t node_id;
    int64_t deadline;
    bool hung;         /* a call has timed out */
    uint64_t image_id; /* of the open image */
    uint64_t listed;   /* of its objects, so many may be written */
} qm_ceph_vault;

/* Makes @how, if @b is still the holder.  CONFLICT; LOST: outcome unknown. */
bool
qm__ceph_vault_change(qm_ceph_vault *b, qm_ceph_change *how, GError **error);

/* vault-ceph-image.c; see qm_backend_ops. */
bool qm__ceph_vault_image(qm_backend *base, uint64_t image_id, bool for_writing,
                          qm_store **ret, GError **error);
void qm__ceph_vault_trim(qm_backend *base, uint64_t image_id);

#endif
