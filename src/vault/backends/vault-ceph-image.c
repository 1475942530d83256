/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The image of a Ceph vault: objects of 4 MiB whose names contain the image ID.
 * Writes to them are not guarded, because an earlier holder can only reach an
 * image of its own, and cannot commit it.
 *
 * The vault's attribute "image" is "ID COUNT", and is raised before an object
 * beyond COUNT is written.  So the objects are found without a scan of the
 * pool.
 */
#include "config.h"
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include "base/timeouts.h"
#include "vault-ceph-internal.h"

#define EXTENT       "image"
#define STRIPE       (UINT64_C(4) << 20) /* bytes of one object */
#define BATCH        32                  /* objects listed or deleted at once */
#define MAX_TRANSFER (1024 * 1024)
#define TRIM_TIME    (3 * QM_S) /* monitors continue with a large image */

static char *
object_name(const qm_ceph_vault *b, uint64_t image_id, uint64_t number)
{
    return g_strdup_printf(QM_CEPH_IMAGE "%s/%" PRIu64 "/%" PRIu64, b->name,
                           image_id, number);
}

static char *
extent_text(uint64_t image_id, uint64_t count)
{
    return g_strdup_printf("%" PRIu64 " %" PRIu64, image_id, count);
}

/* --- deleting ------------------------------------------------------------ */

/* Deletes the last objects of an image up to @spent.  @ret_done: none is left.
 */
static bool
delete_some(qm_ceph_vault *b, uint64_t spent, int64_t deadline, bool *ret_done,
            GError **error)
{
    g_autoptr(GPtrArray) names = g_ptr_array_new_with_free_func(g_free);
    qm_ceph_change how = {.guard = EXTENT, .name = EXTENT};
    g_autofree char *before = NULL, *after = NULL;
    g_autoptr(GError) why = NULL;
    uint64_t id, count;
    char *rest;

    if (!qm__ceph_attribute(b->ceph, b->object, EXTENT, deadline, &before,
                            error))
        return false;
    id = g_ascii_strtoull(before, &rest, 10);
    count = g_ascii_strtoull(rest, NULL, 10);
    *ret_done = count == 0 || id > spent;
    if (*ret_done)
        return true;
    while (count > 0 && names->len < BATCH)
        g_ptr_array_add(names, object_name(b, id, --count));
    g_ptr_array_add(names, NULL);
    how.expected = before;
    how.value = after = extent_text(id, count);
    if (!qm__ceph_remove(b->ceph, (const char *const *) names->pdata, deadline,
                         error))
        return false;
    /* Another process may be deleting it, too. */
    if (qm__ceph_change(b->ceph, b->object, &how, deadline, &why) ||
        why->code == QM_ERROR_CONFLICT)
        return true;
    return qm__propagate(error, &why);
}

static bool
delete_image(qm_ceph_vault *b, uint64_t spent, int64_t deadline, GError **error)
{
    bool done = false;

    while (!done)
        if (!delete_some(b, spent, deadline, &done, error))
            return false;
    return true;
}

void
qm__ceph_vault_trim(qm_backend *base, uint64_t image_id)
{
    qm_ceph_vault *b = (qm_ceph_vault *) base;

    if (!b->hung)
        (void) delete_image(b, image_id, qm__deadline_in(TRIM_TIME), NULL);
}

/* --- the store ----------------------------------------------------------- */

/* A request of the caller's: one or more of librados. */
typedef struct {
    unsigned left;
    GError *error; /* the first one */
    qm_store_cb cb;
    void *opaque;
} transfer;

static qm_ceph_vault *
from_store(qm_store *s)
{
    return (qm_ceph_vault *) ((char *) s - offsetof(qm_ceph_vault, store));
}

static transfer *
new_transfer(qm_store_cb cb, void *opaque)
{
    return g_memdup2(&(transfer){.left = 1, .cb = cb, .opaque = opaque},
                     sizeof(transfer));
}

