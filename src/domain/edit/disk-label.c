/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A label that the administrator has set is never replaced.
 */
#include "config.h"
#include "disk-label.h"
#include "domain/domxml-internal.h"

/* A dynamic label is the default; one without a model may mean any. */
static bool
has_label(xmlNodePtr parent, const char *model)
{
    QM_EACH_CHILD (n, parent, "seclabel")
        if (!qm__walk_has(n, "type", "dynamic") &&
            (qm__walk_has(n, "model", model) ||
             xmlHasProp(n, BAD_CAST "model") == NULL))
            return true;
    return false;
}

bool
qm__label_is_default(const char *xml, const char *target, const char *model,
                     bool chain)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNodePtr layer;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, NULL) ||
        has_label(xmlDocGetRootElement(doc), model))
        return false;
    layer = qm__xml_find_disk(doc, target);
    /* libvirt creates and labels the overlay of a transient disk. */
    if (layer == NULL || qm__walk_child(layer, "transient") != NULL)
        return false;
    for (; layer != NULL;
         layer = chain ? qm__walk_child(layer, "backingStore") : NULL)
        if (has_label(qm__walk_child(layer, "source"), model))
            return false;
    return true;
}

char *
qm__label_keep(const char *xml, const char *target, const char *model)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *source =
        qm__xml_child(qm__xml_open_disk(xml, target, &doc), "source");

    if (source == NULL || has_label(source, model))
        return NULL;
    qm__xml_add_with(source, "seclabel", "model", model, "relabel", "no", NULL);
    return qm__domxml_text(doc);
}

char *
qm__label_release(const char *xml, const char *target, const char *model)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *source =
        qm__xml_child(qm__xml_open_disk(xml, target, &doc), "source");

    QM_EACH_CHILD (n, source, "seclabel") {
        if (qm__walk_has(n, "model", model) &&
            qm__walk_has(n, "relabel", "no")) {
            qm__walk_drop(n);
            return qm__domxml_text(doc);
        }
    }
    return NULL;
}
