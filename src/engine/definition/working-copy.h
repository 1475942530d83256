/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_WORKING_COPY_H
#define QM_WORKING_COPY_H

/*
 * The node that runs a VM also defines it in libvirt, so that libvirt's tools
 * can edit it.  The vault stays the only authority: definition/copy-edits.c
 * stores edits of this working copy there.
 *
 * STATE/working-copies/UUID exists from before the copy is defined until after
 * it is undefined.  Change it only under the VM's lock.
 */
#include <quickmig/error.h>
#include <quickmig/record.h>

typedef struct {
    uint64_t generation; /* of the record; a copy of another one is stale */
    char *stored;   /* checksum of the vault's XML that the copy stands for */
    char *wanted;   /* checksum of the XML that was last defined */
    char *seen;     /* the copy when it last agreed with the vault; NULL: it is
                       being replaced */
    uint64_t claim; /* of a VM that is off (data/idle-copy.h); else 0 */
} qm_copy_state;

/* False: this node has no working copy of the VM. */
bool qm__copy_state_read(const uint8_t *uuid, qm_copy_state *ret);
bool qm__copy_state_write(const uint8_t *uuid, const qm_copy_state *state,
                          GError **error);
void qm__copy_state_remove(const uint8_t *uuid);
void qm__copy_state_clear(qm_copy_state *state);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_copy_state, qm__copy_state_clear)

/* Where this node keeps the last edit that did not reach the vault.  The caller
 * frees. */
char *qm__rejected_path(const uint8_t *uuid);
bool qm__rejected_keep(const uint8_t *uuid, const char *xml, GError **error);

#endif
