/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/reason.h"
#include "long-cause.h"
#include "vault-format.h"
#include "vault-internal.h"

#define UTF8_MAX 4 /* a cause is cut between characters */
/* A record keeps its cause through edits, each of which has an entry. */
#define EDITS_MAX 8

bool
qm__vault_append_long(qm_vault *v, const qm_history *entry, const char *whole,
                      GError **error)
{
    uint8_t buf[QM_HISTORY_SIZE];

    if (whole == NULL || strlen(whole) < QM_CAUSE_MAX)
        return qm_vault_append_history(v, entry, error);
    qm__history_out(entry, buf);
    qm__history_add_rest(buf, whole);
    return v->ops->write(v->backend, QM_AREA_HISTORY,
                         (unsigned) (entry->sequence % QM_HISTORY_SLOTS), buf,
                         sizeof buf, error);
}

/* NULL: not found. */
static char *
find_rest(qm_vault *v, uint64_t sequence, const char *cause)
{
    uint8_t buf[QM_HISTORY_SIZE];
    qm_history entry;

    for (uint64_t s = sequence; s > 0 && sequence - s <= EDITS_MAX; s--) {
        if (!v->ops->read(v->backend, QM_AREA_HISTORY,
                          (unsigned) (s % QM_HISTORY_SLOTS), buf, sizeof buf,
                          NULL))
            return NULL;
        if (qm__history_in(buf, &entry) && entry.sequence == s &&
            strcmp(entry.cause, cause) == 0)
            return qm__history_rest(buf);
    }
    return NULL;
}

char *
qm__vault_whole_cause(qm_vault *v, uint64_t sequence, const char *cause)
{
    const qm_vault_info *info = qm_vault_get_info(v);
    g_autofree char *rest = NULL, *whole = NULL;

    if (strlen(cause) + UTF8_MAX >= QM_CAUSE_MAX)
        rest = find_rest(v, sequence, cause);
    if (rest != NULL && rest[0] != '\0')
        whole = g_strconcat(cause, rest, NULL);
    else if (strlen(cause) == QM_CAUSE_MAX - 1)
        whole = g_strconcat(cause, "...", NULL);
    return qm__reason_tidy(whole != NULL ? whole : cause, info->uuid,
                           info->name);
}
