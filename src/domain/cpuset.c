/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include <glib.h>
#include "cpuset.h"

static bool
has(const qm_cpuset *set, unsigned n)
{
    return CPU_ISSET_S(n, sizeof set->bits, set->bits);
}

static void
put(qm_cpuset *set, unsigned n, bool in)
{
    if (in)
        CPU_SET_S(n, sizeof set->bits, set->bits);
    else
        CPU_CLR_S(n, sizeof set->bits, set->bits);
}

static bool
is_empty(const qm_cpuset *set)
{
    return CPU_COUNT_S(sizeof set->bits, set->bits) == 0;
}

static bool
read_number(const char *text, unsigned *ret)
{
    guint64 value;

    if (!g_ascii_string_to_unsigned(text, 10, 0, QM_CPUSET_MAX - 1, &value,
                                    NULL))
        return false;
    *ret = (unsigned) value;
    return true;
}

/* "4", "4-7", "^5" */
static bool
read_part(const char *part, qm_cpuset *set)
{
    bool in = part[0] != '^';
    g_auto(GStrv) ends = g_strsplit(in ? part : part + 1, "-", 2);
    unsigned first, last;

    if (ends[0] == NULL || !read_number(g_strstrip(ends[0]), &first))
        return false;
    last = first;
    if (ends[1] != NULL && (!in || !read_number(g_strstrip(ends[1]), &last)))
        return false;
    for (unsigned n = first; n <= last; n++)
        put(set, n, in);
    return first <= last;
}

bool
qm__cpuset_parse(const char *text, qm_cpuset *ret)
{
    g_auto(GStrv) parts = g_strsplit(text, ",", -1);
    qm_cpuset set = {0};

    for (guint i = 0; parts[i] != NULL; i++)
        if (!read_part(g_strstrip(parts[i]), &set))
            return false;
    if (is_empty(&set))
        return false;
    *ret = set;
    return true;
}

char *
qm__cpuset_text(const qm_cpuset *set)
{
    GString *text = g_string_new(NULL);

    for (unsigned n = 0; n < QM_CPUSET_MAX; n++) {
        unsigned first = n;

        if (!has(set, n))
            continue;
        while (has(set, n + 1))
            n++;
        g_string_append_printf(text, text->len > 0 ? ",%u" : "%u", first);
        if (n > first)
            g_string_append_printf(text, "-%u", n);
    }
    return g_string_free(text, FALSE);
}

bool
qm__cpuset_keep(qm_cpuset *set, const qm_cpuset *other)
{
    CPU_AND_S(sizeof set->bits, set->bits, set->bits, other->bits);
    return !is_empty(set);
}

void
qm__cpuset_add(qm_cpuset *set, const qm_cpuset *other)
{
    CPU_OR_S(sizeof set->bits, set->bits, set->bits, other->bits);
}

bool
qm__cpuset_equal(const qm_cpuset *a, const qm_cpuset *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}
