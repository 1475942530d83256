/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "explain.h"
#include "pacemaker/cib.h"
#include "blocker.h"
#include "outage.h"

qm_blocker *
qm__blocker_query(const qm_op_context *ctx)
{
    qm_blocker *blocker = NULL;
    qm_snapshot snapshot;

    if (qm__snapshot_read(ctx, &snapshot, NULL))
        blocker = qm__blocker_of_cluster(snapshot.cib, snapshot.monitor);
    qm__snapshot_clear(&snapshot);
    return blocker;
}

void
qm__blocker_prefix(const qm_op_context *ctx, GError **error)
{
    g_autoptr(qm_blocker) blocker = NULL;

    if (error != NULL && (g_error_matches(*error, QM_ERROR, QM_ERROR_TIMEOUT) ||
                          g_error_matches(*error, QM_ERROR, QM_ERROR_IO)))
        blocker = qm__blocker_query(ctx);
    if (blocker != NULL)
        g_prefix_error(error, "%s: ", blocker->text);
}

/* For a VM that has no outage. */
static const char *
why_unwanted(const qm_op_context *ctx, const char *resource)
{
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r;
    const char *role;

    if (resource == NULL || !qm__op_cib(ctx, &cib, NULL))
        return NULL;
    r = qm__cib_primitive(cib, resource);
    if (r == NULL)
        return "its resource was deleted meanwhile";
    role = qm__cib_meta(cib, r, "target-role");
    return role != NULL && g_ascii_strcasecmp(role, "Stopped") == 0
               ? "it was stopped meanwhile (target-role=Stopped)"
               : NULL;
}

bool
qm__refuse_down(const qm_op_context *ctx, const qm_vm_ref *vm, const char *name,
                GError **error)
{
    g_autoptr(GPtrArray) reports =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__vm_report_free);
    g_autofree char *why = NULL, *fix = NULL;
    qm_vm_status status = {0};
    qm_snapshot snapshot;

    g_ptr_array_add(reports, qm__vm_report_new(qm__vm_ref_copy(vm)));
    qm__vm_reports_read(ctx, reports);
    if (qm__snapshot_read(ctx, &snapshot, NULL)) {
        qm__snapshot_add_reports(ctx, &snapshot);
        qm__vm_status_read(&snapshot, reports->pdata[0], qm__op_deadline(ctx),
                           &status);
    }
    if (status.down != NULL) {
        why = qm__outage_text(status.down);
        fix = qm__outage_fix(status.down);
    }
    qm__vm_status_clear(&status);
    qm__snapshot_clear(&snapshot);
    if (why == NULL)
        return qm__refuse(error, "%s does not start: %s", name,
                          why_unwanted(ctx, vm->resource)
                              ?: "see crm_mon -1rf");
    return qm__refuse(error, "%s does not start: %s. Fix: %s", name, why, fix);
}

bool
qm__refuse_unmanaged(const qm_op_context *ctx, const char *name, GError **error)
{
    g_autoptr(qm_blocker) blocker = qm__blocker_query(ctx);

    if (blocker != NULL && blocker->kind == QM_BLOCKER_MAINTENANCE)
        return qm__refuse(error,
                          "Pacemaker does not manage %s now: %s. Fix: %s", name,
                          blocker->text, blocker->fix);
    return qm__refuse(
        error,
        "Pacemaker does not manage %s now: it has is-managed=false, or it or "
        "its node is in maintenance mode",
        name);
}
