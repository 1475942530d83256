/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Writes the server and the login of a network disk.
 */
#include "config.h"
#include "base/url.h"
#include "domxml-internal.h"

void
qm__xml_add_login(xmlNode *disk, const char *user, const char *type,
                  const char *secret)
{
    if (user != NULL)
        qm__xml_add_with(qm__xml_add_with(disk, "auth", "username", user, NULL),
                         "secret", "type", type,
                         g_uuid_string_is_valid(secret) ? "uuid" : "usage",
                         secret, NULL);
}

static void
add_host(xmlNode *source, const char *portal)
{
    const char *port;
    g_autofree char *name = qm__portal_split(portal, &port);
    xmlNode *host = qm__xml_add_with(source, "host", "name", name, NULL);

    if (port != NULL)
        qm__xml_set(host, "port", port);
}

void
qm__xml_add_server(xmlNode *disk, const char *protocol, const char *name,
                   const qm_url *url)
{
    xmlNode *source = qm__xml_add_with(disk, "source", "protocol", protocol,
                                       "name", name, NULL);

    add_host(source, url->portal);
    for (char **portal = url->more; portal != NULL && *portal != NULL; portal++)
        add_host(source, *portal);
}
