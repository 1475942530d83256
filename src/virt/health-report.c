/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A report is "TIME RESOURCE=WORD/GENERATION ... RESOURCE=awaits-storage ...".
 * A VM that waits for storage also has "RESOURCE=WORD:TEXT", URI-escaped.
 * Invariant: only a current report about the VM's current generation can say
 * "good".  Everything else reads as "unknown".
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "health-report.h"
#include "base/plain.h"

#define AWAITS_STORAGE "awaits-storage"
#define EXPIRES_S      (4 * QM_HEALTH_REFRESH_S)

/* Other nodes read the words: never change them. */
static const struct {
    const char *word, *name, *text;
} kinds[QM_GUEST_HEALTH_COUNT] = {
    [QM_GUEST_UNKNOWN] = {"unknown", "unknown",
                          "there is no current health check result"},
    [QM_GUEST_GOOD] = {"good", "good", "the guest passed its health check"},
    [QM_GUEST_SILENT] = {"silent", "unresponsive",
                         "the guest agent does not respond"},
    [QM_GUEST_FAILING] = {"failing", "unhealthy",
                          "health_command or monitor_scripts fails"},
    [QM_GUEST_PANICKED] = {"panicked", "crashed", "the guest kernel panicked"},
    [QM_GUEST_HALTED] = {"halted", "crashed",
                         "the guest kernel panicked or halted"},
    [QM_GUEST_WATCHDOG] = {"watchdog", "crashed",
                           "the guest's watchdog expired"},
    [QM_GUEST_INTERNAL_ERROR] = {"internal-error", "crashed",
                                 "QEMU stopped the guest on an internal error"},
    [QM_GUEST_SHUT_DOWN] = {"shutdown", "crashed",
                            "the guest shut down, but QEMU did not exit"},
    [QM_GUEST_IO_ERROR] = {"paused", "paused", "paused by an I/O error"},
    [QM_GUEST_NO_STORAGE] = {"no-storage", "no-storage",
                             "its file server does not respond"},
    [QM_GUEST_UNCHECKED] = {"unchecked", "unchecked",
                            "its QEMU does not respond, or its health check "
                            "cannot be run in time; the node's log says which"},
};

const char *
qm__guest_health_name(qm_guest_health health)
{
    return kinds[health].name;
}

const char *
qm__guest_health_text(qm_guest_health health)
{
    return kinds[health].text;
}

bool
qm__guest_has_crashed(qm_guest_health health)
{
    return health >= QM_GUEST_PANICKED && health <= QM_GUEST_SHUT_DOWN;
}

void
qm__health_report_add(GString *entries, const char *resource,
                      uint64_t generation, qm_guest_health health)
{
    if (health != QM_GUEST_UNKNOWN)
        g_string_append_printf(entries, " %s=%s/%" PRIu64, resource,
                               kinds[health].word, generation);
}

void
qm__health_report_add_waiting(GString *entries, const char *resource)
{
    g_string_append_printf(entries, " %s=" AWAITS_STORAGE, resource);
}

void
qm__health_report_add_stall(GString *entries, const char *resource,
                            qm_guest_health kind, const char *text)
{
    g_string_append_printf(entries, " %s=%s:", resource, kinds[kind].word);
    g_string_append_uri_escaped(entries, text, "/:(),", FALSE);
}

char *
qm__health_report_format(const char *entries, int64_t now)
{
    return g_strdup_printf("%" PRIi64 "%s", now / G_USEC_PER_SEC, entries);
}

/* A quickmigd that was killed leaves its last report behind. */
static bool
is_current(const char *report, int64_t now)
{
    int64_t time = report != NULL ? g_ascii_strtoll(report, NULL, 10) : 0;

    return time > 0 && ABS(now / G_USEC_PER_SEC - time) <= EXPIRES_S;
}

static bool
contains(const char *report, const GString *entry)
{
    for (const char *at = strstr(report, entry->str); at != NULL;
         at = strstr(at + 1, entry->str))
        if (at[entry->len] == ' ' || at[entry->len] == '\0')
            return true;
    return false;
}

qm_guest_health
qm__health_report_find(const char *report, const char *resource,
                       uint64_t generation, int64_t now)
{
    if (!is_current(report, now))
        return QM_GUEST_UNKNOWN;
    for (int i = QM_GUEST_GOOD; i < QM_GUEST_HEALTH_COUNT; i++) {
        g_autoptr(GString) entry = g_string_new(NULL);

        qm__health_report_add(entry, resource, generation, (qm_guest_health) i);
        if (generation == QM_ANY_GENERATION)
            strrchr(entry->str, '/')[1] = '\0';
        if (generation == QM_ANY_GENERATION ? strstr(report, entry->str) != NULL
                                            : contains(report, entry))
            return (qm_guest_health) i;
    }
    return QM_GUEST_UNKNOWN;
}

bool
qm__health_report_awaits_storage(const char *report, const char *resource,
                                 int64_t now)
{
    g_autoptr(GString) entry = g_string_new(NULL);

    qm__health_report_add_waiting(entry, resource);
    return is_current(report, now) && contains(report, entry);
}

static char *
unescape(const char *at, qm_guest_health kind)
{
    g_autofree char *text =
        g_uri_unescape_segment(at, strchrnul(at, ' '), NULL);

    return qm__one_line(
        g_utf8_make_valid(text != NULL ? text : kinds[kind].text, -1));
}

qm_guest_health
qm__health_report_stall(const char *report, const char *resource, int64_t now,
                        char **ret_text)
{
    if (!is_current(report, now))
        return QM_GUEST_UNKNOWN;
    for (qm_guest_health k = QM_GUEST_IO_ERROR; k < QM_GUEST_HEALTH_COUNT;
         k++) {
        g_autoptr(GString) entry = g_string_new(NULL);
        const char *at;

        qm__health_report_add_stall(entry, resource, k, "");
        at = strstr(report, entry->str);
        if (at == NULL)
            continue;
        if (ret_text != NULL)
            *ret_text = unescape(at + entry->len, k);
        return k;
    }
    return QM_GUEST_UNKNOWN;
}
