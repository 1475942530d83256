/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_FIRMWARE_TRANSFER_H
#define QM_OPS_FIRMWARE_TRANSFER_H

/*
 * UEFI variables and TPM state of a VM that enters or leaves the cluster.
 */
#include "domain/domxml.h"
#include "image/image-crypt.h"
#include "ops/op.h"
#include "ops/lookup/vault-access.h"

/* Does it have any? */
bool qm__has_firmware_state(const char *xml);
/* Stores this host's files in the vault at @url, which is OFF; they supersede
 * every node's copy.  Files that are too large cause only a warning.  @key may
 * be NULL. */
bool qm__firmware_import(const qm_op_context *ctx, const char *url,
                         const qm_domxml *dom, const char *xml,
                         const qm_image_key *key, GError **error);
/* This host gets what the vault has, where that is newer.  From then on it has
 * the newest. */
bool
qm__firmware_export(const qm_op_context *ctx, qm_vault *vault,
                    const qm_record *record, const qm_node *self,
                    const char *xml, const qm_image_key *key, GError **error);
/* The key from this node's libvirt secret @name; NULL if @name is. */
bool qm__image_key_fetch(const qm_op_context *ctx, const qm_vm_ref *target,
                         const char *name, qm_image_key **ret, GError **error);
/* The key that the resource's image_secret names; NULL: it has none, or the VM
 * neither variables nor TPM. */
bool qm__firmware_key(const qm_op_context *ctx, const qm_vm_ref *target,
                      const char *xml, qm_image_key **ret, GError **error);

/* quickmig vault edit --new-firmware: the next start does not get them. */
bool
qm__firmware_reset(const qm_op_context *ctx, qm_vault *vault, GError **error);

#endif
