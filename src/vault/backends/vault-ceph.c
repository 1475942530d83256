/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A vault in RADOS objects.  Its small areas are in one object, whose attribute
 * "holder" takes the place of a reservation: acquiring swaps it, and every
 * write compares it.  The OSD does each atomically and in order, so no write of
 * an earlier holder can arrive afterwards.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/url.h"
#include "storage/scsi/reservation.h"
#include "vault-ceph-internal.h"

#define NAMESPACE "quickmig"
#define PREFIX    "vault."
#define HOLDER    "holder"
#define KIB       UINT64_C(1024)
/* It is created with its full size: a full pool still allows overwriting. */
#define OBJECT_SIZE (4096 * KIB)

static const struct {
    uint64_t offset, stride; /* of the first copy, and between copies */
} areas[QM_AREA_COUNT] = {
    [QM_AREA_SUPERBLOCK] = {0, 0},
    [QM_AREA_RECORD] = {4 * KIB, QM_RECORD_SIZE},
    [QM_AREA_DISKS] = {16 * KIB, 0},
    [QM_AREA_SECRET] = {32 * KIB, QM_PART_SECRET_MAX},
    [QM_AREA_HISTORY] = {64 * KIB, QM_HISTORY_SIZE},
    [QM_AREA_SOURCES] = {576 * KIB, QM_PART_SOURCES_MAX},
    [QM_AREA_FINGERPRINT] = {704 * KIB, QM_PART_FINGERPRINT_MAX},
    [QM_AREA_XML] = {1024 * KIB, QM_XML_MAX},
    [QM_AREA_TPM] = {2048 * KIB, QM_PART_TPM_MAX},
    [QM_AREA_NVRAM] = {2560 * KIB, QM_PART_NVRAM_MAX},
};

static bool
connect_to(const qm_url *url, const qm_vault_params *params, int64_t deadline,
           qm_ceph **ret, GError **error)
{
    g_auto(GStrv) path = qm__url_pool_path(url);
    g_autofree char *more =
        url->more != NULL ? g_strjoinv(",", url->more) : NULL;
    g_autofree char *monitors = g_strjoin(",", url->portal, more, NULL);
    const qm_ceph_params how = {.monitors = monitors,
                                .user = url->user,
                                .key = params->chap_secret,
                                .pool = path[0],
                                .space = NAMESPACE};

    return qm__ceph_open(&how, deadline, ret, error);
}

static void
ceph_close(qm_backend *base)
{
    qm_ceph_vault *b = (qm_ceph_vault *) base;

    qm__ceph_close(b->ceph);
    g_free(b->name);
    g_free(b->object);
    g_free(b);
}

static bool
ceph_open(const qm_url *url, const qm_vault_params *params, int64_t deadline,
          qm_backend **ret, GError **error)
{
    g_auto(GStrv) path = qm__url_pool_path(url);
    qm_ceph_vault *b;
    qm_ceph *ceph;

    if (path[1] == NULL)
        return qm__fail(error, QM_ERROR_INVALID,
                        "that is a pool: add the vault's name, or use quickmig "
                        "pool add");
    if (!connect_to(url, params, deadline, &ceph, error))
        return false;
    b = g_new0(qm_ceph_vault, 1);
    b->base.ops = &qm__vault_ceph_ops;
    b->ceph = ceph;
    b->name = g_strdup(path[1]);
    b->object = g_strconcat(PREFIX, path[1], NULL);
    b->node_id = params->node_id;
    b->deadline = deadline;
    *ret = &b->base;
    return true;
}

/* Consumes @why. */
static bool
failed(qm_ceph_vault *b, GError *why, GError **error)
{
    b->hung |= why->code == QM_ERROR_TIMEOUT;
    g_propagate_error(error, why);
    return false;
}

