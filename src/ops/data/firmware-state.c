/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "firmware-state.h"

const char *const qm__firmware_names[QM_FW_ITEMS] = {"nvram", "tpm"};

/* A VM that has never run has no files yet. */
bool
qm__firmware_state_read(const char *xml, qm_firmware_state *ret, GError **error)
{
    qm_fw_item items[QM_FW_ITEMS];
    g_auto(qm_firmware) files = {0};
    bool ok = qm__firmware_parse(xml, &files, error);
    qm_stamp stamp;

    qm__fw_items(&files, items);
    for (int i = 0; ok && i < QM_FW_ITEMS; i++)
        ok = items[i].path == NULL ||
             !qm__state_look(items[i].path, &stamp, NULL) ||
             qm__state_read(items[i].path, items[i].most,
                            qm__deadline_in(30 * QM_S), &ret->items[i], &stamp,
                            error);
    return ok;
}

bool
qm__firmware_state_write(const char *xml, const qm_firmware_state *state,
                         GError **error)
{
    qm_fw_item items[QM_FW_ITEMS];
    g_auto(qm_firmware) files = {0};
    bool ok = qm__firmware_parse(xml, &files, error);

    qm__fw_items(&files, items);
    for (int i = 0; ok && i < QM_FW_ITEMS; i++)
        ok = items[i].path == NULL || state->items[i] == NULL ||
             qm__fw_write(&items[i], state->items[i], error);
    return ok;
}

void
qm__firmware_state_clear(qm_firmware_state *state)
{
    for (int i = 0; i < QM_FW_ITEMS; i++)
        g_clear_pointer(&state->items[i], g_bytes_unref);
}
