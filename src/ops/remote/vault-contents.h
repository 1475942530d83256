/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VAULT_CONTENTS_H
#define QM_OPS_VAULT_CONTENTS_H

/*
 * Reads a vault, through the node that has it mounted if this one has not.  On
 * the VM's node, it can also query the VM's QEMU.
 */
#include "ops/remote/remote.h"
#include "ops/lookup/vault-access.h"

typedef struct {
    qm_vault_info info;
    char *url;
    char *xml;                      /* with secrets */
    uint8_t record[QM_RECORD_SIZE]; /* for qm_record_in() */
    uint64_t holder;                /* of its reservation; 0: none */
    GStrv history;                  /* see qm__vault_history_entry() */
    char *bound_disk, *bound_node;  /* its data is only there; NULL: none */
    /* From qm__op_query_qemu(); NULL: no, or unknown. */
    char *blocker;  /* why it can be neither migrated nor saved */
    char *paused;   /* see qm__vm_why_paused() */
    bool suspended; /* the guest is paused already */
} qm_vault_contents;

typedef enum {
    QM_CONTENTS_XML = 1 << 0,
    QM_CONTENTS_RECORD = 1 << 1,
    QM_CONTENTS_HISTORY = 1 << 2,
    QM_CONTENTS_BOUND = 1 << 3,
    QM_CONTENTS_HOLDER = 1 << 4,
    QM_CONTENTS_QEMU = 1 << 5, /* needs the XML */
} qm_contents_part;

/* Reads info, url and the @parts.  Clear @ret even on failure. */
bool
qm__op_vault_contents(const qm_op_context *ctx, const qm_vm_ref *ref,
                      unsigned parts, qm_vault_contents *ret, GError **error);
void qm__vault_contents_clear(qm_vault_contents *contents);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_vault_contents, qm__vault_contents_clear)
/* The same on @node, where the VM runs, with the answers of its QEMU. */
bool
qm__op_query_qemu(const qm_op_context *ctx, const qm_vm_ref *ref,
                  const char *node, qm_vault_contents *ret, GError **error);
/* Only the record. */
bool qm__op_vault_record(const qm_op_context *ctx, const qm_vm_ref *ref,
                         qm_record *ret, GError **error);

/* Decodes an element of the history.  @ret_cause: the entry's whole cause; the
 * caller frees. */
bool qm__vault_history_entry(const char *text, qm_history *ret,
                             char **ret_cause, GError **error);

extern const qm_remote_op qm__remote_vault_contents;

#endif
