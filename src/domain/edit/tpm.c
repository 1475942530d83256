/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "tpm.h"
#include "domain/domxml-internal.h"

#define ATTRIBUTE "persistent_state"

bool
qm__tpm_keep(xmlNode *root)
{
    const xmlNode *devices = qm__walk_child(root, "devices");
    bool changed = false;

    QM_EACH_CHILD (n, devices, "tpm") {
        xmlNode *backend = qm__walk_child(n, "backend");

        if (!qm__walk_has(backend, "type", "emulator") ||
            qm__walk_has(backend, ATTRIBUTE, "yes"))
            continue;
        qm__xml_set(backend, ATTRIBUTE, "yes");
        changed = true;
    }
    return changed;
}

bool
qm__tpm_keep_text(const char *xml, char **ret_xml, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root = qm__xml_open(xml, "the domain XML", &doc, error);

    if (root == NULL)
        return false;
    *ret_xml = qm__tpm_keep(root) ? qm__walk_text(doc, root) : NULL;
    return true;
}
