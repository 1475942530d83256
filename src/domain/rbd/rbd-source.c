/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "base/url.h"
#include "base/xml-walk.h"
#include "rbd-source.h"
#include "domain/domxml-internal.h"

#define WITH_MONITORS "^ceph://([^@/]*@)?[^@/]+/"

bool
qm__layer_is_rbd(const qm_disk *layer)
{
    return g_strcmp0(layer->protocol, "rbd") == 0;
}

void
qm__rbd_source_clear(qm_rbd_source *s)
{
    g_free(s->monitors);
    g_free(s->user);
    g_free(s->secret);
    g_free(s->config);
    g_free(s->pool);
    g_free(s->space);
    g_free(s->image);
}

static char *
read_monitors(const xmlNode *source)
{
    GString *list = g_string_new(NULL);

    QM_EACH_CHILD (n, source, "host") {
        g_autofree char *name = qm__walk_get(n, "name");
        g_autofree char *port = qm__walk_get(n, "port");

        if (name == NULL)
            continue;
        g_string_append_printf(
            list, strchr(name, ':') != NULL && *name != '[' ? "%s[%s]" : "%s%s",
            list->len > 0 ? "," : "", name);
        if (port != NULL && strcmp(port, "0") != 0)
            g_string_append_printf(list, ":%s", port);
    }
    return g_string_free(list, list->len == 0);
}

static void
read_auth(const xmlNode *auth, qm_rbd_source *s)
{
    const xmlNode *secret = qm__walk_child(auth, "secret");
    g_autofree char *name = qm__walk_get(secret, "uuid");

    if (secret != NULL && name == NULL)
        name = qm__walk_get(secret, "usage");
    s->user = qm__walk_get(auth, "username");
    if (name != NULL)
        s->secret = g_strconcat(QM_BINARY_SECRET, name, NULL);
}

bool
qm__rbd_source_read(const qm_disk *layer, qm_rbd_source *ret, GError **error)
{
    g_auto(GStrv) path =
        g_strsplit(layer->export != NULL ? layer->export : "", "/", 3);
    guint n = g_strv_length(path);
    g_autoptr(xmlDoc) doc = NULL;
    const xmlNode *disk, *source, *auth, *config;

    if (!qm__walk_parse(layer->element, "a disk's XML", &doc, error))
        return false;
    disk = xmlDocGetRootElement(doc);
    source = qm__walk_child(disk, "source");
    if (n < 2 || qm__walk_child(source, "snapshot") != NULL)
        return qm__fail(error, QM_ERROR_UNSUPPORTED,
                        "%s is a snapshot, or not POOL/IMAGE", layer->name);
    config = qm__walk_child(source, "config");
    *ret = (qm_rbd_source){.monitors = read_monitors(source),
                           .config = qm__walk_get(config, "file"),
                           .pool = g_strdup(path[0]),
                           .space = n == 3 ? g_strdup(path[1]) : NULL,
                           .image = g_strdup(path[n - 1])};
    auth = qm__walk_child(source, "auth");
    if (auth == NULL)
        auth = qm__walk_child(disk, "auth");
    if (auth != NULL)
        read_auth(auth, ret);
    return true;
}

char *
qm__rbd_disk_in(const char *address, const char *name)
{
    g_autofree char *image = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(qm_url) url = NULL;
    g_auto(GStrv) path = NULL;
    xmlNode *disk =
        qm__xml_open("<disk type='network'/>", "a disk", &doc, NULL);

    if (disk == NULL ||
        !g_regex_match_simple(WITH_MONITORS, address, G_REGEX_RAW, 0) ||
        !qm_url_parse(address, &url, NULL))
        return NULL;
    path = qm__url_pool_path(url);
    if (path[1] != NULL)
        return NULL;
    image = g_strconcat(path[0], "/", name, NULL);
    if (url->user != NULL)
        qm__xml_add_login(disk, url->user, "ceph",
                          url->secret + strlen(QM_BINARY_SECRET));
    qm__xml_add_server(disk, "rbd", image, url);
    return qm__walk_text(doc, disk);
}

char *
qm__rbd_disk_beside(const qm_disk *model, const char *name)
{
    g_autofree char *pool = NULL, *image = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *disk = qm__xml_open(model->xml, "a disk", &doc, NULL);

    if (disk == NULL || model->export == NULL)
        return NULL;
    pool = g_path_get_dirname(model->export);
    image = g_strconcat(pool, "/", name, NULL);
    qm__xml_drop_all(disk,
                     "driver | backingStore | source/@index | source/snapshot");
    qm__xml_set(qm__xml_child(disk, "source"), "name", image);
    return qm__walk_text(doc, disk);
}
