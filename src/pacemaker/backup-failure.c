/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "backup-failure.h"
#include <inttypes.h>
#include "cib.h"
#include "pacemaker/edit/draft.h"

#define REASON_MAX 300

/* crmsh shows it between quotes. */
static char *
value_of(const char *reason)
{
    char *value = g_strdup_printf("%" PRIi64 " %.*s", g_get_real_time(),
                                  REASON_MAX, reason);

    for (char *at = value; *at != '\0'; at++)
        if (!g_ascii_isprint(*at) || *at == '"' || *at == '\\')
            *at = '?';
    return value;
}

bool
qm__backup_failures_store(GHashTable *reasons, int64_t deadline, GError **error)
{
    g_autoptr(qm_draft) draft = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__cib_load(deadline, &cib, error))
        return false;
    draft = qm__draft_new(cib);
    QM_EACH (r, cib->primitives) {
        g_autofree char *value = NULL;
        void *reason;

        if (!g_hash_table_lookup_extended(reasons, r->id, NULL, &reason))
            continue;
        value = reason != NULL ? value_of(reason) : NULL;
        qm__draft_set_meta(draft, r->id, QM_META_BACKUP_FAILED, value);
    }
    return !qm__draft_changed(draft) || qm__draft_commit(draft, error);
}

const char *
qm__backup_failure(const char *value, int64_t backup_us)
{
    char *reason;

    return value != NULL && g_ascii_strtoll(value, &reason, 10) > backup_us &&
                   *reason == ' '
               ? reason + 1
               : NULL;
}
