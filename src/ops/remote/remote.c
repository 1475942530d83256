/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The caller's side.  A request is never repeated: if the connection breaks,
 * the outcome is reported as unknown.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "engine/local.h"
#include "pacemaker/cluster.h"
#include "pacemaker/placement.h"
#include "remote.h"
#include "ops/lookup/vm-report.h"
#include "pacemaker/read-cache.h"

#define WAIT_MS         200
#define CONSOLE_WAIT_MS 15
#define CONNECT_WITHIN                                                         \
    (20 * QM_S) /* at least: keys may have to be published                     \
                 */

const qm_field *const qm__context_fields =
    QM_FIELDS(QM_FIELD(PLAIN, qm_op_context, timeout),
              QM_FIELD(PLAIN, qm_op_context, move_timeout),
              QM_FIELD(TEXT, qm_op_context, connect));

void
qm__remote_send(qm_channel *channel, const char *kind, GVariant *value)
{
    qm__channel_send(channel, g_variant_new("(sv)", kind, value));
}

GVariant *
qm__remote_value(GVariant *message, const char *kind, const char *type)
{
    g_autoptr(GVariant) value = NULL;
    const char *is;

    if (message == NULL ||
        !g_variant_is_of_type(message, G_VARIANT_TYPE("(sv)")))
        return NULL;
    g_variant_get(message, "(&sv)", &is, &value);
    return strcmp(is, kind) == 0 &&
                   g_variant_is_of_type(value, G_VARIANT_TYPE(type))
               ? g_steal_pointer(&value)
               : NULL;
}

/* --- the call ------------------------------------------------------------ */

static void
handle_event(const qm_op_context *ctx, qm_channel *channel, GVariant *message)
{
    g_autoptr(GVariant) v = NULL;

    if ((v = qm__remote_value(message, "progress", "ay")) != NULL)
        qm__op_progress(ctx, "%s", g_variant_get_bytestring(v));
    else if ((v = qm__remote_value(message, "warning", "ay")) != NULL)
        qm__op_warn(ctx, "%s", g_variant_get_bytestring(v));
    else if ((v = qm__remote_value(message, "changes", "()")) != NULL)
        qm__op_begin_changes(ctx);
    else if ((v = qm__remote_value(message, "confirm", "ay")) != NULL)
        qm__remote_send(channel, "answer",
                        g_variant_new_uint32(
                            qm__op_confirm(ctx, g_variant_get_bytestring(v))));
    else if ((v = qm__remote_value(message, "output", "ay")) != NULL &&
             ctx->callbacks != NULL && ctx->callbacks->write_console != NULL)
        ctx->callbacks->write_console(ctx->opaque, g_variant_get_data(v),
                                      g_variant_get_size(v));
}

static void
send_input(const qm_op_context *ctx, qm_channel *channel)
{
    char data[1024];
    size_t n = ctx->callbacks->read_console(ctx->opaque, data, sizeof data, 0);

    if (n > 0)
        qm__remote_send(
            channel, "input",
            g_variant_new_fixed_array(G_VARIANT_TYPE_BYTE, data, n, 1));
}

static bool
take_result(const qm_remote_op *op, GVariant *done, void *ret, GError **error)
{
    g_autoptr(GVariant) result = NULL;
    const char *message;
    gboolean usage;
    int code;

    g_variant_get(done, "(@a{sv}bi^&ay)", &result, &usage, &code, &message);
    (void) qm__fields_unpack(op->result, result, ret, NULL); /* may be newer */
    if (*message != '\0')
        g_set_error_literal(error, usage ? QM_USAGE_ERROR : QM_ERROR, code,
                            message);
    return *message == '\0';
}

/* NULL: the connection broke, or the time is up. */
static GVariant *
await_result(const qm_op_context *ctx, const qm_remote_op *op,
             qm_channel *channel)
{
    bool console = op->flags & QM_REMOTE_CONSOLE;
    int64_t deadline =
        op->timeout_s != 0 ? qm__deadline_in(op->timeout_s * QM_S) : INT64_MAX;
    int cancels = 0;

    while (!qm__channel_lost(channel) && !qm__passed(deadline)) {
        g_autoptr(GVariant) message =
            qm__channel_receive(channel, console ? CONSOLE_WAIT_MS : WAIT_MS);
        GVariant *done = qm__remote_value(message, "done", "(a{sv}biay)");

        qm__read_cache_flush(); /* the other node may change the cluster */
        if (done != NULL)
            return done;
        handle_event(ctx, channel, message);
        if (console)
            send_input(ctx, channel);
        if (cancels < qm__op_cancelled(ctx) + qm__op_abandoned(ctx))
            qm__remote_send(channel, "cancel",
                            g_variant_new_boolean(cancels++));
    }
    return NULL;
}

