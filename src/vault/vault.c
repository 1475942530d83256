/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The vault, whatever it lies on.  This module owns what is written where and
 * in which order; a backend moves the bytes and says who may.
 *
 * Record and domain XML have two copies and both are written, one after the
 * other, the older first: a torn write leaves the other whole, and one copy
 * that goes bad later never brings back an older state.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "base/crash.h"
#include "base/fail.h"
#include "base/timeouts.h"
#include "base/url.h"
#include "vault-backend.h"
#include "base/plain.h"
#include "vault-format.h"
#include "vault-internal.h"
#include "vault-relocate.h"
#include "base/patience.h"
#include "base/share.h"

#define RETRY_MIN_US (5 * 1000)
#define RETRY_MAX_US (60 * 1000)

bool
qm__vault_open_backend(const qm_vault_params *params, int64_t deadline,
                       qm_vault **ret_vault, GError **error)
{
    g_autoptr(qm_vault) v = g_new0(qm_vault, 1);

    if (!qm_url_parse(params->url, &v->url, error))
        return false;
    v->ops = qm__vault_backend(v->url);
    v->writer = params->node_id != 0;
    if (!v->ops->open(v->url, params, deadline, &v->backend, error))
        return prefix(v, error);
    v->ops->set_deadline(v->backend, deadline);
    *ret_vault = g_steal_pointer(&v);
    return true;
}

static bool
check_not_moved(const uint8_t *superblock, GError **error)
{
    qm_vault_info info;
    g_autofree char *address = qm__forward_in(superblock, &info);

    return address == NULL ||
           qm__fail(error, QM_ERROR_UNFORMATTED,
                    "it was moved to %s; if that was interrupted, repeat "
                    "quickmig vault move",
                    address);
}

static bool
read_superblock(qm_vault *v, GError **error)
{
    uint8_t buf[QM_SUPERBLOCK_SIZE];
    qm_vault_info info;

    if (!v->ops->read(v->backend, QM_AREA_SUPERBLOCK, 0, buf, sizeof buf,
                      error) ||
        !check_not_moved(buf, error) || !qm__superblock_in(buf, &info, error) ||
        !v->ops->room(v->backend, &info.size, &info.image_capacity, error))
        return prefix(v, error);
    (void) qm__one_line(info.name);
    v->info = info;
    return true;
}

bool
qm_vault_open(const qm_vault_params *params, int64_t deadline,
              qm_vault **ret_vault, GError **error)
{
    g_autoptr(qm_vault) v = NULL;

    if (!qm__vault_open_backend(params, deadline, &v, error) ||
        !read_superblock(v, error))
        return false;
    *ret_vault = g_steal_pointer(&v);
    return true;
}

/* Freeing an image takes time, so it waits until here: the guest runs by now.
 * Whoever closes the vault next makes up for a process that was killed. */
void
qm_vault_close(qm_vault *v)
{
    if (v == NULL)
        return;
    if (v->writer && v->spent != 0 && v->ops->trim != NULL) {
        qm__vault_yield(v);
        v->ops->trim(v->backend, v->spent);
    }
    if (v->backend != NULL)
        v->ops->close(v->backend);
    qm_url_free(v->url);
    g_free(v);
}

const qm_vault_info *
qm_vault_get_info(const qm_vault *v)
{
    return &v->info;
}

const char *
qm_vault_get_url(const qm_vault *v)
{
    return v->url->text;
}

void
qm__vault_set_deadline(qm_vault *v, int64_t deadline)
{
    v->ops->set_deadline(v->backend, deadline);
}

void
qm__vault_on_busy(qm_vault *v, void (*fn)(void *), void *opaque)
{
    v->backend->on_busy = fn;
    v->backend->busy_opaque = opaque;
}

void
qm__vault_prepare(qm_vault *v)
{
    if (v->ops->prepare != NULL)
        v->ops->prepare(v->backend);
}

bool
qm__vault_has_lock(const qm_vault *v)
{
    return v->ops->yield != NULL;
}

bool
qm__vault_acquired(qm_vault *v)
{
    return v->ops->acquired(v->backend);
}

void
qm__vault_yield(qm_vault *v)
{
    if (v->ops->yield != NULL)
        v->ops->yield(v->backend);
}

bool
qm__vault_image(qm_vault *v, uint64_t image_id, bool for_writing,
                qm_store **ret_store, GError **error)
{
    return v->ops->image(v->backend, image_id, for_writing, ret_store, error) ||
           prefix(v, error);
}

bool
qm__vault_read_area(qm_vault *v, qm_area area, unsigned copy, void *buf,
                    size_t length, GError **error)
{
    return v->ops->read(v->backend, area, copy, buf, length, error) ||
           prefix(v, error);
}

