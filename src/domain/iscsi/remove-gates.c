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
#include "base/fail.h"
#include "domain/domxml-internal.h"
#include "remove-gates.h"
#include "domain/edit/error-policy.h"
#include "domain/edit/marks.h"

/* How a disk is reached, and by whom errors are dealt with. */
static const char *const parts[] = {"driver", "auth", "source"};

static void
replace_parts(xmlNode *disk, const xmlNode *from)
{
    for (size_t i = 0; i < G_N_ELEMENTS(parts); i++) {
        qm__xml_drop(disk, parts[i], NULL);
        qm__xml_copy(disk, qm__xml_child(from, parts[i]));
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
    for (disk = qm__xml_device(source, "disk"); disk != NULL;
         disk = qm__xml_next(disk)) {
        g_autoptr(qm_disk) defined = qm__xml_disk(disk);
        xmlNode *here = qm__xml_find_disk(doc, defined->target);

        if (!defined->gated) {
            if (here != NULL)
                qm__error_policy_remove(here, disk);
            continue;
        }
        if (here == NULL)
            return qm__fail(error, QM_ERROR_MISMATCH,
                            "the guest was saved without its disk %s",
                            defined->target);
        replace_parts(here, disk);
    }
    (void) qm__marks_drop(xmlDocGetRootElement(doc));
    *ret_xml = qm__domxml_text(doc);
    return true;
}
