/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Sizes and timeouts to configure.  Pacemaker kills an action that outlives
 * its timeout, and a killed stop costs a node: so the timeouts allow for slow
 * storage, and the agent ends earlier by itself.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "resource-defaults.h"

#define MOVE_TIME 600 /* seconds, for a command that waits */

int
qm__move_time(int asked, uint64_t memory, uint64_t rate)
{
    /* A live migration copies memory more than once. */
    unsigned seconds =
        2 * qm__stop_timeout_at(memory, qm__teardown_time(memory, 0), 0, rate);

    return asked > 0 ? asked : (int) CLAMP(seconds, MOVE_TIME, QM_TIMEOUT_MAX);
}

/* The usual transliteration; GLib would just drop the dots. */
static const struct {
    const char *letter, *ascii;
} umlauts[] = {
    {"\303\244", "ae"}, {"\303\266", "oe"}, {"\303\274", "ue"},
    {"\303\204", "Ae"}, {"\303\226", "Oe"}, {"\303\234", "Ue"},
    {"\303\237", "ss"},
};

static char *
to_ascii(const char *name)
{
    g_autofree char *text = g_strdup(name);

    if (!g_utf8_validate(name, -1, NULL))
        return g_steal_pointer(&text);
    for (size_t i = 0; i < G_N_ELEMENTS(umlauts); i++) {
        g_auto(GStrv) parts = g_strsplit(text, umlauts[i].letter, -1);

        g_free(text);
        text = g_strjoinv(umlauts[i].ascii, parts);
    }
    return g_str_to_ascii(text, "C");
}

char *
qm__resource_id(const char *vm_name)
{
    g_autofree char *name = to_ascii(vm_name);
    GString *id = g_string_new(NULL);

    /* An XML ID: no digit, '.' or '-' first. */
    if (!g_ascii_isalpha(name[0]) && name[0] != '_')
        g_string_append(id, "vm-");
    for (const char *p = name; *p != '\0'; p++)
        g_string_append_c(
            id, g_ascii_isalnum(*p) || strchr("._-", *p) != NULL ? *p : '_');
    return g_string_free(id, FALSE);
}
