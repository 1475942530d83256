/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "published.h"

typedef struct {
    bool online, idle;      /* idle: it is to run nothing, or nothing new */
    GHashTable *attributes; /* name -> value */
} node;

struct qm_told {
    GHashTable *nodes; /* name -> node */
    GStrv names;
};

static void
free_node(gpointer p)
{
    node *n = p;

    g_hash_table_unref(n->attributes);
    g_free(n);
}

static node *
node_named(qm_told *t, const char *name)
{
    node *n = g_hash_table_lookup(t->nodes, name);

    if (n != NULL)
        return n;
    n = g_new0(node, 1);
    n->attributes =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    g_hash_table_insert(t->nodes, g_strdup(name), n);
    return n;
}

/* Either is set for good, or until the node's next boot. */
static bool
is_idle(const qm_attr *list)
{
    return qm__cib_bool(qm__attr(list, "standby"), false) ||
           qm__cib_bool(qm__attr(list, "maintenance"), false);
}

qm_told *
qm__told_read(const qm_cib *cib)
{
    qm_told *t = g_new0(qm_told, 1);
    GList *names;
    guint i = 0;

    t->nodes =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free_node);
    QM_EACH (configured, cib->nodes)
        if (!configured->remote) /* VMs cannot run there */
            node_named(t, configured->name)->idle =
                is_idle(configured->attributes);
    QM_EACH (state, cib->states) {
        node *n = state->remote ? NULL : node_named(t, state->name);

        if (n == NULL)
            continue;
        n->online = state->online;
        n->idle |= is_idle(state->attributes);
        QM_EACH (a, state->attributes)
            g_hash_table_insert(n->attributes, g_strdup(a->name),
                                g_strdup(a->value));
    }
    names = g_list_sort(g_hash_table_get_keys(t->nodes),
                        (GCompareFunc) (void (*)(void)) strcmp);
    t->names = g_new0(char *, g_list_length(names) + 1);
    for (GList *l = names; l != NULL; l = l->next)
        t->names[i++] = g_strdup(l->data);
    g_list_free(names);
    return t;
}

void
qm__told_free(qm_told *t)
{
    if (t == NULL)
        return;
    g_hash_table_unref(t->nodes);
    g_strfreev(t->names);
    g_free(t);
}

const char *const *
qm__told_nodes(const qm_told *t)
{
    return (const char *const *) t->names;
}

bool
qm__told_is_online(const qm_told *t, const char *name)
{
    const node *n = g_hash_table_lookup(t->nodes, name);

    return n != NULL && n->online && !n->idle;
}

bool
qm__told_has_daemon(const qm_told *t, const char *name)
{
    return qm__told_get(t, name, QM_TOLD_FACTS, NULL) != NULL;
}

const char *
qm__told_get(const qm_told *t, const char *name, const char *prefix,
             const char *rest)
{
    const node *n = name != NULL ? g_hash_table_lookup(t->nodes, name) : NULL;
    g_autofree char *key = g_strconcat(prefix, rest, NULL);

    return n != NULL ? g_hash_table_lookup(n->attributes, key) : NULL;
}

GStrv
qm__told_names(const qm_told *t, const char *name, const char *prefix)
{
    const node *n = g_hash_table_lookup(t->nodes, name);
    g_autoptr(GStrvBuilder) found = g_strv_builder_new();
    GHashTableIter iter;
    gpointer key;

    if (n != NULL) {
        g_hash_table_iter_init(&iter, n->attributes);
        while (g_hash_table_iter_next(&iter, &key, NULL))
            if (g_str_has_prefix(key, prefix))
                g_strv_builder_add(found, (char *) key + strlen(prefix));
    }
    return g_strv_builder_end(found);
}

const char *
qm__told_where(const qm_told *t, const char *resource)
{
    for (guint i = 0; t->names[i] != NULL; i++)
        if (g_strcmp0(qm__told_get(t, t->names[i], QM_TOLD_ELIGIBLE, resource),
                      "here") == 0)
            return t->names[i];
    return NULL;
}

const char *
qm__told_reason(const qm_told *t, const char *name, const char *resource,
                bool *ret_doubt)
{
    const char *said = qm__told_get(t, name, QM_TOLD_ELIGIBLE, resource);
    const char *why = qm__told_get(t, name, QM_TOLD_REASON, resource);

    *ret_doubt = g_strcmp0(said, "doubt") == 0;
    if (!*ret_doubt && g_strcmp0(said, "last") != 0 &&
        g_strcmp0(said, "no") != 0)
        return NULL;
    return why != NULL ? why : "no reason given";
}
