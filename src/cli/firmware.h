/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_FIRMWARE_H
#define QM_CLI_FIRMWARE_H

/*
 * UEFI variables and the TPM's state of a VM that comes into the cluster, or
 * leaves it.  Its guest is off.
 */
#include "domain/domxml.h"
#include "image/image-crypt.h"
#include "ops/op.h"
#include "reach.h"

/* Does it have any? */
bool cli_firmware_is_there(const char *xml);
/* What this host has of them goes into the vault at @url, which is OFF: it is
 * newer than what any node has.  What is too large is only warned of. */
bool
cli_firmware_hand_in(const qm_op_context *ctx, const char *url,
                     const qm_domxml *dom, const char *xml, GError **error);
/* This host gets what the vault has, where that is newer.  From then on it has
 * the newest. */
bool
cli_firmware_hand_out(const qm_op_context *ctx, qm_vault *vault,
                      const qm_record *record, const qm_node *self,
                      const char *xml, const qm_image_key *key, GError **error);
/* The key that the resource's image_secret names; NULL: it has none, or the VM
 * neither variables nor TPM. */
bool cli_firmware_key(const qm_op_context *ctx, const cli_target *target,
                      const char *xml, qm_image_key **ret, GError **error);

/* quickmig vault edit --new-firmware: the next start does not get them. */
bool
cli_firmware_forget(const qm_op_context *ctx, qm_vault *vault, GError **error);

#endif