static bool
ceph_read(qm_backend *base, qm_area area, unsigned copy, void *buf,
          size_t length, GError **error)
{
    qm_ceph_vault *b = (qm_ceph_vault *) base;
    GError *why = NULL;

    return qm__ceph_read(b->ceph, b->object,
                         areas[area].offset + copy * areas[area].stride, buf,
                         length, b->deadline, &why) ||
           failed(b, why, error);
}

static char *
key_text(uint64_t key)
{
    return key != 0 ? g_strdup_printf("%016" PRIx64, key) : g_strdup("");
}

bool
qm__ceph_vault_change(qm_ceph_vault *b, qm_ceph_change *how, GError **error)
{
    g_autofree char *key = key_text(b->base.key);
    GError *why = NULL;

    if (!qm__backend_may_write(b->base.key != 0, error))
        return false;
    how->guard = HOLDER;
    how->expected = key;
    if (qm__ceph_change(b->ceph, b->object, how, b->deadline, &why))
        return true;
    /* A new key keeps a write that is still on its way from arriving late. */
    if (why->code != QM_ERROR_NO_SPACE)
        b->base.key = 0;
    b->hung |= why->code == QM_ERROR_TIMEOUT;
    if (why->code == QM_ERROR_TIMEOUT)
        why->code = QM_ERROR_LOST;
    return failed(b, why, error);
}

static bool
ceph_write(qm_backend *base, qm_area area, unsigned copy, const void *buf,
           size_t length, GError **error)
{
    qm_ceph_change how = {.data = buf,
                          .offset =
                              areas[area].offset + copy * areas[area].stride,
                          .length = length};

    return qm__ceph_vault_change((qm_ceph_vault *) base, &how, error);
}

/* @ret_text NULL: the object does not exist. */
static bool
read_holder(qm_ceph_vault *b, char **ret_text, GError **error)
{
    GError *why = NULL;

    *ret_text = NULL;
    if (qm__ceph_attribute(b->ceph, b->object, HOLDER, b->deadline, ret_text,
                           &why))
        return true;
    if (why->code != QM_ERROR_NOT_FOUND)
        return failed(b, why, error);
    g_error_free(why);
    return true;
}

static uint64_t
key_in(const char *text)
{
    return text != NULL ? g_ascii_strtoull(text, NULL, 16) : 0;
}

static bool
ceph_acquire(qm_backend *base, bool (*check)(void *, GError **), void *opaque,
             int64_t deadline, GError **error)
{
    qm_ceph_vault *b = (qm_ceph_vault *) base;
    g_autofree char *holder = NULL, *own = NULL;
    qm_ceph_change how = {.guard = HOLDER, .name = HOLDER};
    uint64_t key, old;
    GError *why = NULL;

    if (b->node_id == 0)
        return qm__fail(error, QM_ERROR_INVALID, "it was opened for reading");
    b->deadline = deadline;
    if (!read_holder(b, &holder, error) || !check(opaque, error))
        return false;
    old = key_in(holder);
    if (b->base.key != 0 && b->base.key == old)
        return true;
    b->base.key = 0;
    if (!qm__key_draw(b->node_id, &old, 1, &key, error))
        return false;
    how.value = own = key_text(key);
    how.expected = holder;
    how.create = holder == NULL ? OBJECT_SIZE : 0;
    if (!qm__ceph_change(b->ceph, b->object, &how, deadline, &why))
        return failed(b, why, error);
    if (!check(opaque, error))
        return false;
    b->base.key = key;
    return true;
}

static bool
ceph_acquired(qm_backend *base)
{
    return base->key != 0;
}

static bool
ceph_holder(qm_backend *base, uint64_t *ret_key, GError **error)
{
    g_autofree char *text = NULL;

    if (!read_holder((qm_ceph_vault *) base, &text, error))
        return false;
    *ret_key = key_in(text);
    return true;
}

