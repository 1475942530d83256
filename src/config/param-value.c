/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Messages never repeat an address, because a wrong one may contain a password.
 */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include <quickmig/names.h>
#include "base/fail.h"
#include "base/parse.h"
#include "domain/edit/netmap.h"
#include "param-value.h"

/* --- values -------------------------------------------------------------- */

static bool
parse_speed(const char *text, int64_t *ret_mib)
{
    uint64_t bytes;

    if (!qm__parse_rate(text, &bytes))
        return false;
    *ret_mib = (int64_t) (bytes >> 20);
    return *ret_mib > 0;
}

/* A time is rounded up, because 0 may mean "no limit". */
static bool
parse_number(const char *text, qm_unit unit, int64_t *ret)
{
    int64_t step = unit == QM_UNIT_MS ? 1000 : G_USEC_PER_SEC, us;
    g_autofree char *digits = g_strchomp(g_strdup(text));

    if (unit == QM_UNIT_PERCENT && g_str_has_suffix(digits, "%"))
        digits[strlen(digits) - 1] = '\0';
    if (unit != QM_UNIT_MS && unit != QM_UNIT_SECONDS)
        return qm__parse_number(digits, 0, G_MAXUINT, ret) ||
               (unit == QM_UNIT_MIB_PER_S && strpbrk(text, "KMGkmg") != NULL &&
                parse_speed(text, ret));
    if (!qm__parse_time(text, step, &us))
        return false;
    *ret = us / step + (us % step != 0);
    return true;
}

int
qm__parameter_choice(const qm_parameter *p, const char *value)
{
    bool flag;

    if (value != NULL && g_str_has_suffix(p->choices, "false true") &&
        qm__parse_bool(value, &flag))
        value = flag ? "true" : "false";
    return value != NULL ? qm__parse_choice(value, p->choices) : -1;
}

/* NULL: @value is invalid. */
static char *
plain_value(const qm_parameter *p, const char *value)
{
    g_auto(GStrv) choices = NULL;
    int64_t n;

    if (p->kind == QM_PARAM_NUMBER)
        return parse_number(value, p->unit, &n) && n >= p->min && n <= p->max
                   ? g_strdup_printf("%u", (unsigned) n)
                   : NULL;
    if (p->choices == NULL)
        return p->check != NULL || value[0] != '\0' ? g_strdup(value) : NULL;
    choices = g_strsplit(p->choices, " ", -1);
    n = qm__parameter_choice(p, value);
    return n >= 0 ? g_strdup(choices[n]) : NULL;
}

static char *
describe_values(const qm_parameter *p)
{
    static const char *const units[] = {
        [QM_UNIT_NONE] = "",
        [QM_UNIT_MS] = " (milliseconds, or with a unit: 2s)",
        [QM_UNIT_SECONDS] = " (seconds, or with a unit: 2min)",
        [QM_UNIT_PERCENT] = " (percent)",
        [QM_UNIT_MIB_PER_S] = " (MiB/s, or with a unit: 1G)"};

    if (p->kind == QM_PARAM_NUMBER)
        return g_strdup_printf("a number from %u to %u%s", p->min, p->max,
                               units[p->unit]);
    return p->choices != NULL ? g_strdup(p->choices) : g_strdup("a value");
}

bool
qm__parameter_parse(const qm_parameter *p, const char *value, char **ret_plain,
                    GError **error)
{
    g_autofree char *plain = plain_value(p, value);

    if (plain == NULL) {
        g_autofree char *expected = describe_values(p);
        g_autofree char *shown = g_strescape(value, NULL);

        return qm__fail(error, QM_ERROR_INVALID,
                        "parameter %s=\"%s\": expected %s", p->name, shown,
                        expected);
    }
    if (p->check != NULL && !p->check(value, error))
        return qm__fail_prefixed(error, "parameter %s: ", p->name);
    if (ret_plain != NULL)
        *ret_plain = g_steal_pointer(&plain);
    return true;
}

/* --- for the table's rows ------------------------------------------------ */

bool
qm__param_check_vault(const char *value, GError **error)
{
    g_autoptr(qm_url) url = NULL;

    return qm_url_parse(value, &url, error);
}

bool
qm__param_check_uuid(const char *value, GError **error)
{
    uuid_t uuid;

    if (uuid_parse(value, uuid) == 0)
        return true;
    return qm__fail(error, QM_ERROR_INVALID,
                    "expected the UUID of a libvirt secret");
}

bool
qm__param_check_command(const char *value, GError **error)
{
    if (g_utf8_validate(value, -1, NULL) &&
        g_shell_parse_argv(value, NULL, NULL, NULL))
        return true;
    return qm__fail(
        error, QM_ERROR_INVALID,
        "expected a program and its arguments, with matching quotes");
}

bool
qm__param_check_paths(const char *value, GError **error)
{
    if (g_utf8_validate(value, -1, NULL) &&
        g_regex_match_simple("^\\s*/\\S+(\\s+/\\S+)*\\s*$", value, 0, 0))
        return true;
    return qm__fail(error, QM_ERROR_INVALID,
                    "expected absolute paths of programs, without arguments");
}

bool
qm__param_check_netmap(const char *value, GError **error)
{
    g_autoptr(qm_netmap) map = NULL;

    return qm__netmap_parse(value, &map, error);
}

/* A typo in one entry must not change the networks on the other nodes. */
char *
qm__param_salvage_netmap(const char *value)
{
    g_auto(GStrv) entries = g_strsplit_set(value, " \t\n", -1);
    GString *kept = g_string_new(NULL);

    for (char **entry = entries; *entry != NULL; entry++) {
        size_t before = kept->len;

        g_string_append_printf(kept, "%s%s", before > 0 ? " " : "", *entry);
        if (**entry == '\0' || !qm__param_check_netmap(kept->str, NULL))
            g_string_truncate(kept, before);
    }
    return g_string_free(kept, kept->len == 0);
}
