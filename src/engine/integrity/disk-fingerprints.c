/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A stop takes a fingerprint before its commit, so that no failure leaves its
 * memory without one, and again when QEMU has closed the disks.  A migration
 * takes none, which would lengthen its downtime; its memory is resumed unasked
 * only for a short time.  Whole disks are read only if the VM stays stopped.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/refuse.h"
#include "base/patience.h"
#include "disk/fingerprint.h"
#include "disk-fingerprints.h"
#include "vault/part.h"
#include "engine/engine-private.h"
#include "engine/give-way.h"
#include "engine/state/stop-request.h"
#include "engine/access/iscsi/gate-client.h"

#define STEP       "fingerprint"
#define GATE_TIME  QM_S       /* a gate answers at once, or hangs */
#define TRIAL_TIME (2 * QM_S) /* of reading, before its rate is trusted */
#define START_PART 4 /* of a start's timeout is for reading whole disks */
/* Of a migration's memory: more than the longest delay between two starts. */
#define TRUSTED_FOR (15 * 60 * QM_S)
#define CLOCK_ERROR (24 * 3600 * QM_S) /* more than any wrong time zone */
#define PROBED      "probed" /* note: the first image ID seen in this boot */

static qm_disk_host
host_of(const qm_engine *e)
{
    return qm__engine_disk_host(e, qm__engine_half(e));
}

static bool
list_chains(qm_engine *e, GPtrArray **ret_layers, GError **error)
{
    qm_disk_host host = host_of(e);

    if (!qm__engine_disks(e, QM_DISKS_PLUGGED, ret_layers, error))
        return false;
    qm__disk_complete_chains(*ret_layers, &host);
    return true;
}

/* Empty if the vault has none. */
static bool
load(qm_engine *e, qm_fingerprints **ret, GError **error)
{
    g_autoptr(GBytes) data = NULL;
    uint64_t generation;

    qm__vault_set_deadline(e->vault, qm__engine_storage(e));
    if (!qm__part_read(e->vault, QM_PART_FINGERPRINT, &data, &generation,
                       error))
        return false;
    *ret = data != NULL ? qm__fingerprints_in(data) : qm__fingerprints_new();
    if (*ret == NULL) {
        qm__engine_report(e, STEP, "ignored: unknown format");
        *ret = qm__fingerprints_new();
    }
    return true;
}

static bool
save(qm_engine *e, const qm_fingerprints *all, GError **error)
{
    g_autoptr(GBytes) data = qm__fingerprints_out(all);

    qm__vault_set_deadline(e->vault, qm__engine_storage(e));
    return qm__part_write(e->vault, QM_PART_FINGERPRINT,
                          g_bytes_get_data(data, NULL), g_bytes_get_size(data),
                          e->record.generation, error);
}

/* --- recent writes ------------------------------------------------------- */

static char *
recent_path(const qm_engine *e, const char *target)
{
    g_autofree char *name = g_strconcat("writes-", target, NULL);

    return qm__vm_path(qm__engine_uuid(e), name);
}

void
qm__fingerprint_collect(qm_engine *e, int64_t deadline)
{
    if (!qm__engine_need_xml(e, NULL))
        return;
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        g_autofree char *path = recent_path(e, disk->target);
        qm_recent_writes recent;

        if (qm__gate_recent_writes(qm__engine_uuid(e), disk->target,
                                   MIN(deadline, qm__deadline_in(GATE_TIME)),
                                   &recent, NULL))
            (void) g_file_set_contents_full(
                path, (const char *) &recent, sizeof recent,
                G_FILE_SET_CONTENTS_NONE, 0600, NULL);
    }
}

/* An entry for each gated LUN, with this node's writes on top of earlier ones.
 */