static bool
ceph_room(qm_backend *base, uint64_t *ret_size, uint64_t *ret_image,
          GError **error)
{
    qm_ceph_vault *b = (qm_ceph_vault *) base;

    if (!qm__ceph_space(b->ceph, b->deadline, ret_size, ret_image))
        *ret_size = *ret_image = QM_SPACE_UNKNOWN;
    return true;
}

static void
ceph_set_deadline(qm_backend *base, int64_t deadline)
{
    ((qm_ceph_vault *) base)->deadline = deadline;
}

static bool
ceph_inspect(const qm_url *url, const qm_vault_params *params, int64_t deadline,
             qm_vault_space *ret, GError **error)
{
    g_autoptr(qm_ceph) ceph = NULL;
    uint64_t size;

    if (!connect_to(url, params, deadline, &ceph, error))
        return false;
    *ret = (qm_vault_space){0};
    if (!qm__ceph_space(ceph, deadline, &size, &ret->bytes))
        ret->bytes = UINT64_MAX;
    return true;
}

/* --- pools --------------------------------------------------------------- */

static bool
pool_list(const qm_url *url, const qm_vault_params *params, const char *suffix,
          int64_t deadline, GStrvBuilder *names, GError **error)
{
    g_auto(GStrv) path = qm__url_pool_path(url), objects = NULL;
    g_autoptr(qm_ceph) ceph = NULL;

    if (path[1] != NULL)
        return qm__fail(error, QM_ERROR_INVALID,
                        "that is a vault: leave out /%s", path[1]);
    if (!connect_to(url, params, deadline, &ceph, error) ||
        !qm__ceph_list(ceph, PREFIX, deadline, &objects, error))
        return false;
    for (char **object = objects; *object != NULL; object++)
        if (g_str_has_suffix(*object, suffix))
            g_strv_builder_add(names, *object + strlen(PREFIX));
    return true;
}

static bool
pool_remove(const qm_url *url, const qm_vault_params *params, int64_t deadline,
            GError **error)
{
    g_autofree char *prefix = NULL;
    g_auto(GStrv) images = NULL;
    qm_backend *base;
    qm_ceph_vault *b;
    bool ok;

    if (!ceph_open(url, params, deadline, &base, error))
        return false;
    b = (qm_ceph_vault *) base;
    prefix = g_strconcat(QM_CEPH_IMAGE, b->name, "/", NULL);
    ok = qm__ceph_list(b->ceph, prefix, deadline, &images, error) &&
         qm__ceph_remove(b->ceph, (const char *const *) images, deadline,
                         error) &&
         qm__ceph_remove(b->ceph, (const char *const[]){b->object, NULL},
                         deadline, error);
    ceph_close(base);
    return ok;
}

static bool
ceph_match(const qm_url *url)
{
    return url->dir == NULL && url->iqn == NULL;
}

static char *
ceph_describe_login(const qm_url *url)
{
    return g_strconcat("key of Ceph user ", url->user, NULL);
}

static const qm_pool_ops pool_ops = {.list = pool_list, .remove = pool_remove};

static char *
ceph_server(const qm_url *url)
{
    g_autofree char *address = g_strndup(url->text, strcspn(url->text, "?"));

    return g_path_get_dirname(address);
}

const qm_backend_ops qm__vault_ceph_ops = {
    .match = ceph_match,
    .disk_kind = "rbd",
    /* A node that cannot parse the address would stop the VM everywhere. */
    .needs_pool = "add the Ceph pool with quickmig pool add, which tests every "
                  "node, and use --pool",
    .describe_login = ceph_describe_login,
    .pool = &pool_ops,
    .server = ceph_server,
    .inspect = ceph_inspect,
    .open = ceph_open,
    .close = ceph_close,
    .read = ceph_read,
    .write = ceph_write,
    .acquire = ceph_acquire,
    .acquired = ceph_acquired,
    .holder = ceph_holder,
    .image = qm__ceph_vault_image,
    .trim = qm__ceph_vault_trim,
    .room = ceph_room,
    .set_deadline = ceph_set_deadline,
};
