/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt generates a new <genid> at every restore, because a save file can be
 * restored any number of times.  Guests take a new ID for a rollback: a Windows
 * domain controller discards its RID pool.  A guest that quickmig resumes has
 * not been rolled back, so QEMU's device gets the old ID by <qemu:override>.
 *
 * Invariant: once the override exists, it holds the ID that the guest sees, and
 * <genid> does not.  It is part of the running domain only.
 */
#include "config.h"
#include "domain/domxml-internal.h"
#include "genid.h"

#define QEMU_NS "http://libvirt.org/schemas/domain/qemu/1.0"
#define ALIAS   "vmgenid0" /* libvirt's name for the device */

/* Finds or adds the child @name; if @key is given, the one with that @value. */
static xmlNode *
ensure_child(xmlNode *parent, xmlNs *ns, const char *name, const char *key,
             const char *value)
{
    xmlNode *n;

    for (n = parent->children; n != NULL; n = n->next)
        if (qm__walk_is(n, name) &&
            (key == NULL || qm__walk_has(n, key, value)))
            return n;
    n = xmlNewChild(parent, ns, BAD_CAST name, NULL);
    if (n == NULL ||
        (key != NULL && xmlSetProp(n, BAD_CAST key, BAD_CAST value) == NULL))
        g_error("out of memory");
    return n;
}

/* Returns whether the XML was changed. */
static bool
add_override(xmlNode *root, const char *id)
{
    xmlNs *ns = xmlSearchNsByHref(root->doc, root, BAD_CAST QEMU_NS);
    xmlNode *n;

    if (ns == NULL)
        ns = xmlNewNs(root, BAD_CAST QEMU_NS, BAD_CAST "qemu");
    n = ensure_child(root, ns, "override", NULL, NULL);
    n = ensure_child(n, ns, "device", "alias", ALIAS);
    n = ensure_child(n, ns, "frontend", NULL, NULL);
    n = ensure_child(n, ns, "property", "name", "guid");
    if (xmlHasProp(n, BAD_CAST "type") != NULL)
        return false;
    qm__xml_set(n, "type", "string");
    qm__xml_set(n, "value", id);
    return true;
}

bool
qm__genid_keep(const char *xml, char **ret_xml, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *id = NULL;
    xmlNode *root = qm__xml_open(xml, "the domain XML", &doc, error);

    if (root == NULL)
        return false;
    id = qm__walk_content(qm__walk_child(root, "genid"));
    *ret_xml = id != NULL && id[0] != '\0' && add_override(root, id)
                   ? qm__walk_text(doc, root)
                   : NULL;
    return true;
}
