/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The other way round: a guest that ran behind gates is continued without.
 *
 * Invariant: every disk that had a gate is reached again as its owner had
 * written it, and no disk keeps an error policy of ours; nothing else changes,
 * or libvirt would not take the XML for the saved state.
 */
#include "config.h"
#include <string.h>
#include "domxml-internal.h"
#include "domxml-leave.h"
#include "error-policy.h"
#include "marks.h"

/* How a disk is reached, and by whom errors are dealt with. */
static const char *const parts[] = {"driver", "auth", "source"};

static xmlNodePtr
first_disk(xmlDocPtr doc)
{
    return qm__xml_find(xmlDocGetRootElement(doc)->children, "devices")
        ->children;
}

static xmlNodePtr
find_disk(xmlDocPtr doc, const char *target)
{
    xmlNodePtr disk = first_disk(doc);

    while ((disk = qm__xml_find(disk, "disk")) != NULL) {
        if (qm__xml_is(qm__xml_find(disk->children, "target"), "dev", target))
            return disk;
        disk = disk->next;
    }
    return NULL;
}

static void
replace_parts(xmlDocPtr doc, xmlNodePtr disk, const xmlNode *from)
{
    for (size_t i = 0; i < G_N_ELEMENTS(parts); i++) {
        xmlNodePtr old = qm__xml_find(disk->children, parts[i]);
        xmlNodePtr new = qm__xml_find(from->children, parts[i]);

        qm__walk_drop(old);
        if (new == NULL)
            continue;
        new = xmlDocCopyNode(new, doc, 1);
        if (new == NULL || xmlAddChild(disk, new) == NULL)
            g_error("out of memory");
    }
}

bool
qm__domxml_leave(const char *saved, const char *own, char **ret_xml,
                 GError **error)
{
    g_autoptr(qm_domxml) was = NULL;
    g_autoptr(qm_domxml) d = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(xmlDoc) source = NULL;
    xmlNodePtr disk;

    if (!qm__domxml_load(saved, &doc, &was, error) ||
        !qm__domxml_load(own, &source, &d, error))
        return false;
    for (disk = first_disk(source); (disk = qm__xml_find(disk, "disk")) != NULL;
         disk = disk->next) {
        g_autofree char *target = NULL;
        xmlNodePtr here;

        target =
            qm__xml_attribute(qm__xml_find(disk->children, "target"), "dev");
        here = find_disk(doc, target);
        if (!qm__xml_is_gated(disk)) {
            if (here != NULL)
                qm__error_policy_remove(here, disk);
            continue;
        }
        if (here == NULL) {
            g_set_error(error, QM_ERROR, QM_ERROR_MISMATCH,
                        "the guest was saved without its disk %s", target);
            return false;
        }
        replace_parts(doc, here, disk);
    }
    (void) qm__marks_drop(xmlDocGetRootElement(doc));
    *ret_xml = qm__domxml_text(doc);
    return true;
}
