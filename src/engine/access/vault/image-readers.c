/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Without image_secret, memory is encrypted for the key of every node in the
 * CIB.  It is written in the clear only while the CIB shows a node of 0.5.0,
 * never because something has failed.  An image is given up only when the CIB
 * shows that no node has a key for it.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/each.h"
#include "base/fail.h"
#include "base/log.h"
#include "engine/engine-private.h"
#include "image-readers.h"
#include "pacemaker/node-keys.h"
#include "engine/give-way.h"
#include "image/image-scrub.h"

#define READ_AT_MOST (5 * QM_S) /* there is a copy on this node */
#define SCRUB_STEP   (2 * QM_S) /* of one monitor */

static const char *
self(const qm_engine *e)
{
    return qm__cluster_self(e->cluster)->name;
}

static int64_t
read_deadline(const qm_engine *e)
{
    return MIN(qm__engine_call(e, e->t.end), qm__deadline_in(READ_AT_MOST));
}

/* --- saving -------------------------------------------------------------- */

static void
need_nodes(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if (e->save.nodes != NULL)
        return;
    if (qm__node_keys_read(read_deadline(e), &e->save.nodes, &why)) {
        e->save.old_node = qm__node_keys_old(e->save.nodes, self(e));
        return;
    }
    qm__engine_report(e, "keys", "using those that this node saw last: %s",
                      why->message);
    e->save.nodes = qm__node_keys_remembered();
}

bool
qm__readers_include(qm_engine *e, const qm_node *target, GError **error)
{
    const qm_keyed_node *node;

    if (e->params.image_secret != NULL)
        return true;
    need_nodes(e);
    node = qm__node_keys_find(e->save.nodes, target->name);
    if (e->save.old_node != NULL ||
        (node != NULL && node->has_key && !node->old))
        return true;
    return qm__fail(error, QM_ERROR_KEY,
                    "%s could not decrypt the memory: it has published no key; "
                    "crm_resource --refresh -r %s -N %s makes it do so",
                    target->name, e->resource != NULL ? e->resource : "VM",
                    target->name);
}

/* This node's own key counts as it is, whatever the CIB says. */
static GArray *
list_keys(qm_engine *e)
{
    GArray *keys = g_array_new(FALSE, FALSE, sizeof(qm_public_key));
    g_autoptr(qm_node_key) own = NULL;
    g_autoptr(GError) why = NULL;

    if (qm__node_key_ensure(NULL, &own, &why))
        g_array_append_vals(keys, qm__node_key_public(own), 1);
    else
        qm__engine_report(e, "keys", "%s", why->message);
    QM_EACH_ITEM (const qm_keyed_node, n, e->save.nodes)
        if (n->has_key)
            g_array_append_val(keys, n->key);
    return keys;
}

static bool
encrypt(qm_engine *e, qm_image_writer *writer, GError **error)
{
    g_autoptr(qm_image_key) key = NULL;
    g_autoptr(GArray) keys = NULL;

    if (e->params.image_secret != NULL)
        return qm__engine_need_key(e, error) &&
               qm__image_writer_encrypt(writer, e->image_key, error);
    if (e->save.old_node != NULL) {
        qm__warning("%s: its memory is NOT encrypted, because %s runs quickmig "
                    "0.5.0: upgrade that node, or remove it from the cluster",
                    qm_vault_get_info(e->vault)->name, e->save.old_node);
        return true;
    }
    keys = list_keys(e);
    return qm__image_key_for((const qm_public_key *) (void *) keys->data,
                             keys->len, &key, error) &&
           qm__image_writer_encrypt(writer, key, error);
}

typedef struct {
    qm_engine *e;
    uint64_t (*rate)(qm_engine *e);
    int64_t deadline; /* of the save */
    int64_t until;    /* 0: it has not begun */
} scrub;

/* The save keeps twice the time that it should need. */
static int64_t
spare_time(const scrub *s)
{
    int64_t left = qm__remaining(s->deadline);
    uint64_t rate = s->rate(s->e);

    if (rate == 0)
        return left / 8;
    return MIN(left / 4,
               left - 2 * (int64_t) (s->e->dom->memory / rate + 1) * QM_S);
}

static int64_t
pace_scrub(void *opaque, uint64_t left)
{
    scrub *s = opaque;

    if (s->until == 0)
        s->until = qm__now() + MAX(spare_time(s), 0);
    if (qm__passed(s->until) || !qm__job_may_continue(s->e, NULL))
        return 0;
    if (s->e->migration.hints != NULL)
        qm__hints_progress(s->e->migration.hints);
    return qm__engine_call(s->e, s->e->t.work);
}

void
qm__readers_scrub(qm_engine *e, uint64_t (*rate)(qm_engine *), int64_t deadline)
{
    g_autoptr(GError) why = NULL;
    scrub s = {.e = e, .rate = rate, .deadline = deadline};
    uint64_t *exposed = &e->save.exposed;

    if (!qm__vault_keeps_images(e->vault))
        return;
    if (e->params.image_secret == NULL) {
        need_nodes(e);
        if (e->save.old_node != NULL)
            return;
    }
    qm__vault_set_deadline(e->vault, qm__engine_call(e, deadline));
    if (!qm__image_scrub(e->vault, pace_scrub, &s, exposed, &why))
        qm__engine_report(e, "erase", "the next save tries again: %s",
                          why->message);
    else if (*exposed != QM_EXPOSED_NOTHING)
        qm__engine_report(e, "erase",
                          "%" PRIu64 " bytes of older images are left to the "
                          "next save",
                          *exposed);
    else if (s.until != 0)
        qm__engine_report(e, "erase", "older images are erased");
}