static void
part_done(void *opaque, const GError *error)
{
    transfer *t = opaque;

    if (error != NULL && t->error == NULL)
        t->error = g_error_copy(error);
    if (--t->left > 0)
        return;
    t->cb(t->opaque, t->error);
    g_clear_error(&t->error);
    g_free(t);
}

static void
add_parts(qm_ceph_vault *b, transfer *t, bool writing, uint64_t offset,
          char *buf, size_t length)
{
    while (length > 0) {
        g_autofree char *object = object_name(b, b->image_id, offset / STRIPE);
        size_t part = MIN(length, STRIPE - offset % STRIPE);

        t->left++;
        if (writing)
            qm__ceph_begin_write(b->ceph, object, offset % STRIPE, buf, part,
                                 part_done, t);
        else
            qm__ceph_begin_read(b->ceph, object, offset % STRIPE, buf, part,
                                part_done, t);
        offset += part;
        buf += part;
        length -= part;
    }
}

/* This also stops a writer that is no longer the holder. */
static bool
list_objects(qm_ceph_vault *b, uint64_t end, GError **error)
{
    uint64_t count = end / STRIPE + BATCH;
    g_autofree char *text = NULL;
    qm_ceph_change how = {.name = EXTENT};

    if (end < b->listed * STRIPE)
        return true;
    how.value = text = extent_text(b->image_id, count);
    if (!qm__ceph_vault_change(b, &how, error))
        return false;
    b->listed = count;
    return true;
}

static bool
store_write(qm_store *s, uint64_t offset, const struct iovec *iov, int n_iov,
            qm_store_cb cb, void *opaque, GError **error)
{
    qm_ceph_vault *b = from_store(s);
    uint64_t end = offset;
    transfer *t;

    for (int i = 0; i < n_iov; i++)
        end += iov[i].iov_len;
    if (!list_objects(b, end, error))
        return false;
    t = new_transfer(cb, opaque);
    for (int i = 0; i < n_iov; offset += iov[i++].iov_len)
        add_parts(b, t, true, offset, iov[i].iov_base, iov[i].iov_len);
    part_done(t, NULL);
    return true;
}

static bool
store_read(qm_store *s, uint64_t offset, void *buf, uint32_t length,
           qm_store_cb cb, void *opaque, GError **error)
{
    transfer *t = new_transfer(cb, opaque);

    add_parts(from_store(s), t, false, offset, buf, length);
    part_done(t, NULL);
    return true;
}

/* RADOS acknowledges a write only when it is durable. */
static bool
store_flush(qm_store *s, int64_t deadline, GError **error)
{
    return true;
}

static int
store_get_fd(qm_store *s)
{
    return qm__ceph_fd(from_store(s)->ceph);
}

static short
store_events(qm_store *s)
{
    return POLLIN;
}

static bool
store_service(qm_store *s, short revents, GError **error)
{
    qm__ceph_service(from_store(s)->ceph);
    return true;
}

static const qm_store_ops store_ops = {
    .write = store_write,
    .read = store_read,
    .flush = store_flush,
    .get_fd = store_get_fd,
    .events = store_events,
    .service = store_service,
};

bool
qm__ceph_vault_image(qm_backend *base, uint64_t image_id, bool for_writing,
                     qm_store **ret, GError **error)
{
    qm_ceph_vault *b = (qm_ceph_vault *) base;

    b->image_id = image_id;
    b->listed = 0;
    /* Never a later image: this node may have lost the vault by now. */
    if (for_writing && (!delete_image(b, image_id - 1, b->deadline, error) ||
                        !list_objects(b, 0, error)))
        return false;
    b->store = (qm_store){.ops = &store_ops,
                          .capacity = INT64_MAX / 2,
                          .align = 512,
                          .max_transfer = MAX_TRANSFER};
    *ret = &b->store;
    return true;
}