bool
qm__vault_write_area(qm_vault *v, qm_area area, unsigned copy, const void *buf,
                     size_t length, GError **error)
{
    return v->ops->write(v->backend, area, copy, buf, length, error) ||
           prefix(v, error);
}

bool
qm_vault_read_holder(qm_vault *v, uint64_t *ret_key, GError **error)
{
    return v->ops->holder(v->backend, ret_key, error) || prefix(v, error);
}

/* --- record -------------------------------------------------------------- */

/* From RUNNING or OFF, only a save with a higher ID leads to a valid image. */
static void
note_spent(qm_vault *v, const qm_record *record)
{
    if (record->state == QM_STATE_RUNNING || record->state == QM_STATE_OFF)
        v->spent = record->image_id;
}

bool
qm__vault_read_copies(qm_vault *v, qm_record *ret_record, GError **error)
{
    uint8_t buf[COPIES][QM_RECORD_SIZE];

    for (unsigned i = 0; i < COPIES; i++)
        if (!v->ops->read(v->backend, QM_AREA_RECORD, i, buf[i], QM_RECORD_SIZE,
                          error))
            return false;
    if (!qm_record_pick(buf[0], buf[1], v->info.uuid, ret_record,
                        &v->record_copy, error))
        return false;
    v->sequence = MAX(v->sequence, ret_record->sequence);
    note_spent(v, ret_record);
    return true;
}

bool
qm_vault_read_record(qm_vault *v, qm_record *ret_record, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (qm__vault_read_copies(v, ret_record, &why))
        return true;
    /* Who reads without the lock can meet first the one, then the other copy
     * while it is being written. */
    if (g_error_matches(why, QM_ERROR, QM_ERROR_CORRUPT))
        return qm__vault_read_copies(v, ret_record, error) || prefix(v, error);
    g_propagate_error(error, g_steal_pointer(&why));
    return prefix(v, error);
}

/* The older copy first.  If the second write fails, the first one counts. */
bool
qm__vault_write_copies(qm_vault *v, const qm_record *record, GError **error)
{
    uint8_t buf[QM_RECORD_SIZE];
    int older = 1 - v->record_copy;

    qm_record_out(record, v->info.uuid, buf);
    if (!v->ops->write(v->backend, QM_AREA_RECORD, (unsigned) older, buf,
                       sizeof buf, error))
        return false;
    v->record_copy = older;
    QM_CRASH_POINT_OF("record-half", qm_state_name(record->state));
    return v->ops->write(v->backend, QM_AREA_RECORD, (unsigned) (1 - older),
                         buf, sizeof buf, error);
}

bool
qm_vault_write_record(qm_vault *v, qm_record *record, GError **error)
{
    qm_record next = *record;

    /* A number is used once, even where the write failed half way. */
    next.sequence = ++v->sequence;
    next.key = v->backend->key;
    if (!qm__vault_write_copies(v, &next, error))
        return prefix(v, error);
    *record = next;
    note_spent(v, record);
    return true;
}

/* --- acquire ------------------------------------------------------------- */

typedef struct {
    qm_vault *vault;
    qm_right_fn right;
    void *opaque;
    qm_record record; /* as read last */
} right_query;

static bool
ask_right(void *opaque, GError **error)
{
    right_query *q = opaque;

    return qm_vault_read_record(q->vault, &q->record, error) &&
           q->right(&q->record, q->opaque, error);
}

/* Losing a race, or the session, or one attempt that took too long: none is a
 * failure.  Read and decide again. */
static bool
may_retry(const GError *error)
{
    return g_error_matches(error, QM_ERROR, QM_ERROR_CONFLICT) ||
           g_error_matches(error, QM_ERROR, QM_ERROR_LOST) ||
           g_error_matches(error, QM_ERROR, QM_ERROR_TIMEOUT);
}

bool
qm_vault_acquire(qm_vault *v, qm_right_fn right, void *opaque, int64_t deadline,
                 qm_record *ret_record, GError **error)
{
    right_query query = {.vault = v, .right = right, .opaque = opaque};

    v->ops->set_deadline(v->backend, deadline);
    for (;;) {
        g_autoptr(GError) why = NULL;

        if (v->ops->acquire(v->backend, ask_right, &query, deadline, &why)) {
            *ret_record = query.record;
            return true;
        }
        if (!may_retry(why) || qm__passed(deadline) || qm__share_gave_up() ||
            qm__patience_has_ended()) {
            g_propagate_error(error, g_steal_pointer(&why));
            g_prefix_error(error, "acquiring the vault: ");
            return prefix(v, error);
        }
        g_usleep((gulong) g_random_int_range(RETRY_MIN_US, RETRY_MAX_US));
    }
}

/* --- history ------------------------------------------------------------- */

