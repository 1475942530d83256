/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Takes a node out of standby and migrates back the VMs that a drain recorded.
 * VMs that Pacemaker returns by itself are not moved twice; stopped ones stay
 * stopped.
 */
#include "config.h"
#include "drain.h"
#include "pacemaker/carrier.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/drain-record.h"
#include "pacemaker/placement.h"
#include "pacemaker/rest.h"
#include "registry.h"

#define CALL (20 * QM_S)
/* For Pacemaker's own migrations: a base time, and more for each VM. */
#define IDLE     (60 * QM_S)
#define IDLE_ONE (30 * QM_S)

typedef struct {
    const qm_op_context *ctx;
    const qm_drain_request *request;
    const char *node;
    GStrv recorded;               /* resources that the drain recorded */
    GPtrArray *stayed;            /* those that did not return */
    qm_batch batch, with_storage; /* the latter with storage that moves */
    unsigned moved;
    bool up; /* the node can run VMs, or was not checked */
} undrain;

static bool
is_up(const undrain *u, const char *state)
{
    qm_placement at = {0};
    qm_place place = {0};

    return qm__placement_parse_status(state, "", u->node, &at, &place, NULL) &&
           place.found && place.online && !place.standby && !place.unusable;
}

/* Moving one VM of a storage resource moves all of them. */
static void
add_with_storage(undrain *u, const char *resource, const GPtrArray *carriers,
                 GPtrArray *coming)
{
    const char *with = ((const qm_carrier *) carriers->pdata[0])->id;

    if (g_ptr_array_find_with_equal_func(coming, with, g_str_equal, NULL))
        return;
    g_ptr_array_add(coming, g_strdup(with));
    qm__batch_add(&u->with_storage, resource, u->node);
}

static void
plan(undrain *u, xmlNode *cib, const char *state)
{
    g_autoptr(GPtrArray) coming = g_ptr_array_new_with_free_func(g_free);

    for (char **id = u->recorded; *id != NULL; id++) {
        g_autoptr(GPtrArray) carriers = NULL;

        if (qm__resource_location(state, *id, u->node) != QM_IS_ELSEWHERE)
            continue;
        carriers = qm__carriers_of(cib, *id);
        if (carriers->len > 0)
            add_with_storage(u, *id, carriers, coming);
        else
            qm__batch_add(&u->batch, *id, u->node);
    }
}

/* VMs that did not return stay recorded, for another attempt. */
static bool
bring_back(undrain *u, xmlNode *cib, GError **error)
{
    g_autofree char *before = NULL, *state = NULL, *after = NULL;
    bool done;

    if (!qm__placement_query(qm__deadline_in(CALL), &before, error))
        return false;
    u->up = is_up(u, before);
    if (!u->up) {
        (void) qm__drain_count_returned(u->recorded, u->node, before, before,
                                        u->stayed);
        return true;
    }
    /* If it does not become idle, the moves report the problem. */
    (void) qm__cluster_await_rest(
        qm__deadline_in(IDLE + g_strv_length(u->recorded) * IDLE_ONE), NULL);
    if (!qm__placement_query(qm__deadline_in(CALL), &state, error))
        return false;
    plan(u, cib, state);
    done = qm__batch_run(&u->batch) && qm__batch_run(&u->with_storage);
    if (!qm__placement_query(qm__deadline_in(CALL), &after, error))
        return false;
    u->moved = qm__drain_count_returned(u->recorded, u->node, before, after,
                                        u->stayed);
    if (!qm__drain_record_write(cib, u->node, u->stayed, true, error))
        return false;
    if (done)
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_CANCELLED,
                "interrupted: %s takes VMs again, and %u of them are elsewhere",
                u->node, u->stayed->len);
    return false;
}

static bool
check_returned(const undrain *u, GError **error)
{
    if (u->stayed->len == 0)
        return true;
    if (!u->up)
        return qm__refuse(error,
                          "%u VMs that ran on %s can't come back before it is "
                          "up: then quickmig undrain %s",
                          u->stayed->len, u->node, u->node);
    return qm__refuse(
        error, "%u VMs that ran on %s did not come back, %s first",
        u->stayed->len, u->node, (const char *) u->stayed->pdata[0]);
}

static bool
return_vms(undrain *u, qm_undrain_result *ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *cib;

    if (!qm__cib_load(qm__op_deadline(u->ctx), &doc, &cib, error))
        return false;
    u->recorded = qm__drain_record_read(cib, u->node);
    if (u->request->stay
            ? !qm__drain_record_write(cib, u->node, u->stayed, true, error)
            : u->recorded[0] != NULL && !bring_back(u, cib, error))
        return false;
    *ret = (qm_undrain_result){.up = u->up,
                               .moved = u->moved,
                               .stayed = g_new0(char *, u->stayed->len + 1)};
    for (guint i = 0; i < u->stayed->len; i++)
        ret->stayed[i] = g_strdup(u->stayed->pdata[i]);
    return check_returned(u, error);
}

bool
qm__op_undrain(const qm_op_context *ctx, const qm_drain_request *request,
               qm_undrain_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = NULL;
    undrain u = {.ctx = ctx,
                 .request = request,
                 .node = request->node,
                 .stayed = g_ptr_array_new(),
                 .up = true};
    bool ok =
        qm__batch_init(&u.batch, ctx, &request->batch, false, error) &&
        qm__batch_init(&u.with_storage, ctx, &request->batch, false, error);

    u.with_storage.parallel = 1;
    entry = qm__op_register("undrain", u.node);
    ok = ok && qm__require_node(ctx, u.node, error) &&
         qm__node_set_standby(u.node, false, error) &&
         return_vms(&u, ret, error);
    qm__batch_clear(&u.batch);
    qm__batch_clear(&u.with_storage);
    g_ptr_array_unref(u.stayed);
    g_strfreev(u.recorded);
    return ok;
}
