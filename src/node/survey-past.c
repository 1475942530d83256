/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a VM's history says of this node: counters, which only grow, kept
 * between two surveys in RESOURCE.past.  The vault's ring forgets, and other
 * nodes write to it: each node counts its own transitions, once.  The file goes
 * with the boot, and so do the counters: what was done before is not counted
 * again, or it would look like an increase.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <time.h>
#include "survey.h"
#include "vault/switchover.h"
#include "base/key-file.h"
#include "vault/source-note.h"
#include "ops/lookup/vm-report.h"

#define GROUP "past"

static const qm_key keys[] = {
    QM_KEY("sequence", survey_past, sequence),
    QM_KEY("generation", survey_past, generation),
    QM_KEY("state", survey_past, state),
    QM_KEY("failed_restores", survey_past, failed_restores),
    QM_KEY("pauses", survey_past, pauses),
    QM_KEY("pause_us", survey_past, pause_us),
    QM_KEY("last_pause_us", survey_past, last_pause_us),
    QM_KEY("saved_bytes", survey_past, saved_bytes),
    QM_KEY("restored_bytes", survey_past, restored_bytes),
    QM_KEY("rate", survey_past, rate),
    QM_KEY("rate_at", survey_past, rate_at),
    QM_KEY("created_us", survey_past, created_us),
    QM_KEY("backup_s", survey_past, backup_s),
    QM_KEY("backup_failed", survey_past, backup_failed),
    {0},
};

static char *
step_key(qm_state from, qm_state to)
{
    return g_strdup_printf("step_%d_%d", (int) from, (int) to);
}

static void
load(const char *path, survey_past *past)
{
    g_autoptr(GKeyFile) file = g_key_file_new();

    *past = (survey_past){0};
    if (!g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL))
        return;
    qm__keys_get(file, GROUP, keys, past);
    past->state = MIN(past->state, QM_STATE_COUNT - 1);
    past->known = true;
    for (int from = 0; from < QM_STATE_COUNT; from++)
        for (int to = 0; to < QM_STATE_COUNT; to++) {
            g_autofree char *key = step_key((qm_state) from, (qm_state) to);

            past->steps[from][to] =
                g_key_file_get_uint64(file, GROUP, key, NULL);
        }
}

static void
save(const char *path, const survey_past *past)
{
    g_autoptr(GKeyFile) file = g_key_file_new();

    qm__keys_put(file, GROUP, keys, past);
    for (int from = 0; from < QM_STATE_COUNT; from++)
        for (int to = 0; to < QM_STATE_COUNT; to++) {
            g_autofree char *key = step_key((qm_state) from, (qm_state) to);

            if (past->steps[from][to] > 0)
                g_key_file_set_uint64(file, GROUP, key, past->steps[from][to]);
        }
    /* What cannot be kept is counted anew: a counter may begin again. */
    (void) qm__store_key_file(path, file, NULL);
}

/* Of the last image, in whatever boot. */
static void
note_rate(survey_past *past, const qm_history *entry)
{
    if (entry->bytes > 0 && entry->duration_us > 0) {
        past->rate = entry->bytes * QM_S / entry->duration_us;
        past->rate_at = entry->time_us;
    }
}

static void
count(survey_past *past, const qm_history *entry)
{
    if ((unsigned) entry->from >= QM_STATE_COUNT ||
        (unsigned) entry->to >= QM_STATE_COUNT)
        return;
    past->steps[entry->from][entry->to]++;
    if (entry->bytes > 0 && entry->to == QM_STATE_SAVED)
        past->saved_bytes += entry->bytes;
    if (entry->bytes > 0 && entry->from == QM_STATE_RESTORING)
        past->restored_bytes += entry->bytes;
    /* The pause is over where it is restored. */
    if (entry->pause_us > 0 && entry->from == QM_STATE_RESTORING) {
        past->pauses++;
        past->pause_us += entry->pause_us;
        past->last_pause_us = entry->pause_us;
    }
}

/* A direct migration is neither a loss nor a boot.  It counts as the steps of
 * one through the vault, without an image. */
static qm_history
as_counted(const qm_history *entry)
{
    qm_history counted = *entry;

    if (!qm__switchover_is_entry(entry))
        return counted;
    counted.bytes = 0;
    if (entry->to == QM_STATE_OFF)
        counted.to = QM_STATE_SAVED;
    else
        counted.from = QM_STATE_RESTORING;
    return counted;
}

/* Edits and pauses of a running VM are entries too, but only a boot begins a
 * new generation. */
static bool
is_remark(const qm_history *entry, uint64_t generation_before)
{
    return entry->from == QM_STATE_RUNNING && entry->to == QM_STATE_RUNNING &&
           entry->generation == generation_before;
}

/* When this host was booted, µs since 1970. */
static int64_t
boot_time(void)
{
    struct timespec up = {0};

    (void) clock_gettime(CLOCK_BOOTTIME, &up); /* cannot fail */
    return g_get_real_time() - up.tv_sec * QM_S;
}

void
survey_past_read(qm_vault *vault, const qm_record *record, uint32_t node_id,
                 const char *path)
{
    g_autoptr(qm_source_note) note = NULL;
    g_autoptr(GArray) entries = NULL;
    survey_past past;
    qm_history saving = {0};
    bool limited = false; /* the last save, by migration_speed */
    uint64_t newest = 0;
    int64_t boot = boot_time();

    load(path, &past);
    if (!qm_vault_read_history(vault, &entries, NULL))
        return; /* the next time */
    if (record->sequence < past.sequence)
        past.sequence = 0; /* another vault */
    for (guint i = 0; i < entries->len; i++) {
        const qm_history *h = &g_array_index(entries, qm_history, i);

        if (h->to == QM_STATE_SAVING)
            saving = *h;
        if (h->to == QM_STATE_SAVED)
            limited = h->bytes > 0 && h->duration_us == 0;
        if (h->sequence > past.sequence && h->node_id == node_id) {
            qm_history counted = as_counted(h);

            if (!qm__history_is_migration(&saving, h))
                counted.pause_us = 0;
            if (!limited)
                note_rate(&past, &counted);
            if (h->time_us >= boot &&
                !is_remark(h, i > 0 ? h[-1].generation : past.generation))
                count(&past, &counted);
        }
        newest = MAX(newest, h->sequence);
    }
    past.sequence = MAX(newest, past.sequence);
    past.generation = record->generation;
    past.created_us = qm__created_us(record);
    past.state = record->state;
    past.failed_restores = record->failed_restores;
    if (qm__source_note_read(vault, &note, NULL)) {
        past.backup_s = (uint64_t) (note->data.backup_us / QM_S);
        past.backup_failed = note->data.backup_error != NULL;
    }
    save(path, &past);
}

bool
survey_past_get(const char *dir, const char *resource, survey_past *ret)
{
    g_autofree char *path = g_strconcat(dir, "/", resource, ".past", NULL);

    load(path, ret);
    return ret->known;
}

uint32_t
survey_rate(const GPtrArray *vms, const char *dir)
{
    uint64_t rate = 0;
    int64_t newest = 0;

    QM_EACH_IN (const survey_vm, vm, vms) {
        survey_past past;

        if (survey_past_get(dir, vm->resource, &past) && past.rate > 0 &&
            past.rate_at > newest) {
            newest = past.rate_at;
            rate = past.rate;
        }
    }
    return (uint32_t) MIN(rate / (1000 * 1000), UINT32_MAX);
}
