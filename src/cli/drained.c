/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * "SECONDS ID ID …", the seconds since 1970.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/spawn.h"
#include "base/timeouts.h"
#include "pacemaker/cib-read.h"
#include "pacemaker/placement.h"
#include "drained.h"

#define ATTRIBUTE "quickmig-drained"
#define LATELY    86400 /* seconds */
#define CALL      (20 * QM_S)

static char *
text_of(xmlNode *cib, const char *node)
{
    const xmlNode *configured = qm__cib_node(cib, node);

    return configured != NULL ? qm__cib_value(cib, configured,
                                              "instance_attributes", ATTRIBUTE)
                              : NULL;
}

/* @ret_since: 0: it says nothing. */
static GStrv
parse(const char *text, int64_t *ret_since)
{
    g_auto(GStrv) words = g_strsplit(text != NULL ? text : "", " ", -1);

    *ret_since = words[0] != NULL ? g_ascii_strtoll(words[0], NULL, 10) : 0;
    return *ret_since > 0 ? g_strdupv(words + 1) : g_new0(char *, 1);
}

GStrv
cli_drained_read(xmlNode *cib, const char *node)
{
    g_autofree char *text = text_of(cib, node);
    int64_t since;

    return parse(text, &since);
}

char *
cli_drained_text(const char *before, const GPtrArray *resources, int64_t now_s)
{
    GString *text = g_string_new(NULL);
    g_autoptr(GPtrArray) all = g_ptr_array_new();
    int64_t since;
    g_auto(GStrv) old = parse(before, &since);

    for (guint i = 0; i < resources->len; i++)
        g_ptr_array_add(all, resources->pdata[i]);
    for (char **id = old; now_s - since < LATELY && *id != NULL; id++)
        if (!g_ptr_array_find_with_equal_func(all, *id, g_str_equal, NULL))
            g_ptr_array_add(all, *id);
    g_string_append_printf(text, "%" PRIi64, now_s);
    for (guint i = 0; i < all->len; i++)
        g_string_append_printf(text, " %s", (const char *) all->pdata[i]);
    if (all->len > 0)
        return g_string_free(text, FALSE);
    (void) g_string_free(text, TRUE);
    return NULL;
}

bool
cli_drained_note(xmlNode *cib, const char *node, const GPtrArray *resources,
                 bool anew, GError **error)
{
    g_autofree char *before = text_of(cib, node);
    g_autofree char *text = cli_drained_text(anew ? NULL : before, resources,
                                             g_get_real_time() / QM_S);
    const char *argv[] = {"crm_attribute",
                          "--type",
                          "nodes",
                          "--node",
                          node,
                          "--name",
                          ATTRIBUTE,
                          text != NULL ? "--update" : "--delete",
                          text,
                          NULL};
    g_autofree char *out = NULL, *err = NULL;
    int code;

    if (text == NULL && before == NULL)
        return true;
    return qm__spawn(argv, qm__deadline_in(CALL), &code, &out, &err, error) &&
           (code == 0 || qm__spawn_failed(argv[0], "note what ran on the node",
                                          code, err, error));
}

/* --- coming back --------------------------------------------------------- */

cli_whereabouts
cli_where_is(const char *state, const char *resource, const char *node)
{
    cli_whereabouts where = CLI_IS_NOWHERE;
    qm_placement at = {0};
    qm_place place = {0};

    if (qm__placement_parse_status(state, resource, node, &at, &place, NULL) &&
        at.nodes != NULL && at.nodes[0] != NULL)
        where =
            strcmp(at.nodes[0], node) == 0 ? CLI_IS_THERE : CLI_IS_ELSEWHERE;
    qm__placement_clear_look(&at);
    return where;
}

unsigned
cli_drained_back(const GStrv noted, const char *node, const char *before,
                 const char *after, GPtrArray *stayed)
{
    unsigned back = 0;

    for (char **id = noted; *id != NULL; id++) {
        bool was_away = cli_where_is(before, *id, node) == CLI_IS_ELSEWHERE;
        cli_whereabouts now = cli_where_is(after, *id, node);

        if (now == CLI_IS_ELSEWHERE || (was_away && now == CLI_IS_NOWHERE))
            g_ptr_array_add(stayed, *id);
        else
            back += was_away;
    }
    return back;
}