static qm_fingerprints *
with_recent_writes(qm_engine *e, const GPtrArray *layers,
                   qm_fingerprints *earlier)
{
    qm_fingerprints *all = qm__fingerprints_new();

    QM_EACH_IN (const qm_disk, l, layers) {
        g_autofree char *path = recent_path(e, l->target);
        g_autofree char *own = NULL;
        qm_recent_writes *recent;
        gsize length;

        if (!l->gated || l->depth > 0)
            continue;
        recent = &qm__fingerprints_entry(all, l)->recent;
        *recent = qm__fingerprints_entry(earlier, l)->recent;
        if (g_file_get_contents(path, &own, &length, NULL) &&
            length == sizeof *recent)
            qm__recent_merge(recent, (void *) own);
    }
    return all;
}

void
qm__fingerprint_hand_over(qm_engine *e)
{
    g_autoptr(qm_fingerprints) earlier = NULL;
    g_autoptr(qm_fingerprints) all = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    g_autoptr(GError) why = NULL;

    if (e->record.state != QM_STATE_RUNNING || e->dom->disks->len == 0)
        return;
    qm__fingerprint_collect(e, e->t.work);
    if (qm__engine_disks(e, QM_DISKS_PLUGGED, &layers, &why) &&
        load(e, &earlier, &why))
        all = with_recent_writes(e, layers, earlier);
    if (all == NULL || !save(e, all, &why))
        qm__engine_report(e, STEP, "cannot store the recent writes: %s",
                          why->message);
}

/* --- whole disks --------------------------------------------------------- */

typedef struct {
    qm_engine *e;
    int64_t began, until;
    uint64_t done, total; /* bytes */
} reading;

/* A stop does not spend its time on a disk that it cannot finish. */
static bool
stop_reads_on(void *opaque, size_t bytes, GError **error)
{
    reading *r = opaque;
    double spent = (double) (qm__now() - r->began);

    r->done += bytes;
    if (spent > TRIAL_TIME && spent * (double) r->total / (double) r->done >
                                  (double) (r->until - r->began))
        return qm__fail(error, QM_ERROR_TIMEOUT,
                        "it is too large to be read in %" PRIi64 " s",
                        (r->until - r->began) / QM_S);
    return qm__engine_no_failover(r->e, error);
}

static bool
start_reads_on(void *engine, size_t bytes, GError **error)
{
    const qm_engine *e = engine;

    if (qm__passed(e->t.work))
        return qm__fail(error, QM_ERROR_TIMEOUT,
                        "timed out comparing the disks with the saved state: "
                        "raise the start timeout");
    return qm__job_may_continue(engine, error);
}

static bool
hash_whole(qm_engine *e, const qm_disk *l, uint64_t size, reading *r,
           uint8_t *ret_hash, GError **error)
{
    qm_disk_host host = host_of(e);

    host.deadline = r != NULL ? r->until : e->t.work;
    return qm__fingerprint_hash_whole(
        l, &host, size, r != NULL ? stop_reads_on : start_reads_on,
        r != NULL ? (void *) r : e, ret_hash, error);
}

/* NULL: @l needs no reading, or cannot be read. */
static qm_fingerprint *
if_incomplete(const qm_disk *l, qm_fingerprints *all)
{
    qm_fingerprint *print = qm__fingerprints_entry(all, l);

    return print->sampled && print->taken &&
                   !qm__fingerprint_is_complete(l, print)
               ? print
               : NULL;
}

static uint64_t
unread_bytes(const GPtrArray *layers, qm_fingerprints *all)
{
    uint64_t total = 0;

    QM_EACH_IN (const qm_disk, l, layers)
        total +=
            if_incomplete(l, all) != NULL ? if_incomplete(l, all)->size : 0;
    return total;
}

/* True: @all has changed.  A later stop cannot vouch for the time in between,
 * so it leaves a disk unchecked. */