static int64_t
pace_in_monitor(void *opaque, uint64_t left)
{
    const scrub *s = opaque;

    return qm__passed(s->until) ? 0 : qm__engine_call(s->e, s->deadline);
}

void
qm__readers_scrub_stale(qm_engine *e)
{
    scrub s = {.e = e, .deadline = qm__engine_half(e)};
    g_autoptr(GError) why = NULL;
    uint64_t exposed;

    if (e->record.state != QM_STATE_RUNNING || !qm__image_is_exposed(e->vault))
        return;
    s.until = MIN(qm__deadline_in(SCRUB_STEP), s.deadline);
    if (!qm__engine_acquire(e, qm__right_own, s.deadline, &why) ||
        (e->record.state == QM_STATE_RUNNING &&
         !qm__image_scrub(e->vault, pace_in_monitor, &s, &exposed, &why)))
        qm__engine_report(e, "erase", "a later monitor tries again: %s",
                          why->message);
}

bool
qm__readers_new_writer(qm_engine *e, qm_store *store, qm_image_writer **ret,
                       GError **error)
{
    g_autoptr(qm_image_writer) writer = NULL;
    qm_codec codec = e->params.compress;
    bool zstd = codec == QM_CODEC_ZSTD || codec == QM_CODEC_AUTO;

    if (e->params.image_secret == NULL || zstd)
        need_nodes(e);
    if (zstd && e->save.old_node != NULL)
        codec = QM_CODEC_LZ4;
    writer = qm__image_writer_new(store, qm__engine_uuid(e), e->record.image_id,
                                  codec);
    qm__image_writer_exposed(writer, e->save.exposed);
    if (!encrypt(e, writer, error))
        return false;
    *ret = g_steal_pointer(&writer);
    return true;
}

/* --- reading ------------------------------------------------------------- */

bool
qm__readers_check_self(qm_engine *e, GError **error)
{
    g_autoptr(qm_node_key) own = NULL;
    const qm_keyed_node *published;

    if (e->params.image_secret != NULL)
        return true;
    need_nodes(e);
    published = qm__node_keys_find(e->save.nodes, self(e));
    if (e->save.old_node != NULL || published == NULL || !published->has_key ||
        published->old ||
        (qm__node_key_read(NULL, &own, NULL) &&
         memcmp(qm__node_key_public(own), &published->key,
                sizeof published->key) == 0))
        return true;
    return qm__node_key_publish(self(e), qm__engine_call(e, e->t.end), error) &&
           qm__fail(error, QM_ERROR_KEY,
                    "%s had lost its key, and has published a new one: repeat "
                    "the migration",
                    self(e));
}

/* For a node, @name, that has no key in @ring.  KEY: the image is kept, even if
 * the nodes that have one are offline.  CORRUPT: there are none. */
static GError *
locked_out(const char *name, const qm_ring *ring, int64_t deadline)
{
    g_autoptr(GString) others = g_string_new(NULL);
    g_autoptr(GArray) nodes = NULL;
    g_autoptr(GError) why = NULL;

    /* Or the next node would wait for the key that this one has lost. */
    if (!qm__node_key_publish(name, deadline, &why))
        qm__warning("cannot publish this node's key: %s", why->message);
    g_clear_error(&why);
    if (!qm__node_keys_read(deadline, &nodes, &why))
        return g_error_new(
            QM_ERROR, QM_ERROR_KEY,
            "%s has no key for the saved memory, which is kept (%s)", name,
            why->message);
    QM_EACH_ITEM (const qm_keyed_node, n, nodes)
        if (n->has_key && qm__ring_has(ring, &n->key) &&
            g_ascii_strcasecmp(n->name, name) != 0)
            g_string_append_printf(others, "%s%s", others->len > 0 ? ", " : "",
                                   n->name);
    if (others->len == 0)
        return g_error_new(QM_ERROR, QM_ERROR_CORRUPT,
                           "no node has a key for the saved memory any more");
    return g_error_new(QM_ERROR, QM_ERROR_KEY,
                       "%s has no key for the saved memory: start it on %s, or "
                       "use quickmig discard",
                       name, others->str);
}

void
qm__readers_explain(qm_engine *e, const qm_image_reader *reader, GError **why)
{
    const qm_ring *ring = qm__image_reader_locked_out(reader);

    if (ring == NULL)
        return;
    g_clear_error(why);
    *why = locked_out(self(e), ring, qm__engine_call(e, e->t.end));
}

char *
qm__readers_obstacle(qm_vault *vault, const qm_record *record, int64_t deadline)
{
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(qm_node_key) own = NULL;
    g_autoptr(GError) why = NULL;
    qm_store *store;
    qm_ring ring;

    if (record->state != QM_STATE_SAVED ||
        !qm__vault_image(vault, record->image_id, false, &store, NULL) ||
        !qm__image_read_ring(store, qm_vault_get_info(vault)->uuid,
                             record->image_id, deadline, &ring, NULL) ||
        ring.count == 0 || !qm__node_key_ensure(NULL, &own, NULL) ||
        qm__ring_has(&ring, qm__node_key_public(own)) ||
        !qm__cluster_open(deadline, &cluster, NULL))
        return NULL;
    why = locked_out(qm__cluster_self(cluster)->name, &ring, deadline);
    return why->code == QM_ERROR_KEY ? g_strdup(why->message) : NULL;
}
