/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "holder.h"
#include <string.h>
#include "engine/action/idle-copy.h"
#include "engine/engine.h"
#include "ops/lookup/remote-vault.h"
#include "ops/lookup/vm-report.h"
#include "ops/remote/local-vm.h"
#include "pacemaker/cib.h"
#include "vault/source-note.h"

typedef struct {
    const char *vm; /* NULL: only remove the copy */
    bool claim;
    uint8_t uuid[QM_UUID_LEN];
} request;

/* --- on the holder ------------------------------------------------------- */

bool
qm__hold_here(const qm_op_context *ctx, const qm_vm_ref *ref, bool claim,
              GError **error)
{
    g_auto(qm_local_vm) j = {.ctx = ctx, .target = qm__vm_ref_copy(ref)};

    if (!qm__local_vm_engine(&j, "define", error) ||
        !qm__engine_lock(j.engine, QM_BY_OTHER, qm__op_deadline(ctx), error) ||
        !qm__engine_read_record(j.engine, error))
        return false;
    if (qm__idle_exists(qm__engine_uuid(j.engine)))
        qm__idle_sync(j.engine);
    if (!claim || qm__idle_exists(qm__engine_uuid(j.engine)))
        return true;
    return qm__idle_claim(j.engine, error) &&
           (qm__idle_exists(qm__engine_uuid(j.engine)) ||
            qm__refuse(error, "%s cannot be defined in libvirt",
                       ref->resource));
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const request *r = in;
    g_autoptr(qm_vm_ref) ref = NULL;

    if (r->vm == NULL) {
        qm__idle_discard(r->uuid, ctx->connect);
        return true;
    }
    return qm__vm_ref_find(ctx, r->vm, &ref, error) &&
           qm__hold_here(ctx, ref, r->claim, error);
}

const qm_remote_op qm__remote_hold = {
    .name = "define",
    .run = run_here,
    .request =
        QM_FIELDS(QM_FIELD(TEXT, request, vm), QM_FIELD(PLAIN, request, claim),
                  QM_FIELD(PLAIN, request, uuid)),
    .result = (const qm_field[]){{0}},
    .request_size = sizeof(request),
    .result_size = 1,
};

/* --- which node ---------------------------------------------------------- */

bool
qm__can_hold(const qm_told *told, const char *node)
{
    return node != NULL && qm__told_is_online(told, node) &&
           qm__told_has_daemon(told, node);
}

static bool
read_holder(const qm_op_context *ctx, const qm_vm_ref *ref,
            qm_record *ret_record, char **ret_holder, uint8_t *ret_uuid)
{
    g_autoptr(qm_source_note) note = NULL;
    g_autoptr(qm_vault) vault = NULL;

    if (!qm__vm_ref_open(ctx, ref, 0, &vault, NULL) ||
        !qm_vault_read_record(vault, ret_record, NULL) ||
        !qm__source_note_read(vault, &note, NULL))
        return false;
    *ret_holder = g_strdup(qm__idle_holder(ret_record, note));
    memcpy(ret_uuid, qm_vault_get_info(vault)->uuid, QM_UUID_LEN);
    return true;
}

char *
qm__choose_holder(const qm_op_context *ctx, const qm_vm_ref *ref,
                  const qm_told *told, qm_record *ret_record)
{
    g_autofree char *holder = NULL;
    const char *any = NULL;
    uint8_t uuid[QM_UUID_LEN];

    if (!read_holder(ctx, ref, ret_record, &holder, uuid))
        return NULL;
    if (qm__can_hold(told, holder))
        return g_steal_pointer(&holder);
    if (qm__can_hold(told, ret_record->owner.name))
        return g_strdup(ret_record->owner.name);
    QM_EACH_STRING (n, qm__told_nodes(told)) {
        bool doubt;

        if (qm__can_hold(told, n) &&
            qm__told_reason(told, n, ref->resource, &doubt) == NULL)
            return g_strdup(n);
        if (qm__can_hold(told, n) && any == NULL)
            any = n;
    }
    return g_strdup(any);
}

/* Whatever fails here fails again in the operation, which reports it. */
char *
qm__data_node(const qm_op_context *ctx, const char *vm)
{
    g_autoptr(qm_remote_vault) away = NULL;
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(qm_told) told = NULL;
    g_autoptr(qm_cib) cib = NULL;
    g_autofree char *holder = NULL;
    qm_record record = {0};

    if (!qm__vm_ref_find(ctx, vm, &ref, NULL) || ref->vault == NULL ||
        ref->resource == NULL)
        return NULL;
    away = qm__remote_vault_find(ctx, ref->resource, ref->vault);
    if (away != NULL)
        return g_strdup(away->node);
    if (!qm__op_cib(ctx, &cib, NULL))
        return NULL;
    told = qm__told_read(cib);
    holder = qm__choose_holder(ctx, ref, told, &record);
    return holder == NULL || qm__has_owner(&record)
               ? qm__active_node(ctx, ref->resource)
               : g_steal_pointer(&holder);
}

bool
qm__data_run(const qm_op_context *ctx, const qm_remote_op *op, const char *vm,
             const void *in, void *ret, GError **error)
{
    g_autofree char *node = qm__data_node(ctx, vm);

    return qm__remote_run_on(ctx, op, node, in, ret, error);
}

/* --- from any node ------------------------------------------------------- */

bool
qm__op_hold(const qm_op_context *ctx, const char *vm, char **ret_node,
            GError **error)
{
    g_autofree char *node = qm__data_node(ctx, vm);
    char none;

    if (node == NULL)
        return qm__refuse(
            error,
            "%s does not run, and no node's quickmigd can define it in libvirt",
            vm);
    if (!qm__remote_run_on(ctx, &qm__remote_hold, node,
                           &(request){.vm = vm, .claim = true}, &none, error))
        return false;
    *ret_node = g_steal_pointer(&node);
    return true;
}

/* If this fails, the holder's quickmigd does the same a little later. */
static void
ask_holder(const qm_op_context *ctx, const qm_vm_ref *ref, const char *resource)
{
    g_autofree char *holder = NULL;
    request r = {.vm = resource};
    qm_record record;
    char none;

    if (read_holder(ctx, ref, &record, &holder, r.uuid) && holder != NULL)
        (void) qm__remote_run_on(ctx, &qm__remote_hold, holder, &r, &none,
                                 NULL);
}

void
qm__holder_sync(const qm_op_context *ctx, const qm_vm_ref *ref)
{
    if (ref->resource != NULL)
        ask_holder(ctx, ref, ref->resource);
}

void
qm__holder_release(const qm_op_context *ctx, const qm_vm_ref *ref)
{
    ask_holder(ctx, ref, NULL);
}
