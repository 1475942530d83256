/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <quickmig/lifecycle.h>
#include "base/secret.h"
#include "ops/op.h"
#include "pacemaker/cib.h"
#include "local-vm.h"
#include "engine/outage/share-outage.h"
#include "ops/lookup/vm-report.h"
#include "engine/definition/disk-sources.h"
#include "ops/remote/holder.h"

#define ACTION_MS 60000

void
qm__local_vm_clear(qm_local_vm *j)
{
    qm__engine_free(j->engine);
    qm__vm_ref_free(j->target);
    qm_vault_close(j->vault);
    qm__secret_free(j->xml);
}

bool
qm__local_vm_open(qm_local_vm *j, const char *vm, GError **error)
{
    if (!qm__vm_ref_find(j->ctx, vm, &j->target, error) ||
        !qm__this_node(&j->self, error) ||
        !qm__vm_ref_open(j->ctx, j->target, (uint16_t) j->self.id, &j->vault,
                         error) ||
        !qm_vault_read_record(j->vault, &j->record, error) ||
        !qm_vault_read_xml(j->vault, &j->xml, error))
        return false;
    j->info = *qm_vault_get_info(j->vault);
    return qm__xml_may_change(&j->record, &j->self, error);
}

bool
qm__local_vm_need_storage(const qm_local_vm *j, GError **error)
{
    g_autoptr(qm_mount) hung = qm__outage_of_vm(j->info.uuid, j->target->vault);

    return hung == NULL || qm__path_responds(hung->dir, error);
}

/* --- with the engine ----------------------------------------------------- */

static void
on_report(void *opaque, const char *step, const char *text)
{
    const qm_local_vm *j = opaque;

    qm__op_progress(j->ctx, "%s: %s", step, text);
}

bool
qm__local_vm_engine(qm_local_vm *j, const char *action, GError **error)
{
    const char *id = j->target->resource;
    qm_params params;

    if (id == NULL)
        return qm__refuse(error, "%s: name its resource, not its vault",
                          j->info.name);
    if (j->target->config == NULL &&
        !qm__cluster_config(id, qm__op_deadline(j->ctx), &j->target->config,
                            error))
        return false;
    g_clear_pointer(&j->vault, qm_vault_close);
    params = *qm__vm_params(j->target);
    params.vault = j->target->vault; /* as the caller opened it */
    j->engine = qm__engine_new(&(qm_engine_setup){.params = &params,
                                                  .action = action,
                                                  .resource = id,
                                                  .timeout_ms = ACTION_MS,
                                                  .report = on_report,
                                                  .report_opaque = j});
    return qm__engine_open(j->engine, error);
}

static bool
sync_running(qm_local_vm *j, GError **error)
{
    qm_engine *e;

    if (!qm__local_vm_engine(j, "edit", error))
        return false;
    e = j->engine;
    if (!qm__engine_lock(e, QM_BY_OTHER, qm__op_deadline(j->ctx), error) ||
        !qm__engine_read_record(e, error))
        return false;
    return qm__engine_record(e)->state != QM_STATE_RUNNING ||
           qm_lifecycle_owner(qm__engine_record(e), &j->self, false) !=
               QM_OWNER_SELF ||
           qm__sources_look(e, error);
}

void
qm__local_vm_sync(const qm_op_context *ctx, const qm_vm_ref *target)
{
    qm_op_context quiet = *ctx;
    g_auto(qm_local_vm) j = {.ctx = &quiet, .target = qm__vm_ref_copy(target)};
    g_autoptr(GError) why = NULL;
    g_auto(qm_local) note = {0};

    if (target->vault == NULL)
        return;
    quiet.callbacks = NULL;
    if (qm__local_read(target->vault, &note, NULL) && note.generation != 0 &&
        note.resource != NULL) {
        g_free(j.target->resource);
        j.target->resource = g_strdup(note.resource);
        if (!qm__this_node(&j.self, &why) || !sync_running(&j, &why))
            qm__op_warn(ctx, "cannot compare %s with libvirt's definition: %s",
                        note.name, why->message);
    } else {
        qm__holder_sync(&quiet, target);
    }
}
