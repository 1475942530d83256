/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A request that a killed command leaves behind must not hit a later stop.  So
 * it is written together with target-role=Stopped, and counts only with that
 * role, for one generation, and for a limited time.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "pacemaker/cib.h"
#include "pacemaker/node-keys.h"
#include "pacemaker/simulate/schedule.h"
#include "stop-request.h"
#include "engine/engine-private.h"

#define VALID_S    900 /* Pacemaker may have other work to finish first */
#define QUERY_TIME (3 * QM_S)
#define START_TIME (180 * QM_S) /* as the meta-data advises */

static const char *const names[] = {
    [QM_STOP_SAVE] = "save",
    [QM_STOP_SHUTDOWN] = "shutdown",
    [QM_STOP_POWEROFF] = "poweroff",
};

char *
qm__stop_request_new(qm_stop action, uint64_t generation, int64_t now_s)
{
    return g_strdup_printf("%s:%" PRIu64 ":%" PRIi64, names[action], generation,
                           now_s + VALID_S);
}

static bool
parse(const char *text, uint64_t generation, int64_t now_s, qm_stop *ret_action)
{
    g_auto(GStrv) fields = g_strsplit(text, ":", 4);

    if (g_strv_length(fields) != 3 ||
        !g_ascii_string_to_unsigned(fields[1], 10, generation, generation, NULL,
                                    NULL) ||
        !g_ascii_string_to_signed(fields[2], 10, now_s, G_MAXINT64, NULL, NULL))
        return false;
    for (size_t i = 0; i < G_N_ELEMENTS(names); i++) {
        if (strcmp(fields[0], names[i]) == 0) {
            *ret_action = (qm_stop) i;
            return true;
        }
    }
    return false;
}

/* A reboot's request shares a set with its role.  That set has a rule, which
 * the model does not evaluate; it ends when the request does. */
static bool
has_its_role(const qm_cib *cib, const qm_cib_rsc *r)
{
    return qm__cib_is_stopped(cib, r) ||
           qm__attr_unconditional(r->meta, QM_STOP_REQUEST) == NULL;
}

bool
qm__stop_request_find(const qm_cib *cib, const char *resource,
                      uint64_t generation, int64_t now_s, qm_stop *ret_action)
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, resource);
    const char *request = r != NULL ? qm__attr(r->meta, QM_STOP_REQUEST) : NULL;

    return request != NULL && has_its_role(cib, r) &&
           parse(request, generation, now_s, ret_action);
}

bool
qm__stop_request_apply(qm_engine *e)
{
    int64_t deadline = qm__engine_call(e, qm__deadline_in(QUERY_TIME));
    qm_stop before = e->params.stop_action;
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_cib) own = NULL;

    /* Without an answer stop_action applies; the command checks the result. */
    if (e->resource == NULL ||
        !qm__cib_load_resource(e->resource, deadline, &own, NULL) ||
        strstr(own->text, QM_STOP_REQUEST) == NULL ||
        !qm__cib_load(deadline, &cib, NULL) ||
        !qm__stop_request_find(cib, e->resource, e->record.generation,
                               g_get_real_time() / QM_S,
                               &e->params.stop_action))
        return false;
    if (e->params.stop_action != before)
        qm__engine_report(e, "stop", "requested by quickmig %s",
                          names[e->params.stop_action]);
    return true;
}

/* A VM that is to stay stopped keeps it: a command's override may have expired
 * while Pacemaker was busy. */
void
qm__stop_action_refresh(qm_engine *e)
{
    int64_t deadline = qm__engine_call(e, qm__deadline_in(QUERY_TIME));
    g_autoptr(qm_config) now = NULL;
    g_autoptr(qm_cib) own = NULL;
    const qm_cib_rsc *r;

    if (e->params.stop_action == QM_STOP_SAVE ||
        !qm__cib_load_resource(e->resource, deadline, &own, NULL) ||
        (r = qm__cib_primitive(own, e->resource)) == NULL ||
        qm__cib_is_stopped(own, r) ||
        !qm__cluster_config(e->resource, deadline, &now, NULL) ||
        qm__config_params(now)->stop_action >= e->params.stop_action)
        return;
    qm__engine_report(e, "stop", "stop_action=%s has been withdrawn",
                      names[e->params.stop_action]);
    e->params.stop_action = qm__config_params(now)->stop_action;
}

/* --- the cause ------------------------------------------------------------ */

static qm_stop_cause
find_cause(const qm_cib *cib, const char *resource)
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, resource);

    if (!qm__cib_is_stopped(cib, r))
        return qm__cib_flag(cib, "stop-all-resources", false)
                   ? QM_STOP_LASTING
                   : QM_STOP_BY_CLUSTER;
    return qm__is_kept(r) ? QM_STOP_KEEP : QM_STOP_DISABLED;
}

