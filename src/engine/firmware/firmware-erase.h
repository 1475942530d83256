/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_FIRMWARE_ERASE_H
#define QM_ENGINE_FIRMWARE_ERASE_H

/*
 * Deletes the UEFI variables and the TPM state of a removed VM from the nodes.
 * The request is a permanent node attribute, so it waits for a node that is
 * offline.
 */
#include "domain/firmware.h"
#include "pacemaker/model/cib-model.h"

/* On this node, at once, and also from a shared file system. */
bool qm__firmware_erase(const uint8_t *uuid, const qm_firmware *files,
                        GError **error);
/* Leaves the request for another node. */
bool qm__firmware_erase_request(const char *node, const uint8_t *uuid,
                                const qm_firmware *files, int64_t deadline,
                                GError **error);
bool qm__firmware_erase_is_requested(const qm_cib *cib, const char *node);
/* Carries out and deletes the requests for @self.  @cib NULL: reads it. */
bool qm__firmware_erase_pending(const qm_cib *cib, const char *self,
                                int64_t deadline, GError **error);

#endif