static bool
read_whole_disks(qm_engine *e, const GPtrArray *layers, qm_fingerprints *all,
                 int64_t start_time)
{
    reading r = {
        .e = e, .began = qm__now(), .total = unread_bytes(layers, all)};
    bool changed = false;

    r.until = MIN(qm__engine_half(e), qm__deadline_in(start_time / START_PART));
    QM_EACH_IN (const qm_disk, l, layers) {
        qm_fingerprint *print = if_incomplete(l, all);
        g_autoptr(GError) why = NULL;

        if (print == NULL)
            continue;
        if (!hash_whole(e, l, print->size, &r, print->whole_hash, &why)) {
            qm__engine_report(e, STEP, "disk %s has only a sample: %s",
                              l->target, why->message);
            break;
        }
        changed = print->whole = true;
        print->unchecked &= !e->save.fingerprinted;
    }
    return changed;
}

/* --- storing ------------------------------------------------------------- */

static bool
still_saved(const qm_record *record, void *engine, GError **error)
{
    const qm_engine *e = engine;

    if (record->state == QM_STATE_SAVED &&
        record->generation == e->record.generation)
        return true;
    return qm__refuse(error, "the VM is %s by now",
                      qm_state_name(record->state));
}

/* Whoever has disabled a VM may well work on its disks next, and quickmig stop
 * promises to save only where that would be noticed. */
static bool
needs_proof(qm_engine *e)
{
    qm_stop_cause cause = qm__stop_cause(e);

    return (cause == QM_STOP_DISABLED || cause == QM_STOP_KEEP) &&
           (e->params.stop_by_cause || e->params.stop_action != QM_STOP_SAVE);
}

void
qm__fingerprint_probed(const qm_engine *e)
{
    g_autofree char *seen = qm__note_read(qm__engine_uuid(e), PROBED);
    g_autofree char *text = g_strdup_printf("%" PRIu64, e->record.image_id);

    if (seen == NULL && e->record.sequence != 0) /* else its limit is shorter */
        (void) qm__note_write(qm__engine_uuid(e), PROBED, text, NULL);
}

/* The memory is a migration's, and neither node has stopped the VM since.  A
 * node that was up at that migration takes part in its recovery, and a wrong
 * clock must not prevent that. */
static bool
is_abandoned(const qm_engine *e, const qm_fingerprints *stored)
{
    const qm_record *r = &e->record;
    g_autofree char *seen = NULL;
    bool was_up;

    if (stored->image_id == r->image_id ||
        qm__same(e->action, "migrate_from") ||
        (r->target.id == 0 && r->state != QM_STATE_RESTORING))
        return false;
    seen = qm__note_read(qm__engine_uuid(e), PROBED);
    was_up = seen != NULL && g_ascii_strtoull(seen, NULL, 10) < r->image_id;
    return ABS(g_get_real_time() - r->time_us) >
           (was_up ? CLOCK_ERROR : TRUSTED_FOR);
}

static qm_fingerprints *
take_all(qm_engine *e, const GPtrArray *layers, qm_fingerprints *earlier)
{
    qm_fingerprints *all = with_recent_writes(e, layers, earlier);
    bool late = is_abandoned(e, earlier);

    all->image_id = e->record.image_id;
    all->generation = e->record.generation;
    all->node_id = qm__cluster_self(e->cluster)->id;
    all->frozen = e->save.frozen;
    QM_EACH_IN (const qm_disk, l, layers) {
        qm_fingerprint *print = qm__fingerprints_entry(all, l);
        qm_disk_host host = host_of(e);
        g_autoptr(GError) why = NULL;

        if (l->use == QM_USE_SHARED)
            continue;
        if (!qm__fingerprint_take(l, &host, print, &why))
            qm__engine_report(e, STEP,
                              "disk %s: changes will not be detected: %s",
                              l->target, why->message);
        print->unchecked =
            late || (!qm__fingerprint_is_complete(l, print) && needs_proof(e));
    }
    return all;
}