qm_channel *
qm__remote_begin(const qm_op_context *ctx, const qm_remote_op *op,
                 uint32_t node, const void *request, GError **error)
{
    int64_t deadline =
        MAX(qm__op_deadline(ctx), qm__deadline_in(CONNECT_WITHIN));
    qm_channel *channel;

    if (!qm__channel_call(node, deadline, &channel, error))
        return NULL;
    qm__remote_send(channel, "run",
                    g_variant_new("(s@a{sv}@a{sv})", op->name,
                                  qm__fields_pack(qm__context_fields, ctx),
                                  qm__fields_pack(op->request, request)));
    return channel;
}

bool
qm__remote_end(const qm_op_context *ctx, const qm_remote_op *op,
               qm_channel *channel, void *ret, GError **error)
{
    g_autoptr(GVariant) done = await_result(ctx, op, channel);

    return done != NULL ? take_result(op, done, ret, error)
                        : qm__fail(error, QM_ERROR_LOST, "it does not answer");
}

/* The node may be dead, and recovery must not depend on it.  Every operation
 * refuses by itself what only the VM's node may do. */
static bool
run_instead(const qm_op_context *ctx, const qm_remote_op *op,
            const qm_node *node, const GError *why, const void *request,
            void *ret, GError **error)
{
    if (op->run(ctx, request, ret, error))
        return true;
    return qm__fail_prefixed(
        error, "cannot pass %s to %s (%s), and on this node: ", op->name,
        node->name, why->message);
}

static bool
call(const qm_op_context *ctx, const qm_remote_op *op, const qm_node *node,
     const void *request, void *ret, GError **error)
{
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_channel) channel =
        qm__remote_begin(ctx, op, node->id, request, &why);
    g_autoptr(GVariant) done = NULL;

    if (channel == NULL)
        return run_instead(ctx, op, node, why, request, ret, error);
    done = await_result(ctx, op, channel);
    if (done != NULL)
        return take_result(op, done, ret, error);
    return qm__fail(error, QM_ERROR_LOST,
                    "lost the connection to %s during %s, so its outcome is "
                    "unknown: see quickmig history",
                    node->name, op->name);
}

bool
qm__remote_run_on(const qm_op_context *ctx, const qm_remote_op *op,
                  const char *node, const void *request, void *ret,
                  GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;
    qm_node other;
    bool remote = node != NULL &&
                  qm__cluster_open(qm__op_deadline(ctx), &cluster, NULL) &&
                  qm__cluster_node(cluster, node, &other, NULL) &&
                  other.id != qm__cluster_self(cluster)->id;

    g_clear_pointer(&cluster, qm__cluster_close);
    memset(ret, 0, op->result_size);
    return remote ? call(ctx, op, &other, request, ret, error)
                  : op->run(ctx, request, ret, error);
}

/* --- which node ---------------------------------------------------------- */

char *
qm__active_node(const qm_op_context *ctx, const char *resource)
{
    g_auto(qm_placement) at = {0};

    if (resource == NULL ||
        !qm__placement_look(resource, "", qm__op_deadline(ctx), &at, NULL,
                            NULL))
        return NULL;
    return at.nodes != NULL && g_strv_length(at.nodes) == 1
               ? g_strdup(at.nodes[0])
               : NULL;
}

static bool
runs_here(const qm_vm_ref *ref)
{
    g_auto(qm_local) note = {0};

    return qm__local_read(ref->vault, &note, NULL) && note.generation != 0;
}

static char *
recorded_owner(const qm_op_context *ctx, const qm_vm_ref *ref)
{
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    return qm__vm_ref_open(ctx, ref, 0, &vault, NULL) &&
                   qm_vault_read_record(vault, &record, NULL) &&
                   record.state == QM_STATE_RUNNING
               ? g_strdup(record.owner.name)
               : NULL;
}

/* Whatever fails here fails again in the operation, which reports it.
 * Pacemaker is asked before the vault, which may be lost or rolled back. */
static char *
find_node(const qm_op_context *ctx, const qm_remote_op *op, const char *vm)
{
    g_autoptr(qm_remote_vault) away = NULL;
    g_autoptr(qm_vm_ref) ref = NULL;

    if (!qm__vm_ref_find(ctx, vm, &ref, NULL) || ref->vault == NULL)
        return NULL;
    away = qm__remote_vault_find(ctx, ref->resource, ref->vault);
    if (away != NULL)
        return g_strdup(away->node);
    if ((op->flags & QM_REMOTE_FOR_VAULT) || runs_here(ref))
        return NULL;
    return ref->resource != NULL ? qm__active_node(ctx, ref->resource)
                                 : recorded_owner(ctx, ref);
}

bool
qm__remote_run(const qm_op_context *ctx, const qm_remote_op *op, const char *vm,
               const void *request, void *ret, GError **error)
{
    g_autofree char *node = find_node(ctx, op, vm);

    return qm__remote_run_on(ctx, op, node, request, ret, error);
}
