/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What every step of an action uses: its deadlines, its report, and the record
 * and XML that are read once.  Nothing here calls another part of the engine.
 */
#include "config.h"
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include "base/fail.h"
#include "engine-private.h"
#include "base/crash.h"
#include "base/strv.h"

bool
qm__engine_has(const qm_engine *e, qm_engine_flag flag)
{
    return (flag == QM_ENGINE_HAS_CLUSTER && e->cluster != NULL) ||
           (flag == QM_ENGINE_UNMOUNTED && e->unmounted) ||
           (flag == QM_ENGINE_RESTORED && e->start.restored) ||
           (flag == QM_ENGINE_TOO_LATE && e->job.late) ||
           (flag == QM_ENGINE_WAS_RUNNING && e->start.found);
}

bool
qm__engine_node(qm_engine *e, const char *name, qm_node *ret, GError **error)
{
    return qm__cluster_node(e->cluster, name, ret, error);
}

bool
qm__engine_read_record(qm_engine *e, GError **error)
{
    return qm_vault_read_record(e->vault, &e->record, error);
}

const qm_record *
qm__engine_record(const qm_engine *e)
{
    return &e->record;
}

bool
qm__engine_is_saved(const qm_engine *e)
{
    return e->record.state == QM_STATE_SAVED ||
           e->record.state == QM_STATE_RESTORING;
}

int64_t
qm__engine_pause(const qm_engine *e)
{
    return e->pause_us;
}

const qm_timeouts *
qm__engine_timeouts(const qm_engine *e)
{
    return &e->t;
}

void
qm__engine_wait_for_storage(qm_engine *e, int64_t deadline)
{
    e->t.storage = deadline;
}

void
qm__engine_restart_timeout(qm_engine *e, int64_t timeout_ms)
{
    e->began = qm__now();
    qm__timeouts_for(timeout_ms, e->began, &e->t);
}

void
qm__engine_set_mode(qm_engine *e, qm_mode mode)
{
    e->params.mode = mode;
}

void
qm__engine_set_lock(qm_engine *e, qm_lock *lock)
{
    g_clear_pointer(&e->lock, qm__lock_release);
    e->lock = lock;
}

const uint8_t *
qm__engine_uuid(const qm_engine *e)
{
    return qm_vault_get_info(e->vault)->uuid;
}

int64_t
qm__engine_call(const qm_engine *e, int64_t limit)
{
    return MIN(limit, qm__deadline_in(e->t.call));
}

bool
qm__engine_state(qm_engine *e, qm_vm_state *ret, GError **error)
{
    return qm__vm_get_state(e->vm, qm__engine_call(e, e->t.end), ret, error);
}

qm_owner
qm__engine_owner(const qm_engine *e)
{
    return qm_lifecycle_owner(&e->record, qm__cluster_self(e->cluster), false);
}

int64_t
qm__engine_half(const qm_engine *e)
{
    return qm__deadline_in(qm__remaining(e->t.end) / 2);
}

int64_t
qm__engine_storage(const qm_engine *e)
{
    return MAX(e->t.storage, qm__engine_call(e, qm__engine_half(e)));
}

void
qm__engine_report(qm_engine *e, const char *step, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list args;

    if (e->report == NULL)
        return;
    va_start(args, format);
    text = g_strdup_vprintf(format, args);
    va_end(args);
    e->report(e->report_opaque, step, text);
}

bool
qm__engine_reconnect(qm_engine *e, const uint8_t *uuid, GError **error)
{
    int64_t slow = qm__deadline_in(QM_LIBVIRT_HANGS);
    g_autoptr(qm_vm) vm = NULL;
    bool ok = qm__vm_open(e->params.hypervisor, uuid,
                          qm__engine_call(e, e->t.end), &vm, error);

    e->libvirt_was_away |= !ok || qm__passed(slow);
    if (!ok)
        return false;
    qm__vm_close(e->vm);
    e->vm = g_steal_pointer(&vm);
    return true;
}

/* Disks that have left their gates. */
static void
count_ungated(qm_engine *e)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        if (qm__disks_find(e->sources->disks, disk->target) == NULL &&
            !qm__strv_has(e->sources->ungated, disk->target))
            continue;
        e->dom->n_disks++;
        e->dom->plain_disks = false;
    }
}