void
qm__fingerprint_before_commit(qm_engine *e)
{
    g_autoptr(qm_fingerprints) earlier = NULL;
    g_autoptr(qm_fingerprints) all = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    g_autoptr(GError) why = NULL;

    if (e->save.adopted || e->leaving) /* the guest is waiting for its QEMU */
        return;
    e->save.fingerprinted = true;
    qm__fingerprint_collect(e, e->t.end);
    if (load(e, &earlier, &why) && list_chains(e, &layers, &why))
        all = take_all(e, layers, earlier);
    if (all == NULL || !save(e, all, &why))
        qm__engine_report(e, STEP, "not stored yet: %s", why->message);
}

static bool
acquire(qm_engine *e, GError **error)
{
    return qm__vault_acquired(e->vault) ||
           qm__engine_acquire(e, still_saved, host_of(e).deadline, error);
}

/* Only the stop that has saved the guest replaces a fingerprint: a later one
 * would approve whatever has changed since. */
static bool
store(qm_engine *e, bool owner, GError **error)
{
    g_autoptr(qm_fingerprints) stored = NULL;
    g_autoptr(qm_fingerprints) taken = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    int64_t began = qm__now(), start_time;
    qm_fingerprints *all;

    if (!load(e, &stored, error) || !list_chains(e, &layers, error))
        return false;
    if (owner &&
        (e->save.fingerprinted || stored->image_id != e->record.image_id)) {
        taken = take_all(e, layers, stored);
        if (!acquire(e, error) || !save(e, taken, error))
            return false;
        qm__engine_report(e, STEP, "stored in %" PRIi64 " ms",
                          (qm__now() - began) / QM_MS);
    }
    all = taken != NULL ? taken : stored;
    if (all->image_id != e->record.image_id || unread_bytes(layers, all) == 0 ||
        !qm__stop_may_last(e, &start_time))
        return true;
    return acquire(e, error) &&
           (!read_whole_disks(e, layers, all, start_time) ||
            save(e, all, error));
}

/* After a failed migration both ends stop at once, and the source does this. */
void
qm__fingerprint_store(qm_engine *e)
{
    bool owner = e->record.owner.id == qm__cluster_self(e->cluster)->id;
    g_autoptr(GError) why = NULL;

    if (e->record.state == QM_STATE_SAVED &&
        (owner || e->record.target.id == 0) && !store(e, owner, &why))
        qm__engine_report(e, STEP,
                          "not stored: %s; run quickmig discard before you "
                          "change a disk of this VM",
                          why->message);
}

/* --- verifying ----------------------------------------------------------- */

static bool
compare(qm_engine *e, const qm_disk *l, qm_fingerprint *print, bool same_node,
        GError **error)
{
    qm_disk_host host = host_of(e);
    uint8_t hash[QM_SAMPLE_HASH];

    if (!qm__fingerprint_compare(l, &host, print, same_node,
                                 &print->asked_mtime_us, error))
        return false;
    if (!print->whole)
        return true;
    return hash_whole(e, l, print->size, NULL, hash, error) &&
           (memcmp(hash, print->whole_hash, sizeof hash) == 0 ||
            qm__fail(error, QM_ERROR_MISMATCH, QM_DISK_CHANGED, l->target,
                     "other content", l->name));
}

/* Sets the entry's @asked if the layer may have changed. */
static bool
verify_layer(qm_engine *e, const qm_disk *l, qm_fingerprints *all,
             GError **error)
{
    qm_patience patience = {.known = true, .until = qm__engine_storage(e)};
    bool same_node = all->node_id == qm__cluster_self(e->cluster)->id;
    qm_fingerprint *print = qm__fingerprints_entry(all, l);

    /* An interrupted restore has reserved the disks without writing. */
    if (all->generation != e->record.generation)
        print->holder = 0;
    print->asked_mtime_us = print->mtime_us;
    while (print->taken) {
        g_autoptr(GError) why = NULL;

        if (compare(e, l, print, same_node, &why))
            break;
        if (!l->gated || !qm__patience_again(&patience, why))
            return qm__propagate(error, &why);
    }
    print->asked = print->unchecked || print->asked_mtime_us != print->mtime_us;
    return true;
}

