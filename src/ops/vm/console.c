/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "console.h"
#include "virt/vm-console.h"
#include "ops/remote/local-vm.h"
#include "ops/lookup/vm-report.h"
#include "ops/remote/holder.h"

#define READ_MS  100
#define RETRY_MS 500

typedef struct {
    bool connected;
    bool taken; /* by another client: the guest still runs on that node */
} session;

static bool
relay(const qm_local_vm *j, bool force, session *ret, GError **error)
{
    const qm_op_context *ctx = j->ctx;
    g_autoptr(qm_console) console = NULL;
    g_autoptr(qm_vm) vm = NULL;
    qm_vm_state state;
    char data[1024];
    size_t n = 0;

    if (!qm__vm_open(j->target->hypervisor, j->info.uuid, qm__op_deadline(ctx),
                     &vm, error) ||
        !qm__console_open(vm, force, ctx->callbacks->write_console, ctx->opaque,
                          &console, error))
        return false;
    ret->connected = true;
    qm__op_progress(ctx, "Connected to %s on %s; Ctrl-] ends it", j->info.name,
                    j->self.name);
    while (qm__console_write(console, data, n) &&
           (n > 0 || !qm__op_cancelled(ctx)))
        n = ctx->callbacks->read_console(ctx->opaque, data, sizeof data,
                                         READ_MS);
    g_clear_pointer(&console, qm__console_close);
    ret->taken = !qm__op_cancelled(ctx) &&
                 qm__vm_get_state(vm, qm__op_deadline(ctx), &state, NULL) &&
                 state == QM_VM_RUNNING;
    return true;
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_console_request *request = in;
    g_auto(qm_local_vm) j = {.ctx = ctx};
    bool ok = qm__local_vm_open(&j, request->vm, error) ||
              (j.xml != NULL && j.record.state == QM_STATE_SAVED);

    g_clear_pointer(&j.vault, qm_vault_close);
    if (ok && j.record.state != QM_STATE_RUNNING) {
        g_clear_error(error);
        ok = qm__refuse(error, "%s does not run", j.info.name);
    }
    return ok && relay(&j, request->force, out, error);
}

const qm_remote_op qm__remote_console = {
    .name = "console",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_console_request, vm),
                         QM_FIELD(PLAIN, qm_console_request, force)),
    .result = QM_FIELDS(QM_FIELD(PLAIN, session, connected),
                        QM_FIELD(PLAIN, session, taken)),
    .request_size = sizeof(qm_console_request),
    .result_size = sizeof(session),
    .flags = QM_REMOTE_CONSOLE,
};

bool
qm__op_console(const qm_op_context *ctx, const qm_console_request *request,
               GError **error)
{
    qm_console_request again = *request;
    bool first = true;

    for (; !qm__op_cancelled(ctx); first = false) {
        g_autoptr(GError) why = NULL;
        char dropped[256];
        session s;

        if (!qm__remote_run(ctx, &qm__remote_console, again.vm, &again, &s,
                            &why) &&
            first && why->code != QM_ERROR_LOST)
            return qm__propagate(error, &why);
        again.force = false;
        if (qm__op_cancelled(ctx))
            break;
        if (s.connected || (why != NULL && why->code == QM_ERROR_LOST))
            qm__op_progress(
                ctx, s.taken ? "Disconnected; waiting until the console is free"
                             : "Disconnected; waiting until the VM runs again");
        (void) ctx->callbacks->read_console(ctx->opaque, dropped,
                                            sizeof dropped, RETRY_MS);
    }
    return true;
}

bool
qm__op_uri(const qm_op_context *ctx, const char *vm, const char *transport,
           char **ret_uri, char **ret_node, GError **error)
{
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autofree char *node = NULL;
    const char *local, *path;
    qm_node self;

    if (!qm__vm_ref_find(ctx, vm, &ref, error) || !qm__this_node(&self, error))
        return false;
    node = qm__active_node(ctx, ref->resource);
    if (node == NULL && !qm__op_hold(ctx, vm, &node, error))
        return false;
    local = ref->hypervisor != NULL ? ref->hypervisor : "qemu:///system";
    path = strstr(local, ":///");
    if (path == NULL ||
        (transport == NULL && g_ascii_strcasecmp(node, self.name) == 0))
        *ret_uri = g_strdup(local);
    else
        *ret_uri = g_strdup_printf("qemu+%s://%s%s",
                                   transport != NULL ? transport : "ssh", node,
                                   path + strlen("://"));
    *ret_node = g_steal_pointer(&node);
    return true;
}
