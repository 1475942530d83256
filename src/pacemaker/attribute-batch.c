/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The attribute manager makes a CIB update for each attribute, and each that
 * changes something runs the scheduler.  So the values are first put into the
 * CIB together, under the IDs that the attribute manager uses.  Its own updates
 * then change nothing.  cluster/counts checks that.
 */
#include "config.h"
#include <string.h>
#include "attribute-batch.h"
#include "change.h"
#include "cluster-attributes.h"
#include "internal.h"

static void
add_pair(GString *xml, unsigned node, const char *name, const char *value)
{
    g_autofree char *text = qm__attribute_text(value);
    g_autofree char *pair = g_markup_printf_escaped(
        "<nvpair id='status-%u-%s' name='%s' value='%s'/>", node, name, name,
        text);

    g_string_append(xml, pair);
}

static bool
set_pairs(unsigned node, const char *pairs, int64_t deadline, GError **error)
{
    static const char *const request[] = {"modify", "status", NULL};
    g_autofree char *xml = g_strdup_printf(
        "<status><node_state id='%u'><transient_attributes id='%u'>"
        "<instance_attributes id='status-%u'>%s</instance_attributes>"
        "</transient_attributes></node_state></status>",
        node, node, node, pairs);

    return *pairs == '\0' ||
           qm__library_call(request, xml, "set node attributes", deadline, NULL,
                            error);
}

/* The attribute manager alone writes the boot.  Under other IDs than its own, a
 * second value would stay beside each attribute. */
static bool
has_known_ids(const qm_cib *cib, const char *node, unsigned id)
{
    g_autofree char *expected =
        g_strdup_printf("\"status-%u-" QM_ATTRIBUTE_BOOT "\"", id);

    return qm__cib_transient(cib, node, QM_ATTRIBUTE_BOOT) == NULL ||
           strstr(cib->text, expected) != NULL;
}

bool
qm__attributes_write_ahead(const qm_cib *cib, const char *node,
                           GHashTable *values, int64_t deadline, GError **error)
{
    const qm_cib_node *n = qm__cib_node(cib, node);
    g_autoptr(GPtrArray) deleted = g_ptr_array_new();
    g_autoptr(GString) pairs = g_string_new(NULL);
    g_autofree char *path = NULL;
    gpointer name, value;
    GHashTableIter i;

    if (n == NULL || n->id == 0 || !has_known_ids(cib, node, n->id))
        return true;
    g_hash_table_iter_init(&i, values);
    while (g_hash_table_iter_next(&i, &name, &value))
        if (value != NULL)
            add_pair(pairs, n->id, name, value);
        else
            g_ptr_array_add(deleted, name);
    path = g_strdup_printf(
        "/cib/status/node_state[@id='%u']/transient_attributes/*/nvpair",
        n->id);
    return set_pairs(n->id, pairs->str, deadline, error) &&
           qm__cib_remove_all(path, "@name", deleted, deadline, error);
}
