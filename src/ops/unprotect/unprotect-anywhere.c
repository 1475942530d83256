/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/each.h"
#include "ops/resource/storage-deps.h"
#include "ops/registry.h"
#include "leftovers.h"
#include "unprotect-running.h"

/* Its constraints had Pacemaker stop the VM first. */
static GStrv
warn_of_storage(const qm_op_context *ctx, const qm_unprotect_result *r)
{
    g_autoptr(GStrvBuilder) ids = g_strv_builder_new();

    QM_EACH_IN (const qm_storage_dep, t, r->ties) {
        qm__op_warn(
            ctx,
            "disks of %s are on the %s, and Pacemaker can still stop or "
            "move that (resource %s).  Outside of the cluster nothing "
            "stops the VM before: shut it down yourself first",
            r->info.name, t->text, t->id);
        g_strv_builder_add(ids, t->id);
    }
    return g_strv_builder_end(ids);
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_unprotect_request *request = in;
    g_autoptr(qm_op_entry) entry =
        request->dry_run ? NULL : qm__op_register("unprotect", request->vm);
    g_auto(qm_unprotect_result) r = {0};
    qm_unprotected *ret = out;

    if (!request->dry_run &&
        !qm__hand_back_finish(ctx, request->vm, ret, error))
        return false;
    if (ret->resource != NULL) {
        ret->leftovers = qm__leftovers(ctx, NULL);
        return true;
    }
    if (!qm__op_unprotect(ctx, request, &r, error))
        return false;
    *ret = (qm_unprotected){
        .vm = g_strdup(r.info.name),
        .resource = g_strdup(r.target->resource),
        .node = g_strdup(r.self.name),
        .vault = g_strdup(r.target->vault),
        .config = r.before != NULL ? g_strdup(r.before->config) : NULL,
        .constraints = g_strdupv(r.own),
        .storage = warn_of_storage(ctx, &r),
        .running = r.running,
        .handover = r.handover,
        .started = r.started};
    if (!request->dry_run)
        ret->leftovers = qm__leftovers(ctx, ret->vault);
    memcpy(ret->uuid, r.info.uuid, QM_UUID_LEN);
    return true;
}

const qm_remote_op qm__remote_unprotect = {
    .name = "unprotect",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_unprotect_request, vm),
                         QM_FIELD(PLAIN, qm_unprotect_request, restart),
                         QM_FIELD(PLAIN, qm_unprotect_request, stopped),
                         QM_FIELD(PLAIN, qm_unprotect_request, dry_run)),
    .result = QM_FIELDS(QM_FIELD(TEXT, qm_unprotected, vm),
                        QM_FIELD(TEXT, qm_unprotected, resource),
                        QM_FIELD(TEXT, qm_unprotected, node),
                        QM_FIELD(TEXT, qm_unprotected, vault),
                        QM_FIELD(PLAIN, qm_unprotected, uuid),
                        QM_FIELD(TEXT, qm_unprotected, config),
                        QM_FIELD(LIST, qm_unprotected, constraints),
                        QM_FIELD(LIST, qm_unprotected, storage),
                        QM_FIELD(LIST, qm_unprotected, leftovers),
                        QM_FIELD(PLAIN, qm_unprotected, running),
                        QM_FIELDS_HANDOVER(qm_unprotected),
                        QM_FIELD(PLAIN, qm_unprotected, started)),
    .request_size = sizeof(qm_unprotect_request),
    .result_size = sizeof(qm_unprotected),
};