/* Not if it was renamed, or if the agent is called by hand. */
static bool
was_deleted(const qm_engine *e, const qm_cib *cib)
{
    QM_EACH (r, cib->primitives)
        if (r->vm && qm__same(qm__rsc_param(r, "vault"), e->params.vault))
            return false;
    return qm__cib_action(cib, e->resource, qm__cluster_self(e->cluster)->name,
                          "last") != NULL;
}

/* Only Pacemaker knows which of several target-roles a rule selects. */
static bool
is_role_certain(const qm_engine *e, const qm_cib *own, int64_t deadline)
{
    g_autoptr(qm_status) status = NULL;
    const qm_status_rsc *r = NULL;

    if (strstr(own->text, "<rule") == NULL)
        return true;
    if (qm__status_load(deadline, &status, NULL))
        r = qm__status_primitive(status, e->resource);
    return r != NULL && !qm__status_is_wanted(r);
}

bool
qm__stop_always_saves(int64_t deadline)
{
    g_autoptr(GArray) nodes = NULL;

    return !qm__node_keys_read(deadline, &nodes, NULL) ||
           qm__node_keys_old(nodes, "") != NULL;
}

/* Is the rest of the CIB irrelevant? */
static bool
is_complete(const qm_cib *own, const char *resource)
{
    const qm_cib_rsc *r = qm__cib_primitive(own, resource);

    return r != NULL && !qm__cib_is_stopped(own, r) &&
           strstr(own->text, " template=") == NULL &&
           strstr(own->text, " id-ref=") == NULL;
}

static qm_stop_cause
query_cause(qm_engine *e)
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    g_autoptr(qm_cib) own = NULL;
    g_autoptr(qm_cib) all = NULL;
    qm_stop_cause cause;

    if (e->resource == NULL || e->cluster == NULL ||
        !qm__cib_load_resource(e->resource, deadline, &own, NULL) ||
        (!is_complete(own, e->resource) &&
         !qm__cib_snapshot(deadline, &all, NULL)))
        return QM_STOP_BY_CLUSTER;
    if (all != NULL && qm__cib_primitive(all, e->resource) == NULL)
        cause = was_deleted(e, all) ? QM_STOP_DISABLED : QM_STOP_BY_CLUSTER;
    else
        cause = find_cause(all != NULL ? all : own, e->resource);
    if (cause != QM_STOP_DISABLED)
        return cause;
    if (!is_role_certain(e, own, deadline))
        return QM_STOP_BY_CLUSTER;
    return qm__stop_always_saves(deadline) ? QM_STOP_LASTING : cause;
}

qm_stop_cause
qm__stop_cause(qm_engine *e)
{
    if (e->save.cause == QM_STOP_NOT_QUERIED)
        e->save.cause = query_cause(e);
    return e->save.cause;
}

bool
qm__stop_prefers_shutdown(qm_engine *e)
{
    return e->params.stop_by_cause && qm__stop_cause(e) == QM_STOP_DISABLED;
}

static bool
starts_again(const qm_cib *cib, const char *resource)
{
    g_autoptr(GRefString) text = g_ref_string_new(cib->text);
    g_autoptr(qm_schedule) schedule = NULL;
    const qm_primitive *p = NULL;

    if (qm__schedule_compute(text, &schedule, NULL))
        p = g_hash_table_lookup(schedule->by_id, resource);
    return p != NULL && p->nodes->len > 0;
}

bool
qm__stop_may_last(qm_engine *e, int64_t *ret_start_time)
{
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r = NULL;

    *ret_start_time = START_TIME;
    if (e->resource != NULL &&
        qm__cib_snapshot(qm__engine_call(e, qm__deadline_in(QUERY_TIME)), &cib,
                         NULL))
        r = qm__cib_primitive(cib, e->resource);
    if (r == NULL)
        return true;
    *ret_start_time = qm__cib_op_timeout(cib, qm__rsc_op(r, "start")) * QM_MS;
    return qm__stop_cause(e) != QM_STOP_BY_CLUSTER ||
           !starts_again(cib, e->resource);
}

/* --- an abandoned migration ---------------------------------------------- */

void
qm__stop_keep_arrival(qm_engine *e)
{
    g_autofree char *note = qm__note_read(qm__engine_uuid(e), QM_NOTE_ARRIVING);
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r;

    if (note == NULL || e->params.stop_action == QM_STOP_SAVE ||
        e->resource == NULL ||
        !qm__cib_snapshot(qm__engine_call(e, qm__deadline_in(QUERY_TIME)), &cib,
                          NULL))
        return;
    r = qm__cib_primitive(cib, e->resource);
    if (r == NULL || qm__cib_is_stopped(cib, r))
        return;
    qm__engine_report(
        e, "stop", "Pacemaker has abandoned its migration: saving the guest");
    e->params.stop_action = QM_STOP_SAVE;
}
