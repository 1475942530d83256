/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The only place that interprets stored English.
 */
#include "config.h"
#include <string.h>
#include "cause.h"

static const struct {
    const char *text;
    bool exit_reason; /* anywhere in one; else at the start of a record's cause
                       */
} causes[] = {
    [QM_CAUSE_POWERED_OFF] = {"powered off", false},
    [QM_CAUSE_RESTORE_FAILED] = {"restore on ", false},
    [QM_CAUSE_BOOT_FAILED] = {"boot on ", false},
    [QM_CAUSE_OWNER_ALIVE] = {"may still run it", true},
    [QM_CAUSE_MIGRATED] = {"direct migration: ", false},
    [QM_CAUSE_UNPROTECTED] = {"unprotected", false},
    [QM_CAUSE_BOOTED] = {"booted", false},
    [QM_CAUSE_STOPPING] = {"saving state for a stop", false},
    [QM_CAUSE_GIVES_WAY] = {"it gives way", true},
    [QM_CAUSE_ENDED] = {"guest had ended", false},
    [QM_CAUSE_CRASHED] = {"it crashed while shutting down", false},
};

const char *
qm__cause_text(qm_cause cause)
{
    return causes[cause].text;
}

qm_cause
qm__cause_of_record(const char *text)
{
    for (size_t i = QM_CAUSE_OTHER + 1; i < G_N_ELEMENTS(causes); i++)
        if (!causes[i].exit_reason && g_str_has_prefix(text, causes[i].text))
            return (qm_cause) i;
    return QM_CAUSE_OTHER;
}

qm_cause
qm__cause_of_exit(const char *reason)
{
    for (size_t i = QM_CAUSE_OTHER + 1; i < G_N_ELEMENTS(causes); i++)
        if (causes[i].exit_reason && strstr(reason, causes[i].text) != NULL)
            return (qm_cause) i;
    return QM_CAUSE_OTHER;
}

unsigned
qm__cause_throttle(const char *text)
{
    const char *found = strstr(text, QM_CAUSE_THROTTLED);
    guint64 percent =
        found != NULL
            ? g_ascii_strtoull(found + strlen(QM_CAUSE_THROTTLED), NULL, 10)
            : 0;

    return percent < 100 ? (unsigned) percent : 0;
}

GStrv
qm__cause_ejections(const char *text)
{
    g_autoptr(GStrvBuilder) found = g_strv_builder_new();
    g_auto(GStrv) parts = g_strsplit(text, "; ", -1);

    for (char **part = parts; *part != NULL; part++)
        if (strstr(*part, QM_CAUSE_EJECTED) != NULL)
            g_strv_builder_add(found, *part);
    return g_strv_builder_end(found);
}