/* A damaged note must not fail the monitor of a VM that runs. */
static bool
read_sources(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;

    g_clear_pointer(&e->sources, qm__source_note_free);
    if (!qm__source_note_read(e->vault, &e->sources, &why)) {
        if (!g_error_matches(why, QM_ERROR, QM_ERROR_CORRUPT) &&
            !g_error_matches(why, QM_ERROR, QM_ERROR_FORMAT))
            return qm__propagate(error, &why);
        e->sources = qm__source_note_new();
    }
    count_ungated(e);
    e->dom->memory = MAX(e->dom->memory, e->sources->memory);
    return true;
}

bool
qm__engine_need_xml(qm_engine *e, GError **error)
{
    g_autofree char *xml = NULL;
    g_autoptr(qm_domxml) dom = NULL;

    if (e->dom != NULL)
        return true;
    if (!qm_vault_read_xml(e->vault, &xml, error) ||
        !qm__domxml_parse(xml, &dom, error))
        return false;
    if (memcmp(dom->uuid, qm__engine_uuid(e), QM_UUID_LEN) != 0)
        return qm__fail(error, QM_ERROR_MISMATCH,
                        "vault %s: its domain XML belongs to another VM",
                        qm_vault_get_url(e->vault));
    e->xml = g_steal_pointer(&xml);
    e->dom = g_steal_pointer(&dom);
    if (read_sources(e, error))
        return true;
    g_clear_pointer(&e->dom, qm__domxml_free);
    g_clear_pointer(&e->xml, g_free);
    return false;
}

bool
qm__sources_reload(qm_engine *e, GError **error)
{
    g_clear_pointer(&e->dom, qm__domxml_free);
    g_clear_pointer(&e->xml, g_free);
    return qm__engine_need_xml(e, error);
}

bool
qm__engine_disks(qm_engine *e, qm_disk_scope scope, GPtrArray **ret_layers,
                 GError **error)
{
    return qm__engine_need_xml(e, error) &&
           qm__vm_disks(e->xml, e->sources, scope, ret_layers, error);
}

qm_disk_host
qm__engine_disk_host(const qm_engine *e, int64_t limit)
{
    return qm__disk_host(e->params.hypervisor, qm__engine_call(e, limit));
}

void
qm__take_edited_xml(char **xml, char *next)
{
    if (next == NULL)
        return;
    qm__secret_free(*xml);
    *xml = next;
}

bool
qm__disks_all_gated(const qm_engine *e)
{
    return e->dom->n_disks == e->dom->disks->len;
}

bool
qm__disk_is_direct(const qm_engine *e, const char *target)
{
    return e->sources != NULL && e->sources->looked == e->record.generation &&
           qm__strv_has(e->sources->ungated, target);
}

bool
qm__engine_note(qm_engine *e, uint64_t generation, GError **error)
{
    g_auto(qm_local)
        note = {.generation = generation, .teardown = e->dom->teardown};
    guint n = e->dom->disks->len;
    bool ok;

    memcpy(note.uuid, qm__engine_uuid(e), QM_UUID_LEN);
    g_strlcpy(note.name, qm_vault_get_info(e->vault)->name, sizeof note.name);
    note.resource = g_strdup(e->resource);
    note.image_secret = g_strdup(e->params.image_secret);
    note.mount = g_strdup(e->mount);
    note.disks = g_new0(char *, n + 1);
    for (guint i = 0; i < n; i++) {
        const qm_disk *disk = g_ptr_array_index(e->dom->disks, i);

        note.disks[i] = g_strdup(disk->target);
    }
    ok = qm__local_write(qm_vault_get_url(e->vault), &note, error);
    QM_CRASH_POINT(generation == 0 ? "noted-begin" : "noted");
    return ok;
}

void
qm__engine_reserve_teardown(qm_engine *e)
{
    g_auto(qm_local) note = {0};

    if (qm__local_read(e->params.vault, &note, NULL))
        qm__timeouts_reserve(&e->t, note.teardown);
    if (e->dom != NULL)
        qm__timeouts_reserve(&e->t, e->dom->teardown);
}

#define SEEN "seen" /* note: when a monitor read the vault */

void
qm__engine_seen(qm_engine *e)
{
    /* Without it the next monitor reads the vault, too. */
    (void) qm__note_stamp(qm__engine_uuid(e), SEEN, NULL);
}

int64_t
qm__seen_ago(const uint8_t *uuid)
{
    return qm__note_age(uuid, SEEN);
}

bool
qm__engine_need_cluster(qm_engine *e, GError **error)
{
    return e->cluster != NULL ||
           qm__cluster_open(qm__engine_call(e, e->t.end), &e->cluster, error);
}
