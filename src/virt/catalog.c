/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt is queried on a thread of its own: a daemon that hangs is an error at
 * the deadline.  A query that fails for another reason than "no such object" is
 * a doubt, never a success.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <libvirt/virterror.h>
#include <uuid/uuid.h>
#include "base/each.h"
#include "handles.h"
#include "base/bounded.h"
#include "base/fail.h"
#include "base/url.h"
#include "catalog.h"
#include "virt-open.h"
#include "descriptions.h"
#include "base/xml-query.h"

#define SECRETS      "/etc/libvirt/secrets"
#define FILTER_DEPTH 16

typedef struct {
    char *uri;
    GPtrArray *references; /* the box's own */
    qm_catalog *catalog;
    virConnectPtr conn;
    GHashTable *pools; /* name to XML */
} box;

static void
free_entry(gpointer p)
{
    qm_catalog_entry *e = p;

    g_free(e->problem);
    g_string_free(e->state, TRUE);
    g_free(e->path);
    g_free(e->bridge);
    g_strfreev(e->links);
    g_free(e);
}

static void
clear_box(void *data)
{
    box *b = data;

    g_free(b->uri);
    g_ptr_array_unref(b->references);
    g_hash_table_unref(b->catalog);
    g_hash_table_unref(b->pools);
}

static void
set_problem(qm_catalog_entry *e, const char *format, ...) G_GNUC_PRINTF(2, 3);

/* The first one counts. */
static void
set_problem(qm_catalog_entry *e, const char *format, ...)
{
    va_list ap;

    if (e->problem != NULL)
        return;
    va_start(ap, format);
    e->problem = g_strdup_vprintf(format, ap);
    va_end(ap);
}

/* After a call has failed.  @missing: its code for "no such object". */
static void
lookup_failed(qm_catalog_entry *e, const char *what, const char *name,
              virErrorNumber missing)
{
    if (virGetLastErrorCode() == (int) missing) {
        set_problem(e, "%s %s is not defined here", what, name);
    } else if (e->problem == NULL) {
        set_problem(e, "cannot query %s %s: %s", what, name,
                    virGetLastErrorMessage());
        e->doubt = true;
    }
}

/* --- secrets ------------------------------------------------------------- */

static virSecretPtr
find_secret(virConnectPtr conn, const char *name)
{
    static const int usages[] = {
        VIR_SECRET_USAGE_TYPE_ISCSI, VIR_SECRET_USAGE_TYPE_CEPH,
        VIR_SECRET_USAGE_TYPE_VOLUME, VIR_SECRET_USAGE_TYPE_VTPM,
        VIR_SECRET_USAGE_TYPE_TLS};
    virSecretPtr secret = NULL;

    if (g_str_has_prefix(name, QM_BINARY_SECRET))
        name += strlen(QM_BINARY_SECRET);
    /* libvirt takes a UUID with or without hyphens. */
    if (g_regex_match_simple("^(-*[0-9a-fA-F]){32}$", name, 0, 0))
        return virSecretLookupByUUIDString(conn, name);
    for (size_t i = 0; i < G_N_ELEMENTS(usages) && secret == NULL; i++)
        secret = virSecretLookupByUsage(conn, usages[i], name);
    return secret;
}

