/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "vault-backend.h"
#include "long-cause.h"

/* The record is written too, unchanged: history is kept by its sequence. */
bool
qm__vault_change_xml(qm_vault *vault, const qm_node *self, qm_record *record,
                     const char *xml, const char *cause, GError **error)
{
    return qm_vault_write_xml(vault, xml, error) &&
           qm__vault_amend(vault, self, record, cause, error);
}

bool
qm__vault_amend(qm_vault *vault, const qm_node *self, qm_record *record,
                const char *cause, GError **error)
{
    qm_history entry = {.time_us = g_get_real_time(), .node_id = self->id};

    if (!qm_vault_write_record(vault, record, error))
        return false;
    entry.sequence = record->sequence;
    entry.generation = record->generation;
    entry.from = entry.to = record->state;
    g_strlcpy(entry.node, self->name, sizeof entry.node);
    g_strlcpy(entry.cause, cause, sizeof entry.cause);
    return qm__vault_append_long(vault, &entry, cause, error);
}
