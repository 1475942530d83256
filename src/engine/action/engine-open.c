/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Opens and closes the connections to cluster, vault and libvirt.
 */
#include "config.h"
#include "base/fail.h"
#include "base/log.h"
#include "base/patience.h"
#include "engine/state/definition-sync.h"
#include "engine/engine-private.h"
#include "engine/give-way.h"
#include "base/url.h"
#include "engine/outage/libvirt-outage.h"
#include "engine/migrate/transport.h"
#include "engine/definition/disk-sources.h"
#include "engine/state/copy-scheduler.h"
#include "engine/state/queue.h"

#define MOUNT_AT_MOST (10 * QM_S) /* it is being mounted at this moment */

qm_engine *
qm__engine_new(const qm_engine_setup *setup)
{
    qm_engine *e = g_new0(qm_engine, 1);

    e->params = *setup->params;
    e->action = setup->action;
    e->resource = setup->resource;
    e->began = setup->began != 0 ? setup->began : qm__now();
    e->report = setup->report;
    e->report_opaque = setup->report_opaque;
    e->urgent = setup->urgent;
    e->names_log = setup->names_log;
    e->routine = setup->routine;
    e->scheduled = setup->scheduled;
    qm__timeouts_for(setup->timeout_ms, e->began, &e->t);
    return e;
}

void
qm__engine_free(qm_engine *e)
{
    if (e == NULL)
        return;
    qm__engine_close(e);
    g_free(e);
}

/* The vault's CHAP secret, out of libvirt's secrets. */
static bool
fetch_vault_secret(qm_engine *e, GError **error)
{
    static const uint8_t nobody[QM_UUID_LEN];
    g_autoptr(qm_vm) vm = NULL;
    const char *name = qm__url_secret_name(e->url);
    int64_t deadline = qm__engine_call(e, e->t.end);

    if (e->url->user == NULL)
        return true;
    return qm__vm_open(e->params.hypervisor, nobody, deadline, &vm, error) &&
           qm__vm_secret(vm, name, deadline, &e->vault_secret, error);
}

static bool
open_vault(qm_engine *e, GError **error)
{
    qm_vault_params params = {
        .url = e->params.vault,
        .chap_secret = e->vault_secret,
        .node_id = (uint16_t) qm__cluster_self(e->cluster)->id,
    };
    int64_t deadline = qm__transport_ready_by(e, qm__engine_call(e, e->t.end));

    if (!qm_vault_open(&params, deadline, &e->vault, error))
        return false;
    qm__address_note(e->params.vault, qm__engine_uuid(e));
    return true;
}

/* Not for starts and moves: a guest may be waiting for those. */
static bool
open_and_copy_vault(qm_engine *e, GError **error)
{
    if (!open_vault(e, error))
        return false;
    if (qm__sources_are_due(e))
        qm__definition_sync(e->vault, e->resource);
    return true;
}

static bool
open_libvirt(qm_engine *e, GError **error)
{
    int64_t limit =
        e->routine ? qm__deadline_in(2 * QM_LIBVIRT_BRIEFLY) : e->t.end;

    if (!qm__vm_open(e->params.hypervisor, qm__engine_uuid(e),
                     qm__engine_call(e, MIN(limit, e->t.end)), &e->vm, error))
        return false;
    if (e->names_log)
        qm__log_set_context(qm_vault_get_info(e->vault)->name,
                            qm__cluster_self(e->cluster)->name);
    return true;
}

/* @known: of what answers there, see patience.h. */
static bool
patiently(qm_engine *e, bool known, bool (*step)(qm_engine *, GError **),
          GError **error)
{
    qm_patience patience = {.known = known,
                            .urgent = e->urgent,
                            .until = qm__transport_ready_by(e, e->t.storage)};
    int reported = -1;

    for (;;) {
        g_autoptr(GError) why = NULL;

        if (step(e, &why))
            return true;
        if (!qm__job_may_continue(e, NULL) ||
            !qm__patience_again(&patience, why))
            return qm__propagate(error, &why);
        if (why->code != reported)
            qm__engine_report(e, "open", "%s; trying again", why->message);
        reported = why->code;
    }
}

static bool
open_vault_patiently(qm_engine *e, GError **error)
{
    e->start.storage_failed =
        !patiently(e, qm__address_is_known(e->params.vault), open_vault, error);
    return !e->start.storage_failed;
}

bool
qm__engine_open(qm_engine *e, GError **error)
{
    return qm_url_parse(e->params.vault, &e->url, error) &&
           qm__engine_need_cluster(e, error) &&
           qm__engine_recall_mount(e, error) &&
           qm__engine_need_mount(e, 0, error) && fetch_vault_secret(e, error) &&
           open_and_copy_vault(e, error) && open_libvirt(e, error);
}

bool
qm__engine_open_patiently(qm_engine *e, GError **error)
{
    return qm_url_parse(e->params.vault, &e->url, error) &&
           patiently(e, false, qm__engine_need_cluster, error) &&
           patiently(e, false, qm__engine_find_mount, error) &&
           qm__engine_need_mount(
               e, MIN(qm__deadline_in(MOUNT_AT_MOST), e->t.storage), error) &&
           patiently(e, false, fetch_vault_secret, error) &&
           open_vault_patiently(e, error) &&
           patiently(e, false, open_libvirt, error);
}

static void
end_jobs(qm_engine *e)
{
    g_clear_pointer(&e->save.live, qm__live_free);
    g_clear_pointer(&e->migration.link, qm__link_free);
    g_clear_pointer(&e->save.written, qm__image_writer_free);
    g_clear_pointer(&e->save.nodes, g_array_unref);
    e->save.old_node = NULL;
    g_clear_pointer(&e->migration.hints, qm__hints_free);
    g_clear_pointer(&e->migration.purpose, g_free);
    g_clear_pointer(&e->save.ticket, qm__ticket_free);
    g_clear_pointer(&e->start.fitted, g_free);
    g_clear_pointer(&e->start.firmware_doubt, g_free);
    g_clear_pointer(&e->job.turn, qm__turn_end);
    g_clear_error(&e->job.failover);
}

void
qm__engine_close(qm_engine *e)
{
    end_jobs(e);
    g_clear_pointer(&e->lock, qm__lock_release);
    g_clear_pointer(&e->vm, qm__vm_close);
    g_clear_pointer(&e->vault, qm_vault_close);
    g_clear_pointer(&e->cluster, qm__cluster_close);
    g_clear_pointer(&e->recalls, g_ptr_array_unref);
    g_clear_pointer(&e->open_disks, g_hash_table_unref);
    g_datalist_clear(&e->volume_paths);
    g_strfreev(e->reset_files);
    g_clear_pointer(&e->disk_notes, g_array_unref);
    g_clear_pointer(&e->dom, qm__domxml_free);
    g_clear_pointer(&e->sources, qm__source_note_free);
    g_clear_pointer(&e->url, qm_url_free);
    g_clear_pointer(&e->vault_secret, qm__secret_free);
    g_clear_pointer(&e->image_key, qm__image_key_free);
    g_clear_pointer(&e->mount, g_free);
    g_clear_pointer(&e->mounted_by, g_free);
    g_clear_pointer(&e->xml, g_free);
    g_clear_pointer(&e->gone_why, g_free);
}
