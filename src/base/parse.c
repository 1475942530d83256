/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The only parsers of typed values, so that a spelling that works in one place
 * works in all.  What could mean two things is rejected, never guessed.
 */
#include "config.h"
#include <string.h>
#include <glib.h>
#include "parse.h"

#define BOM          "\xef\xbb\xbf"
#define DIGITS       "0123456789"
#define MAX_DECIMALS 6 /* so that no product with a unit overflows */
#define SECOND       INT64_C(1000000)

typedef struct {
    const char *words; /* NULL ends a table */
    int64_t factor;
} unit;

static const unit times[] = {
    {"ms msec", SECOND / 1000},
    {"s sec secs second seconds", SECOND},
    {"m min mins minute minutes", 60 * SECOND},
    {"h hr hrs hour hours", 3600 * SECOND},
    {"d day days", 86400 * SECOND},
    {"w week weeks", 604800 * SECOND},
    {0},
};

static const unit sizes[] = {
    {"B byte bytes", 1},
    {"K Ki KiB", INT64_C(1) << 10},
    {"M Mi MiB", INT64_C(1) << 20},
    {"G Gi GiB", INT64_C(1) << 30},
    {"T Ti TiB", INT64_C(1) << 40},
    {"KB", INT64_C(1000)},
    {"MB", INT64_C(1000000)},
    {"GB", INT64_C(1000000000)},
    {"TB", INT64_C(1000000000000)},
    {0},
};

static char *
stripped(const char *text)
{
    return g_strstrip(g_strdup(text));
}

int
qm__parse_choice(const char *text, const char *words)
{
    g_auto(GStrv) list = g_strsplit(words, " ", -1);
    g_autofree char *word = stripped(text);

    for (int i = 0; list[i] != NULL; i++)
        if (g_ascii_strcasecmp(word, list[i]) == 0)
            return i;
    return -1;
}

bool
qm__parse_number(const char *text, int64_t min, int64_t max, int64_t *ret)
{
    g_autofree char *digits = stripped(text);
    gint64 number;

    if (!g_ascii_string_to_signed(digits, 10, min, max, &number, NULL))
        return false;
    *ret = number;
    return true;
}

bool
qm__parse_bool(const char *text, bool *ret)
{
    int choice = qm__parse_choice(text, "false true no yes off on n y 0 1");

    if (choice >= 0)
        *ret = choice % 2 == 1;
    return choice >= 0;
}

/* 0: @word is none of @units. */
static int64_t
factor_of(const unit *units, const char *word)
{
    while (units->words != NULL && qm__parse_choice(word, units->words) < 0)
        units++;
    return units->factor;
}

/* A fraction needs a unit, and is rounded up, because 0 may mean "no limit". */
static bool
parse_quantity(const char *typed, const unit *units, int64_t plain,
               int64_t *ret)
{
    g_autofree char *text = stripped(typed);
    size_t length = strspn(text, DIGITS);
    g_autofree char *digits = g_strndup(text, length);
    const char *at = text + length;
    size_t decimals = *at == '.' ? strspn(at + 1, DIGITS) : 0;
    const char *word = decimals > 0 ? at + 1 + decimals : at;
    int64_t factor = *at == '\0' ? plain : factor_of(units, word);
    int64_t whole, fraction = 0, scale = 1;

    if (factor == 0 || decimals > MAX_DECIMALS ||
        !qm__parse_number(digits, 0, INT64_MAX / factor - 1, &whole))
        return false;
    for (size_t i = 1; i <= decimals; i++) {
        fraction = fraction * 10 + (at[i] - '0');
        scale *= 10;
    }
    *ret = whole * factor + (fraction * factor + scale - 1) / scale;
    return true;
}

bool
qm__parse_time(const char *text, int64_t plain_us, int64_t *ret_us)
{
    return parse_quantity(text, times, plain_us, ret_us);
}

bool
qm__parse_size(const char *text, uint64_t *ret)
{
    int64_t bytes;

    if (!parse_quantity(text, sizes, 1, &bytes) || bytes == 0)
        return false;
    *ret = (uint64_t) bytes;
    return true;
}

bool
qm__parse_rate(const char *text, uint64_t *ret)
{
    g_autofree char *size = g_strdup(text);
    char *per = strchr(size, '/');

    if (per != NULL && qm__parse_choice(per + 1, "s sec") < 0)
        return false;
    if (per != NULL)
        *per = '\0';
    /* A small b may mean bits, except in "100mib". */
    return (!g_str_has_suffix(g_strchomp(size), "b") ||
            g_str_has_suffix(size, "ib")) &&
           qm__parse_size(size, ret);
}

char *
qm__skip_bom(char *text)
{
    return g_str_has_prefix(text, BOM) ? text + strlen(BOM) : text;
}