static bool
add_file_state(const char *uuid, const char *suffix, GString *state)
{
    g_autofree char *path = g_strconcat(SECRETS "/", uuid, suffix, NULL);
    struct stat st;

    if (stat(path, &st) != 0)
        return false;
    g_string_append_printf(state, "%s %jd.%ld ", suffix,
                           (intmax_t) st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
    return true;
}

/* Does a private secret lack a value?  libvirt does not say, but it keeps the
 * value in a file next to the XML. */
static bool
lacks_value_file(const char *uuid)
{
    unsigned files = 0;

    QM_EACH_FILE (name, SECRETS)
        files += g_str_has_prefix(name, uuid);
    return files == 1;
}

/* 0, or libvirt's error code. */
static int
try_value(virSecretPtr secret)
{
    size_t length = 0;
    unsigned char *value = virSecretGetValue(secret, &length, 0);

    if (value == NULL)
        return virGetLastErrorCode();
    explicit_bzero(value, length);
    free(value);
    return 0;
}

static void
look_up_secret(box *b, const qm_reference *r, qm_catalog_entry *e)
{
    virSecretPtr secret = find_secret(b->conn, r->name);
    bool readable = (r->flags & QM_REF_READABLE) != 0;
    char uuid[UUID_STR_LEN] = "";
    int code = 0;

    if (secret == NULL) {
        lookup_failed(e, "secret", r->name, VIR_ERR_NO_SECRET);
        return;
    }
    (void) virSecretGetUUIDString(secret, uuid); /* a local call */
    (void) add_file_state(uuid, ".xml", e->state);
    if (!add_file_state(uuid, ".base64", e->state) || readable)
        code = try_value(secret);
    (void) virSecretFree(secret);
    if (code == VIR_ERR_NO_SECRET || (code != 0 && lacks_value_file(uuid)))
        set_problem(e, "secret %s has no value here", r->name);
    else if (code != 0 && readable)
        set_problem(e, "secret %s is private here, or cannot be read", r->name);
}

/* --- nwfilters ----------------------------------------------------------- */

/* @seen: names, so that each filter is read once. */
static void
add_filter(box *b, const char *name, GHashTable *seen, unsigned depth,
           qm_catalog_entry *e)
{
    g_autofree char *text = NULL;
    g_auto(GStrv) others = NULL;
    virNWFilterPtr filter;

    if (depth > FILTER_DEPTH || !g_hash_table_add(seen, g_strdup(name)))
        return;
    filter = virNWFilterLookupByName(b->conn, name);
    text = filter != NULL ? virNWFilterGetXMLDesc(filter, 0) : NULL;
    if (text == NULL)
        lookup_failed(e, "nwfilter", name, VIR_ERR_NO_NWFILTER);
    else
        g_string_append(e->state, text);
    g_clear_pointer(&filter, virNWFilterFree);
    others = qm__xml_query_all(text, "//filterref/@filter");
    for (char **next = others; *next != NULL; next++)
        add_filter(b, *next, seen, depth + 1, e);
}

static void
look_up_filter(box *b, const qm_reference *r, qm_catalog_entry *e)
{
    g_autoptr(GHashTable) seen =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);

    add_filter(b, r->name, seen, 0, e);
}

/* --- volumes ------------------------------------------------------------- */

/* NULL: libvirt did not answer. */
static const char *
pool_xml(box *b, virStoragePoolPtr pool)
{
    const char *name = virStoragePoolGetName(pool);
    char *xml = g_hash_table_lookup(b->pools, name);

    if (xml == NULL) {
        xml = virStoragePoolGetXMLDesc(pool, 0);
        g_hash_table_insert(b->pools, g_strdup(name), xml);
    }
    return xml;
}

/* NULL: libvirt does not know it, which a refresh may change. */
static char *
volume_path(virStoragePoolPtr pool, const char *name)
{
    g_autoptr(virStorageVol) volume = virStorageVolLookupByName(pool, name);
    g_autofree char *path =
        volume != NULL ? virStorageVolGetPath(volume) : NULL;

    return path != NULL && g_path_is_absolute(path) ? g_steal_pointer(&path)
                                                    : NULL;
}

/* libvirt's list of a pool's files may be out of date either way, so the file
 * itself counts.  A start activates a pool of type dir. */
static void
look_up_volume(box *b, const qm_reference *r, qm_catalog_entry *e)
{
    g_autoptr(virStoragePool) pool =
        virStoragePoolLookupByName(b->conn, r->name);
    const char *xml = pool != NULL ? pool_xml(b, pool) : NULL;
    qm_pool_description p = qm__pool_describe(xml);
    g_autofree char *directory = p.dir;

    if (xml == NULL) {
        lookup_failed(e, "storage pool", r->name, VIR_ERR_NO_STORAGE_POOL);
    } else {
        e->path = directory != NULL && !p.devices
                      ? g_build_filename(directory, r->detail, NULL)
                      : volume_path(pool, r->detail);
        if (!p.startable && virStoragePoolIsActive(pool) == 0)
            set_problem(e, "storage pool %s is not active here", r->name);
    }
}

