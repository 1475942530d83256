/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: a disk that passes qm__xml_check_lun() has an address and a login.
 */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include "base/url.h"
#include "domain/sources.h"
#include "lun-source.h"

static void
strip(char *text)
{
    if (text != NULL)
        (void) g_strstrip(text);
}

static void
append_portal(GString *url, xmlNodePtr host)
{
    g_autofree char *address = qm__walk_get(host, "name");
    g_autofree char *port = qm__walk_get(host, "port");

    strip(address);
    strip(port);
    if (address != NULL)
        g_string_append_printf(
            url,
            strchr(address, ':') != NULL && address[0] != '[' ? "[%s]" : "%s",
            address);
    if (port != NULL)
        g_string_append_printf(url, ":%s", port);
}

/* "iscsi://host:port,…/iqn/lun", from the element's parts.  Several <host> are
 * portals of one target. */
static char *
url_text(xmlNodePtr source)
{
    xmlNodePtr host = qm__xml_child(source, "host");
    g_autofree char *target = qm__walk_get(source, "name");
    GString *url = g_string_new("iscsi://");

    strip(target);
    for (bool first = true; host != NULL; first = false) {
        g_string_append(url, first ? "" : ",");
        append_portal(url, host);
        host = qm__xml_next(host);
    }
    g_string_append_printf(url, "/%s", target != NULL ? target : "");
    if (target != NULL && strchr(target, '/') == NULL)
        g_string_append(url, "/0"); /* as libvirt has it */
    return g_string_free(url, FALSE);
}

/* Any text will do here, other than in an address: many targets want the
 * initiator's own name, with its colons, as the user. */
static bool
read_login(xmlNodePtr disk, xmlNodePtr source, qm_url *url)
{
    xmlNodePtr auth = qm__xml_child(disk, "auth"), secret;

    if (auth == NULL)
        auth = qm__xml_child(source, "auth");
    if (auth == NULL)
        return true;
    secret = qm__xml_child(auth, "secret");
    g_free(url->user); /* a <host> could name one, too */
    url->user = qm__walk_get(auth, "username");
    if (secret != NULL) {
        g_free(url->secret);
        url->secret = qm__walk_get(secret, "uuid");
        if (url->secret == NULL)
            url->secret = qm__walk_get(secret, "usage");
    }
    return (url->user == NULL || url->user[0] != '\0') &&
           (url->secret == NULL || url->secret[0] != '\0');
}

qm_url *
qm__xml_lun(xmlNodePtr disk)
{
    xmlNodePtr source = qm__xml_child(disk, "source");
    g_autofree char *text = url_text(source);
    g_autoptr(qm_url) url = NULL;

    return qm_url_parse(text, &url, NULL) && read_login(disk, source, url)
               ? g_steal_pointer(&url)
               : NULL;
}

bool
qm__xml_check_lun(xmlNode *node, const qm_disk *disk, GError **error)
{
    xmlNode *source = qm__xml_child(node, "source");
    g_autofree char *text = url_text(source);
    g_autoptr(qm_url) url = NULL;

    if (qm__xml_child(source, "host") == NULL)
        return qm__fail(error, QM_ERROR_INVALID,
                        "its <source> names no <host>");
    if (disk->passthrough)
        return qm__fail(error, QM_ERROR_INVALID,
                        "device='lun' passes SCSI commands through, "
                        "which no gate can hold back; use device='disk'");
    if (disk->shareable)
        return qm__fail(error, QM_ERROR_INVALID,
                        "remove <shareable/>: the reservation of an "
                        "iSCSI disk lets only one host write");
    return qm_url_parse(text, &url, error) &&
           (disk->url != NULL ||
            qm__fail(error, QM_ERROR_INVALID, "its <auth> has an empty name"));
}

bool
qm__xml_hides_lun(const xmlNode *disk)
{
    return qm__walk_has(disk, "type", "volume") &&
           qm__walk_has(qm__xml_child(disk, "source"), "mode", "direct");
}

bool
qm__is_lun_address(const char *address)
{
    return g_str_has_prefix(address, "iscsi://");
}

bool
qm__lun_layer_at(const char *address, qm_disk *layer)
{
    layer->kind = "iscsi";
    layer->gated =
        qm_url_parse(address, &layer->url, NULL) && layer->url->iqn != NULL;
    return layer->gated;
}

char *
qm__source_lun(const qm_disk *s)
{
    if (!s->gated || s->host == NULL || s->export == NULL)
        return NULL;
    return g_strdup_printf(
        strchr(s->host, ':') != NULL ? "iscsi://[%s]%s%s/%s%s"
                                     : "iscsi://%s%s%s/%s%s",
        s->host, s->port != NULL ? ":" : "", s->port != NULL ? s->port : "",
        s->export, strchr(s->export, '/') != NULL ? "" : "/0");
}

void
qm__xml_add_lun(xmlNodePtr disk, const qm_url *url)
{
    g_autofree char *name = g_strdup_printf("%s/%d", url->iqn, url->lun);

    qm__xml_add_login(disk, url->user, "iscsi", qm__url_secret_name(url));
    qm__xml_add_server(disk, "iscsi", name, url);
}