/* A resume would corrupt a disk that has changed.  A boot would lose what only
 * the memory holds, and only the administrator knows which is the case.  That
 * is so even after a flush, because the guest runs between thaw and pause. */
static bool
ask(qm_engine *e, const qm_disk *l, qm_fingerprints *all, GError **error)
{
    const char *vm =
        e->resource != NULL ? e->resource : qm_vault_get_info(e->vault)->name;

    return save(e, all, error) &&
           qm__refuse(error,
                      "disk %s may have changed after the memory was saved "
                      "(%s): %s. Either boot it (quickmig discard %s), or "
                      "confirm that the disk is unchanged (quickmig vault edit "
                      "%s --noted-disks)",
                      l->target,
                      qm__fingerprints_entry(all, l)->unchecked
                          ? "it was not read in full then"
                          : "other modification time",
                      l->name, vm, vm);
}

bool
qm__fingerprint_verify(qm_engine *e, qm_fault *ret_fault, GError **error)
{
    g_autoptr(qm_fingerprints) all = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    const qm_disk *doubtful = NULL;
    int64_t began = qm__now();
    GError *why = NULL;

    if (!load(e, &all, error))
        return false;
    if (all->image_id != e->record.image_id && !is_abandoned(e, all))
        return true;
    if (!list_chains(e, &layers, error))
        return false;
    if (all->image_id != e->record.image_id) {
        g_autoptr(qm_fingerprints) earlier = g_steal_pointer(&all);

        all = take_all(e, layers, earlier);
    }
    QM_EACH_IN (const qm_disk, l, layers) {
        if (!verify_layer(e, l, all, &why)) {
            *ret_fault = why->code == QM_ERROR_MISMATCH    ? QM_FAULT_IMAGE
                         : why->code == QM_ERROR_CANCELLED ? QM_FAULT_OTHER
                                                           : QM_FAULT_HOST;
            return qm__propagate(error, &why);
        }
        if (doubtful == NULL && qm__fingerprints_entry(all, l)->asked)
            doubtful = l;
    }
    if (doubtful != NULL) {
        *ret_fault = QM_FAULT_HOST;
        return ask(e, doubtful, all, error);
    }
    qm__engine_report(e, STEP, "verified in %" PRIi64 " ms",
                      (qm__now() - began) / QM_MS);
    return !all->frozen ||
           qm__note_write(qm__engine_uuid(e), QM_NOTE_FROZEN, "", error);
}

/* --- the administrator's answer ------------------------------------------- */

/* NULL: no start has asked about this saved state. */
static qm_fingerprints *
load_confirmed(qm_vault *vault, const qm_record *record)
{
    g_autoptr(qm_fingerprints) all = NULL;
    g_autoptr(GBytes) data = NULL;
    uint64_t generation;

    if (record->state == QM_STATE_SAVED &&
        qm__part_read(vault, QM_PART_FINGERPRINT, &data, &generation, NULL) &&
        data != NULL)
        all = qm__fingerprints_in(data);
    return all != NULL && all->image_id == record->image_id &&
                   qm__fingerprints_confirm(all)
               ? g_steal_pointer(&all)
               : NULL;
}

bool
qm__fingerprint_is_in_doubt(qm_vault *vault, const qm_record *record)
{
    g_autoptr(qm_fingerprints) all = load_confirmed(vault, record);

    return all != NULL;
}

bool
qm__fingerprint_confirm(qm_vault *vault, const qm_record *record,
                        GError **error)
{
    g_autoptr(qm_fingerprints) all = load_confirmed(vault, record);
    g_autoptr(GBytes) data = all != NULL ? qm__fingerprints_out(all) : NULL;

    return data == NULL ||
           qm__part_write(vault, QM_PART_FINGERPRINT,
                          g_bytes_get_data(data, NULL), g_bytes_get_size(data),
                          record->generation, error);
}
