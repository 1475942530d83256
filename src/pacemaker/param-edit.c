/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "param-edit.h"
#include "placement-edit.h"

#define SET "instance_attributes"

static bool
is_taken(xmlNode *cib, const char *id)
{
    for (xmlNode *n = cib; n != NULL; n = qm__walk_next(cib, n))
        if (n->type == XML_ELEMENT_NODE && qm__walk_has(n, "id", id))
            return true;
    return false;
}

static xmlNode *
add_child(xmlNode *parent, const char *element, const char *suffix)
{
    g_autofree char *base = qm__walk_get(parent, "id");
    g_autofree char *id = g_strconcat(base, "-", suffix, NULL);

    for (unsigned i = 1; is_taken(xmlDocGetRootElement(parent->doc), id); i++) {
        g_free(id);
        id = g_strdup_printf("%s-%s-%u", base, suffix, i);
    }
    return qm__edit_add(parent, element, "id", id, NULL);
}

/* Neither a reference nor conditional. */
static bool
is_plain_set(const xmlNode *n)
{
    return qm__walk_is(n, SET) &&
           xmlHasProp(n, (const xmlChar *) "id") != NULL &&
           qm__walk_child(n, "rule") == NULL;
}

void
qm__edit_parameter(xmlNode *primitive, const char *name, const char *value)
{
    xmlNode *first = NULL;
    bool found = false;

    for (xmlNode *set = primitive->children; set != NULL; set = set->next) {
        xmlNode *pair;

        if (!is_plain_set(set))
            continue;
        if (first == NULL)
            first = set;
        pair = qm__edit_child(set, "nvpair", "name", name);
        if (pair == NULL)
            continue;
        found = true;
        if (value != NULL)
            qm__edit_set(pair, "value", value, NULL);
        else
            qm__walk_drop(pair);
    }
    if (found || value == NULL)
        return;
    if (first == NULL)
        first = add_child(primitive, SET, SET);
    qm__edit_set(add_child(first, "nvpair", name), "name", name, "value", value,
                 NULL);
}