bool
qm_vault_append_history(qm_vault *v, const qm_history *entry, GError **error)
{
    uint8_t buf[QM_HISTORY_SIZE];

    qm__history_out(entry, buf);
    return qm__vault_write_area(v, QM_AREA_HISTORY,
                                (unsigned) (entry->sequence % QM_HISTORY_SLOTS),
                                buf, sizeof buf, error);
}

bool
qm__vault_history_at(qm_vault *v, uint64_t sequence, qm_history *ret_entry)
{
    uint8_t buf[QM_HISTORY_SIZE];

    return v->ops->read(v->backend, QM_AREA_HISTORY,
                        (unsigned) (sequence % QM_HISTORY_SLOTS), buf,
                        sizeof buf, NULL) &&
           qm__history_in(buf, ret_entry) && ret_entry->sequence == sequence;
}

static int
by_sequence(const void *a, const void *b)
{
    const qm_history *x = a, *y = b;

    return x->sequence < y->sequence ? -1 : x->sequence > y->sequence;
}

bool
qm_vault_read_history(qm_vault *v, GArray **ret_entries, GError **error)
{
    g_autofree uint8_t *buf = g_malloc(HISTORY_LENGTH);
    GArray *entries;

    if (!qm__vault_read_area(v, QM_AREA_HISTORY, 0, buf, HISTORY_LENGTH, error))
        return false;
    entries = g_array_new(FALSE, FALSE, sizeof(qm_history));
    for (unsigned i = 0; i < QM_HISTORY_SLOTS; i++) {
        qm_history e;

        if (qm__history_in(buf + i * QM_HISTORY_SIZE, &e))
            g_array_append_val(entries, e);
    }
    g_array_sort(entries, by_sequence);
    *ret_entries = entries;
    return true;
}

/* --- domain XML ---------------------------------------------------------- */

/* Reads one copy.  NULL without an error: no valid copy. */
static bool
read_xml_copy(qm_vault *v, unsigned copy, char **ret_xml,
              uint64_t *ret_sequence, GError **error)
{
    uint8_t header[QM_SUPERBLOCK_SIZE];
    g_autofree uint8_t *buf = NULL;
    size_t length;

    if (!v->ops->read(v->backend, QM_AREA_XML, copy, header, sizeof header,
                      error))
        return false;
    *ret_xml = NULL;
    length = qm__xml_length(header, ret_sequence);
    if (length == 0)
        return true;
    buf = g_malloc(QM_XML_HEADER + length);
    if (!v->ops->read(v->backend, QM_AREA_XML, copy, buf,
                      QM_XML_HEADER + length, error))
        return false;
    (void) qm__xml_in(buf, QM_XML_HEADER + length, ret_xml, NULL);
    return true;
}

/* The newer valid copy; @ret_copy: which. */
static bool
pick_xml(qm_vault *v, char **ret_xml, uint64_t *ret_sequence,
         unsigned *ret_copy, GError **error)
{
    g_autofree char *xml0 = NULL;
    g_autofree char *xml1 = NULL;
    uint64_t seq0 = 0, seq1 = 0;
    bool second;

    if (!read_xml_copy(v, 0, &xml0, &seq0, error) ||
        !read_xml_copy(v, 1, &xml1, &seq1, error))
        return false;
    second = xml0 == NULL || (xml1 != NULL && seq1 > seq0);
    *ret_xml = second ? g_steal_pointer(&xml1) : g_steal_pointer(&xml0);
    *ret_sequence = second ? seq1 : seq0;
    *ret_copy = second ? 1 : 0;
    return true;
}

bool
qm_vault_read_xml(qm_vault *v, char **ret_xml, GError **error)
{
    g_autofree char *xml = NULL;
    uint64_t sequence;
    unsigned copy;

    if (!pick_xml(v, &xml, &sequence, &copy, error))
        return prefix(v, error);
    if (xml == NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_CORRUPT,
                    "both copies of the domain XML are damaged; put it back "
                    "with: quickmig vault edit");
        return prefix(v, error);
    }
    *ret_xml = g_steal_pointer(&xml);
    return true;
}

bool
qm_vault_write_xml(qm_vault *v, const char *xml, GError **error)
{
    g_autofree char *old = NULL;
    g_autofree uint8_t *buf = NULL;
    uint64_t sequence = 0;
    size_t length;
    unsigned copy = 1;

    if (!pick_xml(v, &old, &sequence, &copy, error) ||
        !qm__xml_out(xml, sequence + 1, &buf, &length, error) ||
        !v->ops->write(v->backend, QM_AREA_XML, 1 - copy, buf, length, error) ||
        !v->ops->write(v->backend, QM_AREA_XML, copy, buf, length, error))
        return prefix(v, error);
    return true;
}
