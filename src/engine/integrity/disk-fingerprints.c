/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Fingerprints are taken after QEMU has closed the disks, and only by a stop,
 * so a live migration's downtime includes none of this.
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
#include "engine/access/iscsi/gate-client.h"

#define STEP      "fingerprint"
#define GATE_TIME QM_S /* a gate answers at once, or hangs */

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

static void
take_all(qm_engine *e, const GPtrArray *layers, qm_fingerprints *all)
{
    all->image_id = e->record.image_id;
    all->generation = e->record.generation;
    all->node_id = qm__cluster_self(e->cluster)->id;
    QM_EACH_IN (const qm_disk, l, layers) {
        qm_disk_host host = host_of(e);
        g_autoptr(GError) why = NULL;

        if (l->use != QM_USE_SHARED &&
            !qm__fingerprint_take(l, &host, qm__fingerprints_entry(all, l),
                                  &why))
            qm__engine_report(e, STEP,
                              "disk %s: changes will not be detected: %s",
                              l->target, why->message);
    }
}

static bool
store(qm_engine *e, GError **error)
{
    g_autoptr(qm_fingerprints) earlier = NULL;
    g_autoptr(qm_fingerprints) all = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    int64_t began = qm__now();

    if (!load(e, &earlier, error))
        return false;
    /* A second one would approve whatever has changed since the first. */
    if (earlier->image_id == e->record.image_id)
        return true;
    if (!list_chains(e, &layers, error))
        return false;
    all = with_recent_writes(e, layers, earlier);
    take_all(e, layers, all);
    if ((!qm__vault_acquired(e->vault) &&
         !qm__engine_acquire(e, still_saved, host_of(e).deadline, error)) ||
        !save(e, all, error))
        return false;
    qm__engine_report(e, STEP, "stored in %" PRIi64 " ms",
                      (qm__now() - began) / QM_MS);
    return true;
}

void
qm__fingerprint_store(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if (e->record.state == QM_STATE_SAVED &&
        e->record.owner.id == qm__cluster_self(e->cluster)->id &&
        !store(e, &why))
        qm__engine_report(e, STEP,
                          "not stored: %s; run quickmig discard before you "
                          "change a disk of this VM",
                          why->message);
}

/* --- verifying ----------------------------------------------------------- */

static bool
verify_layer(qm_engine *e, const qm_disk *l, qm_fingerprints *all,
             GError **error)
{
    qm_patience patience = {.known = true, .until = qm__engine_storage(e)};
    bool same_node = all->node_id == qm__cluster_self(e->cluster)->id;
    qm_fingerprint *print = qm__fingerprints_entry(all, l);

    if (!print->taken)
        return true;
    /* An interrupted restore has reserved the disks without writing. */
    if (all->generation != e->record.generation)
        print->holder = 0;
    for (;;) {
        qm_disk_host host = host_of(e);
        g_autoptr(GError) why = NULL;

        if (qm__fingerprint_check(l, &host, print, same_node, &why))
            return true;
        if (!l->gated || !qm__patience_again(&patience, why))
            return qm__propagate(error, &why);
    }
}

bool
qm__fingerprint_verify(qm_engine *e, qm_fault *ret_fault, GError **error)
{
    g_autoptr(qm_fingerprints) all = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    int64_t began = qm__now();
    GError *why = NULL;

    if (!load(e, &all, error))
        return false;
    if (all->image_id != e->record.image_id)
        return true;
    if (!list_chains(e, &layers, error))
        return false;
    for (guint i = 0; i < layers->len; i++) {
        if (verify_layer(e, layers->pdata[i], all, &why))
            continue;
        *ret_fault = g_error_matches(why, QM_ERROR, QM_ERROR_MISMATCH)
                         ? QM_FAULT_IMAGE
                         : QM_FAULT_HOST;
        return qm__propagate(error, &why);
    }
    qm__engine_report(e, STEP, "verified in %" PRIi64 " ms",
                      (qm__now() - began) / QM_MS);
    return true;
}
