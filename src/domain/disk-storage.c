/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/url.h"
#include "disk-edit.h"
#include "disk-storage.h"
#include "domxml-internal.h"

/* A domain that has only @disk, under this name. */
static char *
wrap(xmlNode *disk, const char *target)
{
    g_autofree char *text = NULL;

    qm__walk_drop(qm__walk_child(disk, "target"));
    (void) xmlSetProp(xmlNewChild(disk, NULL, BAD_CAST "target", NULL),
                      BAD_CAST "dev", BAD_CAST target);
    text = qm__walk_text(disk->doc, disk);
    return g_strconcat("<domain><devices>", text, "</devices></domain>", NULL);
}

static bool
invalid(GError **error)
{
    g_set_error(error, QM_ERROR, QM_ERROR_INVALID,
                "expected the XML of one hard disk: a <disk> element with a "
                "valid <source>");
    return false;
}

bool
qm__storage_parse(const char *element, qm_storage **ret, GError **error)
{
    g_autoptr(qm_storage) s = g_new0(qm_storage, 1);
    g_autoptr(GPtrArray) sources = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *domain = NULL;
    xmlNode *disk, *driver;

    if (!qm__walk_parse(element, "a disk", &doc, NULL))
        return invalid(error);
    disk = xmlDocGetRootElement(doc);
    domain = wrap(disk, "new");
    if (!qm__sources_read(domain, &sources, NULL) || sources->len != 1 ||
        (qm__xml_is_gated(disk) && (s->lun = qm__xml_lun(disk)) == NULL))
        return invalid(error);
    driver = qm__walk_child(disk, "driver");
    s->element = g_strdup(element);
    s->source = g_ptr_array_steal_index(sources, 0);
    s->format = driver != NULL ? qm__walk_get(driver, "type") : NULL;
    if (s->format == NULL)
        s->format = g_strdup("raw");
    s->file = s->source->local && !qm__walk_has(disk, "type", "block");
    *ret = g_steal_pointer(&s);
    return true;
}

void
qm__storage_free(qm_storage *s)
{
    if (s == NULL)
        return;
    g_free(s->element);
    qm__source_free(s->source);
    qm_url_free(s->lun);
    g_free(s->format);
    g_free(s);
}

char *
qm__storage_user(const qm_storage *storage, const char *xml)
{
    g_autoptr(GPtrArray) sources = NULL;
    g_autoptr(qm_domxml) dom = NULL;

    if (!qm__domxml_parse(xml, &dom, NULL) ||
        !qm__sources_read(xml, &sources, NULL))
        return NULL;
    for (guint i = 0; storage->lun != NULL && i < dom->disks->len; i++) {
        const qm_disk *disk = dom->disks->pdata[i];

        if (qm__url_same_lun(disk->url, storage->lun))
            return g_strdup(disk->target);
    }
    for (guint i = 0; i < sources->len; i++) {
        const qm_source *s = sources->pdata[i];

        if (strcmp(s->source, storage->source->source) == 0)
            return g_strdup(s->target);
    }
    return NULL;
}

char *
qm__storage_apply(const qm_storage *storage, const char *xml,
                  const char *target)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *domain = NULL;

    if (!qm__walk_parse(storage->element, "a disk", &doc, NULL))
        g_error("out of memory");
    domain = wrap(xmlDocGetRootElement(doc), target);
    return qm__disk_with_storage(xml, domain, target);
}
