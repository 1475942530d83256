/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "migration-uri.h"

#define NODE "%n"

static char *
expand(const char *pattern, const char *node)
{
    g_autofree char *escaped = g_uri_escape_string(node, NULL, FALSE);
    g_auto(GStrv) parts = g_strsplit(pattern, NODE, -1);

    return g_strjoinv(escaped, parts);
}

/* A password would be readable in the CIB and in logs. */
static bool
names_host(const char *uri)
{
    g_autoptr(GUri) parsed = g_uri_parse(uri, G_URI_FLAGS_HAS_PASSWORD, NULL);

    return parsed != NULL && g_uri_get_password(parsed) == NULL &&
           g_uri_get_host(parsed) != NULL && *g_uri_get_host(parsed) != '\0';
}

bool
qm__migration_uri_check(const char *pattern, GError **error)
{
    g_autofree char *uri = expand(pattern, "node");

    if (strstr(pattern, NODE) != NULL && names_host(uri) &&
        (g_str_has_prefix(uri, "qemu+") || g_str_has_prefix(uri, "qemu:")))
        return true;
    return qm__fail(
        error, QM_ERROR_INVALID,
        "expected a libvirt URI with %%n for the node and no password, "
        "such as qemu+ssh://%%n/system");
}

bool
qm__migration_address_check(const char *pattern, GError **error)
{
    g_autofree char *uri = qm__migration_address(pattern, "node");

    if (strstr(pattern, NODE) != NULL && strpbrk(pattern, "/:@?# ") == NULL &&
        names_host(uri))
        return true;
    return qm__fail(error, QM_ERROR_INVALID,
                    "expected a host name with %%n for the node, such as "
                    "%%n-migration");
}

char *
qm__migration_uri(const char *pattern, const char *node)
{
    g_autofree char *uri = expand(pattern, node);

    if (!g_str_has_prefix(uri, "qemu+ssh:") || strstr(uri, "no_tty=") != NULL)
        return g_steal_pointer(&uri);
    return g_strconcat(uri, strchr(uri, '?') != NULL ? "&" : "?", "no_tty=1",
                       NULL);
}

char *
qm__migration_address(const char *pattern, const char *node)
{
    g_autofree char *host = pattern != NULL ? expand(pattern, node) : NULL;

    return host != NULL ? g_strconcat("tcp://", host, NULL) : NULL;
}

qm_wire
qm__uri_wire(const char *uri)
{
    g_autoptr(GUri) parsed = g_uri_parse(uri, G_URI_FLAGS_NONE, NULL);
    const char *transport =
        parsed != NULL ? strchr(g_uri_get_scheme(parsed), '+') : NULL;

    if (transport == NULL || g_uri_get_host(parsed) == NULL)
        return QM_WIRE_TLS;
    if (strcmp(transport, "+ssh") == 0 ||
        g_str_has_prefix(transport, "+libssh"))
        return QM_WIRE_SSH;
    return strcmp(transport, "+tcp") == 0 ? QM_WIRE_CLEAR : QM_WIRE_TLS;
}

/* Another user's sshd cannot reach the socket of the destination's QEMU. */
static bool
logs_in_as_root(const char *uri)
{
    g_autoptr(GUri) parsed = g_uri_parse(uri, G_URI_FLAGS_NONE, NULL);
    const char *user = g_uri_get_userinfo(parsed);

    return user == NULL || strcmp(user, "root") == 0;
}

qm_wire
qm__migration_wire(const qm_params *params)
{
    g_autofree char *uri = expand(params->migration_uri, "node");
    bool secret = params->image_secret != NULL;
    qm_wire wire = qm__uri_wire(uri);

    if (params->migration_tls == QM_TLS_OFF && !secret)
        return QM_WIRE_CLEAR;
    if (params->migration_tls == QM_TLS_ON ||
        (wire == QM_WIRE_CLEAR && secret) ||
        (wire == QM_WIRE_SSH && !logs_in_as_root(uri)))
        return QM_WIRE_TLS;
    return wire;
}

bool
qm__migration_uri_is_encrypted(const char *pattern)
{
    static const char *const schemes[] = {
        "qemu:", "qemu+tls:", "qemu+ssh:", "qemu+libssh:", "qemu+libssh2:"};

    for (size_t i = 0; i < G_N_ELEMENTS(schemes); i++)
        if (g_str_has_prefix(pattern, schemes[i]))
            return true;
    return false;
}
