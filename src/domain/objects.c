/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include "base/xml-query.h"
#include "domxml-internal.h"
#include "objects.h"

char *
qm__object_name(const char *xml)
{
    return qm__xml_query(xml, "/*/name");
}

/* Not only disks have a <source>, so no type is relied on. */
static qm_disk *
file_in(const xmlNode *n)
{
    bool text = qm__walk_is(n, "nvram") || qm__walk_is(n, "loader");
    qm_disk *f = NULL;

    if (text || qm__walk_is(n, "varstore")) {
        f = qm__disk_new();
        f->path = text ? qm__walk_content(n) : qm__walk_get(n, "path");
        f->format = g_strdup("raw");
    } else if (qm__walk_is(n, "source")) {
        f = qm__disk_new();
        f->pool = qm__walk_get(n, "pool");
        f->volume = qm__walk_get(n, "volume");
        f->path = qm__walk_get(n, "file");
        if (f->path == NULL)
            f->path = qm__walk_get(n, "dev");
        f->format = qm__xml_get(n->parent, "driver", "type");
    }
    return f;
}

bool
qm__object_files(const char *xml, GPtrArray *files, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root = qm__xml_open(xml, "the XML of another VM", &doc, error);
    qm_disk *f;

    if (root == NULL)
        return false;
    for (xmlNode *n = root; n != NULL; n = qm__walk_next(root, n))
        if ((f = file_in(n)) != NULL)
            g_ptr_array_add(files, f);
    return true;
}

GStrv
qm__checkpoint_bitmaps(const char *xml)
{
    return qm__xml_query_all(xml, "//disk/@bitmap");
}

GStrv
qm__checkpoint_disks(const char *xml)
{
    return qm__xml_query_all(xml, "//disk[@bitmap]/@name");
}

char *
qm__encryption_secret(const char *xml, bool *ret_uuid)
{
    char *uuid = qm__xml_query(xml, "/*/secret/@uuid");

    *ret_uuid = uuid != NULL;
    return uuid != NULL ? uuid : qm__xml_query(xml, "/*/secret/@usage");
}

bool
qm__domain_agent_connected(const char *xml)
{
    g_autofree char *state =
        qm__xml_query(xml, "//target[@name='org.qemu.guest_agent.0']/@state");

    return g_strcmp0(state, "connected") == 0;
}

GStrv
qm__domain_arguments(const char *xml)
{
    return qm__xml_query_all(
        xml, "/*/*[local-name()='commandline']/*[local-name()='arg']/@value");
}

bool
qm__domain_machine(const char *xml, char **ret_type, char **ret_emulator,
                   GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *n;

    if (!qm__walk_parse(xml, "the VM's XML", &doc, error))
        return false;
    n = qm__xml_child(qm__xml_child(xmlDocGetRootElement(doc), "os"), "type");
    *ret_type = n != NULL ? qm__walk_text(doc, n) : g_strdup("");
    n = qm__xml_device(doc, "emulator");
    *ret_emulator = n != NULL ? qm__walk_text(doc, n) : g_strdup("");
    return true;
}

/* <domstatus pid='…'> … <domain><uuid>…</uuid> */
bool
qm__status_is_of(const char *text, const char *pid, const uint8_t *uuid)
{
    g_autofree char *its_pid = qm__xml_query(text, "/*/@pid");
    g_autofree char *id = qm__xml_query(text, "/*/domain/uuid");
    uint8_t found[QM_UUID_LEN];

    return g_strcmp0(its_pid, pid) == 0 && id != NULL &&
           uuid_parse(id, found) == 0 && memcmp(found, uuid, sizeof found) == 0;
}
