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
#include "stop-request.h"
#include "engine/engine-private.h"

#define VALID_S    900 /* Pacemaker may have other work to finish first */
#define QUERY_TIME (3 * QM_S)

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

void
qm__stop_keep_arrival(qm_engine *e)
{
    g_autofree char *note = qm__note_read(qm__engine_uuid(e), QM_NOTE_ARRIVING);
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r;

    if (note == NULL || e->params.stop_action == QM_STOP_SAVE ||
        e->resource == NULL ||
        !qm__cib_load(qm__engine_call(e, qm__deadline_in(QUERY_TIME)), &cib,
                      NULL))
        return;
    r = qm__cib_primitive(cib, e->resource);
    if (r == NULL || qm__cib_is_stopped(cib, r))
        return;
    qm__engine_report(
        e, "stop", "Pacemaker has abandoned its migration: saving the guest");
    e->params.stop_action = QM_STOP_SAVE;
}
