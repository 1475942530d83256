/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A copy of a VM's firmware state, for backups and clones.
 */
#ifndef QM_FIRMWARE_STATE_H
#define QM_FIRMWARE_STATE_H

#include "engine/firmware/firmware.h"

/* UEFI variables and TPM state, in the order of qm__fw_items(); NULL: none. */
typedef struct {
    GBytes *items[QM_FW_ITEMS];
} qm_firmware_state;

extern const char *const qm__firmware_names[QM_FW_ITEMS];

bool qm__firmware_state_read(const char *xml, qm_firmware_state *ret,
                             GError **error);
bool qm__firmware_state_write(const char *xml, const qm_firmware_state *state,
                              GError **error);
void qm__firmware_state_clear(qm_firmware_state *state);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_firmware_state, qm__firmware_state_clear)

#endif
