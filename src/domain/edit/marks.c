/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include "domain/domxml-internal.h"
#include "marks.h"

/* As libvirt prints it, because the hook compares text.  Empty: none. */
static void
read_uuid(const xmlNode *domain, char text[static UUID_STR_LEN])
{
    g_autofree char *given = qm__walk_content(qm__walk_child(domain, "uuid"));
    uuid_t uuid;

    text[0] = '\0';
    if (given != NULL && qm__xml_uuid(given, uuid))
        uuid_unparse_lower(uuid, text);
}

bool
qm__marks_drop(xmlNode *domain)
{
    xmlNode *copy = qm__xml_metadata(domain, NULL, QM_MARK_COPY);
    xmlNode *running = qm__xml_metadata(domain, NULL, QM_MARK_RUNNING);
    xmlNode *all = qm__walk_child(domain, "metadata");

    if (copy == NULL && running == NULL)
        return false;
    qm__walk_drop(copy);
    qm__walk_drop(running);
    if (xmlFirstElementChild(all) == NULL)
        qm__walk_drop(all);
    return true;
}

char *
qm__marks_strip(const char *xml)
{
    g_autoptr(xmlDoc) doc = NULL;

    return qm__walk_parse(xml, "the domain XML", &doc, NULL) &&
                   qm__marks_drop(xmlDocGetRootElement(doc))
               ? qm__domxml_text(doc)
               : g_strdup(xml);
}

char *
qm__mark_as_copy(const char *xml)
{
    g_autoptr(xmlDoc) doc = NULL;
    char uuid[UUID_STR_LEN];
    xmlNode *root, *mark;

    if (!qm__walk_parse(xml, "the domain XML", &doc, NULL))
        return NULL;
    root = xmlDocGetRootElement(doc);
    read_uuid(root, uuid);
    (void) qm__marks_drop(root); /* of the VM that it was cloned from */
    mark = qm__xml_new_metadata(root, "working-copy", QM_MARK_COPY, "quickmig");
    qm__xml_set(mark, "uuid", uuid);
    return qm__domxml_text(doc);
}

char *
qm__mark_running(const char *xml, const char *booted)
{
    g_autoptr(xmlDoc) doc = NULL;
    char uuid[UUID_STR_LEN] = "";

    if (qm__walk_parse(xml, "the domain XML", &doc, NULL))
        read_uuid(xmlDocGetRootElement(doc), uuid);
    return g_markup_printf_escaped("<running uuid='%s' booted='%s'/>", uuid,
                                   booted);
}

char *
qm__mark_get(const char *xml, const char *uri, const char *attribute)
{
    g_autoptr(xmlDoc) doc = NULL;
    char uuid[UUID_STR_LEN];
    const xmlNode *mark;

    if (strstr(xml, uri) == NULL ||
        !qm__walk_parse(xml, "the domain XML", &doc, NULL))
        return NULL;
    read_uuid(xmlDocGetRootElement(doc), uuid);
    mark = qm__xml_metadata(xmlDocGetRootElement(doc), NULL, uri);
    return mark != NULL && qm__walk_has(mark, "uuid", uuid)
               ? qm__walk_get(mark, attribute)
               : NULL;
}

bool
qm__mark_is_set(const char *xml, const char *uri)
{
    g_autofree char *uuid = qm__mark_get(xml, uri, "uuid");

    return uuid != NULL;
}
