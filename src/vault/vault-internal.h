/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_INTERNAL_H
#define QM_VAULT_INTERNAL_H

/*
 * What vault.c shares with vault-create.c and vault-relocate.c.
 */
#include "vault-backend.h"

#define COPIES         2
#define HISTORY_LENGTH (QM_HISTORY_SLOTS * QM_HISTORY_SIZE)

struct qm_vault {
    qm_url *url;
    const qm_backend_ops *ops;
    qm_backend *backend;
    qm_vault_info info;
    int record_copy;   /* the newer one, as read or written last */
    uint64_t sequence; /* highest read or tried */
    bool writer;       /* opened with a node ID */
    uint64_t spent;    /* images up to this ID are of no more use; 0: unknown */
};

static inline bool
prefix(const qm_vault *v, GError **error)
{
    g_prefix_error(error, "vault %s: ", v->url->text);
    return false;
}

/* Connects without reading the superblock. */
bool qm__vault_open_backend(const qm_vault_params *params, int64_t deadline,
                            qm_vault **ret_vault, GError **error);
/* Both copies of the record, which belongs to the VM in @v->info. */
bool qm__vault_read_copies(qm_vault *v, qm_record *ret_record, GError **error);
bool
qm__vault_write_copies(qm_vault *v, const qm_record *record, GError **error);

/* vault-create.c.  REFUSED: @v holds another vault or other data.  @ret_old:
 * the record of a vault that @force replaces; else zero. */
bool qm__vault_check_replaceable(qm_vault *v, bool force, qm_record *ret_old,
                                 GError **error);
/* Overwrites the start of an area's first copy with zeros. */
bool qm__vault_erase(qm_vault *v, qm_area area, size_t length, GError **error);
bool qm__vault_write_superblock(qm_vault *v, GError **error);

#endif
