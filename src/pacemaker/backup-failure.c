/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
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

static bool
store(const char *name, GHashTable *reasons, int64_t deadline, GError **error)
{
    g_autoptr(qm_draft) draft = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__draft_load(deadline, &cib, &draft, error))
        return false;
    QM_EACH (r, cib->primitives) {
        g_autofree char *value = NULL;
        void *reason;

        if (!g_hash_table_lookup_extended(reasons, r->id, NULL, &reason))
            continue;
        value = reason != NULL ? value_of(reason) : NULL;
        qm__draft_set_meta(draft, r->id, name, value);
    }
    return qm__draft_commit(draft, error);
}

bool
qm__backup_failures_store(GHashTable *reasons, int64_t deadline, GError **error)
{
    return store(QM_META_BACKUP_FAILED, reasons, deadline, error);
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

static const char *const verdicts[] = {
    [QM_RESTORE_FAILED] = "failed",
    [QM_RESTORE_UNCONFIRMED] = "unconfirmed",
    [QM_RESTORE_PASSED] = "passed",
};

const char *
qm__restore_verdict_name(qm_restore_verdict verdict)
{
    return verdicts[verdict];
}

bool
qm__restore_test_store(const char *resource, const qm_restore_test *test,
                       int64_t deadline, GError **error)
{
    g_autoptr(GHashTable) one = g_hash_table_new(g_str_hash, g_str_equal);
    g_autofree char *text =
        test != NULL
            ? g_strjoin(" ", verdicts[test->verdict], test->detail, NULL)
            : NULL;

    g_hash_table_insert(one, (char *) resource, text);
    return store(QM_META_RESTORE_TEST, one, deadline, error);
}

qm_restore_test
qm__restore_test(const char *value)
{
    const char *text = qm__backup_failure(value, 0);

    for (unsigned v = 0; text != NULL && v < G_N_ELEMENTS(verdicts); v++)
        if (g_str_has_prefix(text, verdicts[v]) &&
            text[strlen(verdicts[v])] == ' ')
            return (qm_restore_test){g_ascii_strtoll(value, NULL, 10), v,
                                     text + strlen(verdicts[v]) + 1};
    return (qm_restore_test){.verdict = QM_RESTORE_UNCONFIRMED};
}
