/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The scheduler does not notice an ordering loop; the controller then gives the
 * transition up.  crm_simulate --simulate would, but it rewrites the CIB for
 * each action.
 */
#include "config.h"
#include <string.h>
#include "base/xml-walk.h"
#include "loop.h"

typedef struct {
    GHashTable
        *open; /* action ID to its synapse, until it is known to be free */
    GPtrArray *path; /* synapses */
} search;

static char *
action_of(const xmlNode *parent, const char *attribute)
{
    const xmlNode *action = xmlFirstElementChild((xmlNode *) parent);
    char *value = action != NULL ? qm__walk_get(action, attribute) : NULL;

    return value != NULL ? value : g_strdup("?");
}

static char *
describe(const GPtrArray *path, guint first)
{
    GString *text = g_string_new(NULL);

    for (guint i = first; i <= path->len; i++) {
        g_autofree char *key =
            action_of(qm__walk_child(path->pdata[i < path->len ? i : first],
                                     "action_set"),
                      "operation_key");

        g_string_append_printf(text, "%s%s", i > first ? " waits for " : "",
                               key);
    }
    return g_string_free(text, FALSE);
}

/* @parent: an action set or a trigger. */
static char *
visit(search *s, const xmlNode *parent)
{
    g_autofree char *id = action_of(parent, "id");
    xmlNode *synapse = g_hash_table_lookup(s->open, id);
    char *loop = NULL;
    guint first;

    if (synapse == NULL)
        return NULL;
    if (g_ptr_array_find(s->path, synapse, &first))
        return describe(s->path, first);
    g_ptr_array_add(s->path, synapse);
    QM_EACH_CHILD (trigger, qm__walk_child(synapse, "inputs"), "trigger")
        if (loop == NULL)
            loop = visit(s, trigger);
    g_ptr_array_remove_index(s->path, s->path->len - 1);
    g_hash_table_remove(s->open, id);
    return loop;
}

char *
qm__graph_find_loop(const char *text)
{
    static const char close[] = "</transition_graph>";
    const char *begin = strstr(text, "<transition_graph");
    const char *end = begin != NULL ? strstr(begin, close) : NULL;
    g_autofree char *xml =
        end != NULL ? g_strndup(begin, (gsize) (end - begin) + strlen(close))
                    : NULL;
    g_autoptr(GHashTable) open =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    g_autoptr(GPtrArray) path = g_ptr_array_new();
    g_autoptr(xmlDoc) doc = NULL;
    search s = {open, path};
    char *loop = NULL;

    if (xml == NULL || !qm__walk_parse(xml, "a transition graph", &doc, NULL))
        return NULL;
    QM_EACH_CHILD (n, xmlDocGetRootElement(doc), "synapse")
        g_hash_table_insert(
            open, action_of(qm__walk_child(n, "action_set"), "id"), n);
    QM_EACH_CHILD (n, xmlDocGetRootElement(doc), "synapse")
        if (loop == NULL)
            loop = visit(&s, qm__walk_child(n, "action_set"));
    return loop;
}
