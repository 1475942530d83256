/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <quickmig/lifecycle.h>
#include "op.h"
#include "pacemaker/cib.h"
#include "local-vm.h"
#include "xml-change.h"

#define ACTION_MS 60000

void
qm__local_vm_clear(qm_local_vm *j)
{
    qm__engine_free(j->engine);
    qm__vm_ref_free(j->target);
    qm_vault_close(j->vault);
    g_free(j->xml);
    qm__given_free(j->given);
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
    const char *id = j->target->resource, *limit;
    qm_params params = {0};

    if (id == NULL)
        return qm__refuse(error, "%s: name its resource, not its vault",
                          j->info.name);
    if (!qm__cluster_given(NULL, qm__op_deadline(j->ctx), NULL, &j->given,
                           error))
        return false;
    g_clear_pointer(&j->vault, qm_vault_close);
    limit = qm__given_get(j->given, id, "reconnect_limit");
    params.vault = j->target->vault;
    params.hypervisor = j->target->hypervisor;
    params.allow_unfenced = j->target->unfenced;
    params.reserve_disks =
        g_strcmp0(qm__given_get(j->given, id, "reserve_disks"), "true") == 0;
    params.reconnect_limit_s =
        limit != NULL ? (unsigned) g_ascii_strtoull(limit, NULL, 10) : 0;
    params.image_secret = qm__given_get(j->given, id, "image_secret");
    j->engine = qm__engine_new(&(qm_engine_setup){.params = &params,
                                                  .action = action,
                                                  .resource = id,
                                                  .timeout_ms = ACTION_MS,
                                                  .report = on_report,
                                                  .report_opaque = j});
    return qm__engine_open(j->engine, error);
}
