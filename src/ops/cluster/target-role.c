/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A resource's target-role and its stop request change in one CIB update, so a
 * command that is killed has requested both or neither.
 */
#include "config.h"
#include <string.h>
#include "pacemaker/change.h"
#include "pacemaker/rest.h"
#include "engine/state/stop-request.h"
#include "pacemaker/edit/temporary.h"
#include "resource-wait.h"
#include "target-role.h"

#define ROLE "target-role"

static bool
read_resource(const qm_op_context *ctx, const char *resource, qm_draft **ret,
              GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    return qm__draft_load(qm__op_deadline(ctx), &cib, ret, error) &&
           (qm__cib_primitive(cib, resource) != NULL ||
            qm__refuse(error, "%s is not a resource any more", resource));
}

/* Removes its own role, so that it inherits its group's, unless that one is
 * Stopped. */
bool
qm__role_start(const qm_op_context *ctx, const char *resource, GError **error)
{
    g_autoptr(qm_draft) d = NULL;
    g_autoptr(qm_cib) without = NULL;
    bool ok;

    if (!read_resource(ctx, resource, &d, error))
        return false;
    qm__draft_set_meta(d, resource, ROLE, NULL);
    without = qm__draft_model(d);
    if (qm__cib_is_stopped(without, qm__cib_primitive(without, resource)))
        ok = qm__resource_set(resource, true, ROLE, "Started", error);
    else
        ok = !qm__draft_changed(d) || qm__resource_unset(resource, ROLE, error);
    if (ok && qm__is_kept(qm__cib_primitive(without, resource)))
        qm__role_forget_keep(ctx, resource);
    return ok;
}

void
qm__role_forget_keep(const qm_op_context *ctx, const char *resource)
{
    g_autofree char *xpath =
        g_strdup_printf("/cib/configuration/resources//primitive[@id='%s']/"
                        "meta_attributes/nvpair[@name='" QM_STOP_REQUEST "']",
                        resource);
    g_autoptr(GPtrArray) values = g_ptr_array_new();

    g_ptr_array_add(values, (gpointer) QM_KEEP_REQUEST);
    (void) qm__cib_remove_all(xpath, "@value", values, qm__op_deadline(ctx),
                              NULL); /* else quickmigd does */
}

static bool
update(const qm_op_context *ctx, const char *resource, bool stop,
       const char *request, bool *ret_changed, GError **error)
{
    g_autoptr(qm_draft) d = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!read_resource(ctx, resource, &d, error) ||
        !qm__temporary_edit(d, resource, 0, NULL, NULL, error))
        return false;
    cib = qm__draft_model(d);
    if (stop &&
        !qm__same(qm__attr(qm__cib_primitive(cib, resource)->meta, ROLE),
                  "Stopped"))
        qm__draft_set_meta(d, resource, ROLE, "Stopped");
    /* A pending stop that found the role alone would shut the guest down. */
    if (stop || !qm__is_kept(qm__cib_primitive(cib, resource)))
        qm__draft_set_meta(d, resource, QM_STOP_REQUEST, request);
    *ret_changed = qm__draft_changed(d);
    return qm__draft_commit(d, error);
}

bool
qm__role_stop(const qm_op_context *ctx, const char *resource,
              const char *request, GError **error)
{
    bool changed;

    return update(ctx, resource, true, request, &changed, error);
}

bool
qm__role_shut_down_for_now(const qm_op_context *ctx, const char *resource,
                           const char *node, uint64_t generation,
                           GError **error)
{
    g_autofree char *request = qm__stop_request_new(
        QM_STOP_SHUTDOWN, generation, g_get_real_time() / QM_S);

    return qm__temporary_stop(resource, node, QM_STOP_REQUEST, request,
                              qm__op_deadline(ctx), error);
}

bool
qm__role_withdraw(const qm_op_context *ctx, const char *resource,
                  int64_t deadline, GError **error)
{
    bool changed;

    return update(ctx, resource, false, NULL, &changed, error) &&
           (!changed || qm__cluster_await_rest_of(resource, deadline, error));
}
