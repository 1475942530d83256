/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The ID of a managed nvpair ends in its value.  Tools change a value in place,
 * after which the two differ, and the property is the administrator's.
 */
#include "config.h"
#include "elements.h"
#include "managed-property.h"

#define ID      "quickmig-%s-%s"
#define OPTIONS "cib-bootstrap-options"

void
qm__managed_property_set(const qm_cib *cib, qm_draft **draft, const char *name,
                         unsigned value)
{
    const char *now = qm__cib_property(cib, name);
    g_autofree char *old_id =
        now != NULL ? g_strdup_printf(ID, name, now) : NULL;
    g_autofree char *text = value > 0 ? g_strdup_printf("%u", value) : NULL;
    g_autofree char *id = text != NULL ? g_strdup_printf(ID, name, text) : NULL;
    xmlNode *root;

    if (g_strcmp0(now, text) == 0 ||
        (now != NULL && !g_hash_table_contains(cib->ids, old_id)))
        return;
    if (*draft == NULL)
        *draft = qm__draft_new(cib);
    root = qm__draft_root(*draft);
    if (now != NULL)
        qm__walk_drop(qm__walk_find(root, "nvpair", old_id));
    if (text != NULL)
        (void) qm__edit_add(
            qm__edit_ensure(qm__edit_section(root, "crm_config"),
                            "cluster_property_set", OPTIONS),
            "nvpair", "id", id, "name", name, "value", text, NULL);
}
