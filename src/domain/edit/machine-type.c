/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Saving a parsed document would change the user's quotes and layout.  So each
 * place that looks right is edited as text, and the parser confirms which one
 * it was: comments and metadata may look the same.
 */
#include "config.h"
#include <string.h>
#include "base/xml-query.h"
#include "base/xml-walk.h"
#include "machine-type.h"

/* Group 1 is replaced. */
#define OLD_VALUE     "\\smachine\\s*=\\s*(?|'([^']*)'|\"([^\"]*)\")"
#define NEW_ATTRIBUTE "<type()[\\s>]"

/* NULL: it has none, or does not parse. */
static char *
machine_of(const char *xml)
{
    return qm__xml_query(xml, "/*/os/type/@machine");
}

char *
qm__machine_type_set(const char *xml, const char *machine)
{
    g_autofree char *old = machine_of(xml);
    g_autofree char *text =
        g_markup_printf_escaped(old != NULL ? "%s" : " machine='%s'", machine);
    g_autoptr(GRegex) places = g_regex_new(
        old != NULL ? OLD_VALUE : NEW_ATTRIBUTE, G_REGEX_RAW, 0, NULL);
    g_autoptr(GMatchInfo) match = NULL;
    int start, end;

    if (g_strcmp0(old, machine) == 0)
        return NULL;
    for ((void) g_regex_match(places, xml, 0, &match);
         g_match_info_matches(match) &&
         g_match_info_fetch_pos(match, 1, &start, &end);
         (void) g_match_info_next(match, NULL)) {
        g_autofree char *edited =
            g_strdup_printf("%.*s%s%s", start, xml, text, xml + end);
        g_autofree char *now = machine_of(edited);

        if (g_strcmp0(now, machine) == 0)
            return g_steal_pointer(&edited);
    }
    return NULL;
}
