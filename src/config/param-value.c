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
#include "domain/edit/netmap.h"
#include "param-value.h"

#define DIGITS     "0123456789"
#define MAX_DIGITS 10 /* so that no product overflows */

/* --- numbers ------------------------------------------------------------- */

/* Pacemaker's units of time, in ms.  0: @unit is none of them. */
static uint64_t
length_of(const char *unit)
{
    static const struct {
        const char *name;
        uint64_t ms;
    } units[] = {{"ms", 1},    {"msec", 1},    {"s", 1000},    {"sec", 1000},
                 {"m", 60000}, {"min", 60000}, {"h", 3600000}, {"hr", 3600000}};

    for (size_t i = 0; i < G_N_ELEMENTS(units); i++)
        if (g_ascii_strcasecmp(unit, units[i].name) == 0)
            return units[i].ms;
    return 0;
}

/* "1.5s" in multiples of @step ms.  It is rounded up, because 0 may mean
 * "no limit". */
static bool
parse_time(const char *text, uint64_t step, guint64 *ret)
{
    size_t whole = strspn(text, DIGITS);
    size_t decimals = text[whole] == '.' ? strspn(text + whole + 1, DIGITS) : 0;
    const char *end = text + whole + (decimals > 0 ? decimals + 1 : 0);
    uint64_t unit = length_of(end + (*end == ' ')), number = 0;

    if (whole == 0 || whole + decimals > MAX_DIGITS || unit == 0)
        return false;
    for (; text < end; text++)
        if (*text != '.')
            number = number * 10 + (uint64_t) (*text - '0');
    for (size_t i = 0; i < decimals; i++)
        step *= 10;
    *ret = (number * unit + step - 1) / step;
    return true;
}

static bool
parse_number(const char *text, qm_unit unit, guint64 *ret)
{
    bool percent = unit == QM_UNIT_PERCENT && g_str_has_suffix(text, "%");
    g_autofree char *digits = g_strndup(text, strlen(text) - percent);

    if (g_ascii_string_to_unsigned(digits, 10, 0, G_MAXUINT, ret, NULL))
        return true;
    return (unit == QM_UNIT_MS && parse_time(text, 1, ret)) ||
           (unit == QM_UNIT_SECONDS && parse_time(text, 1000, ret));
}

/* --- values -------------------------------------------------------------- */

int
qm__parameter_choice(const qm_parameter *p, const char *value)
{
    g_auto(GStrv) choices = g_strsplit(p->choices, " ", -1);

    for (int i = 0; choices[i] != NULL; i++)
        if (g_strcmp0(choices[i], value) == 0)
            return i;
    return -1;
}

/* NULL: @value is invalid. */
static char *
plain_value(const qm_parameter *p, const char *value)
{
    guint64 n;

    if (p->kind == QM_PARAM_NUMBER)
        return parse_number(value, p->unit, &n) && n >= p->min && n <= p->max
                   ? g_strdup_printf("%u", (unsigned) n)
                   : NULL;
    if (p->choices == NULL)
        return p->check != NULL || value[0] != '\0' ? g_strdup(value) : NULL;
    return qm__parameter_choice(p, value) >= 0 ? g_strdup(value) : NULL;
}

static char *
describe_values(const qm_parameter *p)
{
    static const char *const units[] = {
        [QM_UNIT_NONE] = "",
        [QM_UNIT_MS] = " (milliseconds, or with a unit: 2s)",
        [QM_UNIT_SECONDS] = " (seconds, or with a unit: 2min)",
        [QM_UNIT_PERCENT] = " (percent)"};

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

/* For values that are younger than their parameter. */
static qm_release
first_release(const char *name, const char *plain)
{
    static const struct {
        const char *name, *pattern;
        qm_release since;
    } values[] = {{"vault", "ceph:*", QM_RELEASE_0_2},
                  {"mode", "direct", QM_RELEASE_0_2},
                  {"shutdown_timeout", "0", QM_RELEASE_0_1}};

    for (size_t i = 0; i < G_N_ELEMENTS(values); i++)
        if (strcmp(name, values[i].name) == 0 &&
            g_pattern_match_simple(values[i].pattern, plain))
            return values[i].since;
    return QM_RELEASE_EARLY;
}

bool
qm__parameter_suits(const char *name, const char *value, qm_release release)
{
    const qm_parameter *p = qm__parameter_find(name);
    g_autofree char *plain = NULL;

    if (release == QM_RELEASE_LENIENT)
        return true;
    if (p == NULL || p->since > release)
        return release != QM_RELEASE_EARLY;
    return qm__parameter_parse(p, value, &plain, NULL) &&
           (p->kind != QM_PARAM_NUMBER ||
            value[strspn(value, DIGITS)] == '\0') &&
           first_release(name, plain) <= release;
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