/* --- networks ------------------------------------------------------------ */

/* Its XML also counts connections, so only these parts are its state. */
static void
read_network(const char *xml, const qm_reference *r, qm_catalog_entry *e)
{
    g_auto(GStrv) groups = qm__xml_query_all(xml, "//portgroup/@name");

    e->bridge = qm__xml_query(xml, "//bridge/@name");
    e->links = qm__xml_query_all(xml, "//interface/@dev | //pf/@dev");
    for (char **link = e->links; *link != NULL; link++)
        g_string_append_printf(e->state, "%s ", *link);
    g_string_append(e->state, e->bridge != NULL ? e->bridge : "");
    if (r->detail[0] != '\0' &&
        !g_strv_contains((const char *const *) groups, r->detail))
        set_problem(e, "network %s has no port group %s here", r->name,
                    r->detail);
}

static void
look_up_network(box *b, const qm_reference *r, qm_catalog_entry *e)
{
    g_autoptr(virNetwork) network = virNetworkLookupByName(b->conn, r->name);
    g_autofree char *xml = NULL;

    if (network != NULL && virNetworkIsActive(network) == 0)
        set_problem(e, "network %s is not active here", r->name);
    xml = network != NULL ? virNetworkGetXMLDesc(network, 0) : NULL;
    if (xml != NULL)
        read_network(xml, r, e);
    else
        lookup_failed(e, "network", r->name, VIR_ERR_NO_NETWORK);
}

/* --- all of them --------------------------------------------------------- */

static void (*const look_ups[QM_REF_KINDS])(box *b, const qm_reference *r,
                                            qm_catalog_entry *e) = {
    [QM_REF_SECRET] = look_up_secret,
    [QM_REF_FILTER] = look_up_filter,
    [QM_REF_VOLUME] = look_up_volume,
    [QM_REF_NETWORK] = look_up_network,
};

static char *
key_of(const qm_reference *r)
{
    return g_strdup_printf("%u %u %s\n%s", (unsigned) r->kind,
                           r->flags & QM_REF_READABLE, r->name, r->detail);
}

static bool
query(void *data, GError **error)
{
    box *b = data;
    bool alive;

    b->conn = qm__virt_open(b->uri, error);
    if (b->conn == NULL)
        return false;
    QM_EACH_IN (const qm_reference, r, b->references) {
        qm_catalog_entry *e;

        if (qm__catalog_get(b->catalog, r) != NULL)
            continue;
        e = g_new0(qm_catalog_entry, 1);
        e->state = g_string_new(NULL);
        look_ups[r->kind](b, r, e);
        g_hash_table_insert(b->catalog, key_of(r), e);
    }
    alive = virConnectIsAlive(b->conn) == 1;
    (void) virConnectClose(b->conn);
    return alive ||
           qm__fail(error, QM_ERROR_IO,
                    "lost the connection to libvirtd while querying this host");
}

bool
qm__catalog_read(const char *uri, const GPtrArray *references, int64_t deadline,
                 qm_catalog **ret, GError **error)
{
    box *b = g_atomic_rc_box_new0(box);
    bool ok;

    b->uri = g_strdup(uri);
    b->references = qm__references_new();
    b->catalog =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free_entry);
    b->pools = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free);
    QM_EACH_IN (const qm_reference, r, references)
        if (look_ups[r->kind] != NULL)
            qm__references_add(b->references, r->kind, r->flags, r->name,
                               r->detail, r->user);
    ok = b->references->len == 0 ||
         qm__bounded("querying libvirt's secrets, pools and networks", query, b,
                     clear_box, deadline, error);
    if (ok)
        *ret = g_hash_table_ref(b->catalog);
    g_atomic_rc_box_release_full(b, clear_box);
    return ok;
}

const qm_catalog_entry *
qm__catalog_get(const qm_catalog *catalog, const qm_reference *reference)
{
    g_autofree char *key = key_of(reference);

    return g_hash_table_lookup((qm_catalog *) catalog, key);
}
