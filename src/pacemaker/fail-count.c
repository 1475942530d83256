/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "base/fail.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "change.h"
#include "internal.h"
#include "fail-count.h"

#define COUNTED (3 * QM_S) /* for Pacemaker to count it */
#define CALL    (5 * QM_S)
#define LOOK_MS 200

/* OCF_ERR_* */
#define CODE_GENERIC   1
#define CODE_ARGS      2
#define CODE_PERM      4
#define CODE_INSTALLED 5

static char *
name_of(const char *resource, const char *operation)
{
    return g_strdup_printf("fail-count-%s#%s_0", resource, operation);
}

/* 0: there is none. */
static bool
get(const char *name, const char *node, int64_t deadline, int *ret,
    GError **error)
{
    g_autofree char *value = NULL;
    gint64 number = 0;

    if (!qm__attribute_query(name, node, deadline, &value, error))
        return false;
    if (value != NULL &&
        !g_ascii_string_to_signed(value, 10, G_MININT, G_MAXINT, &number, NULL))
        return qm__fail(error, QM_ERROR_INVALID, "%s is %s", name, value);
    *ret = (int) number;
    return true;
}

static bool
set(const char *name, const char *node, int value, int64_t deadline,
    GError **error)
{
    g_autofree char *text = g_strdup_printf("%d", value);
    const char *argv[] = {"attrd_updater", "--update", text, "--name", name,
                          "--node",        node,       NULL};

    return qm__tool_check(argv, NULL, "set a fail count", deadline, error);
}

/* @ret_before: the count until now. */
static bool
count_begin(const char *resource, const char *node, int64_t deadline,
            int *ret_before, GError **error)
{
    g_autofree char *name = name_of(resource, "asyncmon");
    int before;

    if (!get(name, node, deadline, &before, error))
        return false;
    before = MAX(before, 0); /* less: we were cut off */
    if (!set(name, node, before - 1, deadline, error))
        return false;
    *ret_before = before;
    return true;
}

/* Waits until the count is right, or makes it so.  A Pacemaker that counts it
 * once has come to @before. */
static bool
count_end(const char *resource, const char *node, bool told, int before,
          int64_t deadline, GError **error)
{
    g_autofree char *name = name_of(resource, "asyncmon");
    int64_t until = MIN(deadline, qm__deadline_in(COUNTED));
    int now = before - 1;

    if (!told)
        return set(name, node, before, deadline, error);
    do {
        (void) poll(NULL, 0, LOOK_MS);
        if (!get(name, node, deadline, &now, error))
            return false;
    } while (now != before + 1 && !qm__passed(until));
    return now > before || now < before - 1 ||
           set(name, node, before + 1, deadline, error);
}

bool
qm__failure_report(qm_failure_report *f, GError **error)
{
    (void) count_begin(f->resource, f->node, qm__deadline_in(CALL), &f->before,
                       &f->uncounted); /* that is the result */
    f->told =
        qm__resource_fail(f->node, f->resource, qm__deadline_in(CALL), error);
    return f->told;
}

void
qm__failure_correct_count(qm_failure_report *f)
{
    g_autoptr(GError) why = g_steal_pointer(&f->uncounted);

    if (why != NULL || !count_end(f->resource, f->node, f->told, f->before,
                                  qm__deadline_in(CALL), &why))
        qm__info("%s: its fail count may be wrong: %s", f->resource,
                 why->message);
}

/* --- failures in the history --------------------------------------------- */

/* The on-fail of @op, which may be NULL. */
static const char *
policy_of(const qm_cib *cib, const qm_cib_op *op)
{
    const char *policy = op != NULL ? op->on_fail : NULL;

    if (policy == NULL && op != NULL)
        policy = qm__attr_unconditional(op->meta, "on-fail");
    if (policy == NULL)
        policy = qm__attr_unconditional(cib->op_defaults, "on-fail");
    return policy != NULL ? policy : "restart";
}

/* A reported failure restarts the resource whatever its monitors say. */
static bool
forbids_recovery(const qm_cib *cib, const qm_cib_rsc *r)
{
    QM_EACH (op, r->ops)
        if (qm__same(op->name, "monitor") &&
            (g_ascii_strcasecmp(policy_of(cib, op), "ignore") == 0 ||
             g_ascii_strcasecmp(policy_of(cib, op), "block") == 0))
            return true;
    return r->template != NULL && forbids_recovery(cib, r->template);
}

bool
qm__failure_is_forgotten(const qm_cib *cib, const char *resource,
                         const char *node)
{
    const qm_cib_rsc *primitive = qm__cib_primitive(cib, resource);
    const qm_cib_action *last = qm__cib_action(cib, resource, node, "last");

    return primitive != NULL &&
           qm__cib_meta(cib, primitive, "failure-timeout") != NULL &&
           !forbids_recovery(cib, primitive) && last != NULL &&
           last->status != QM_EXEC_PENDING &&
           qm__cib_action(cib, resource, node, "last_failure") == NULL;
}

bool
qm__start_may_be_retried(const qm_cib *cib, const char *resource)
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, resource);

    return r != NULL &&
           qm__same(policy_of(cib, qm__rsc_op(r, "start")), "restart");
}

bool
qm__retries_are_configured(const qm_cib *cib, const char *resource)
{
    const char *timeout =
        qm__cib_meta(cib, qm__cib_primitive(cib, resource), "failure-timeout");

    return !qm__cib_flag(cib, "start-failure-is-fatal", true) ||
           (timeout != NULL && qm__cib_time(timeout) != 0);
}

/* The history has only the last failure, but each operation has its count. */
static bool
is_banned_by_start(const qm_cib *cib, const char *resource, const char *node)
{
    g_autofree char *name = name_of(resource, "start");
    const char *count = qm__cib_transient(cib, node, name);

    return count != NULL && qm__cib_score(count) >= QM_SCORE_INFINITY;
}

qm_start_result
qm__failed_start_find(const qm_cib *cib, const char *resource, const char *node,
                      bool timed_out)
{
    const qm_cib_action *last = qm__cib_action(cib, resource, node, "last");
    const qm_cib_action *failure =
        qm__cib_action(cib, resource, node, "last_failure");

    if (!qm__start_may_be_retried(cib, resource))
        return QM_START_NOT_FAILED;
    if (last == NULL || last->status == QM_EXEC_PENDING)
        return QM_START_UNDECIDED;
    if (failure == NULL || !qm__same(failure->operation, "start"))
        return !timed_out && is_banned_by_start(cib, resource, node)
                   ? QM_START_FAILED
                   : QM_START_NOT_FAILED;
    return failure->status == QM_EXEC_TIMEOUT ||
                   (!timed_out && failure->rc == CODE_GENERIC)
               ? QM_START_FAILED
               : QM_START_NOT_FAILED;
}

const qm_cib_action *
qm__hard_failure(const qm_cib *cib, const char *resource, const char *node)
{
    const qm_cib_action *a =
        qm__cib_action(cib, resource, node, "last_failure");

    return a != NULL && (a->rc == CODE_ARGS || a->rc == CODE_PERM ||
                         a->rc == CODE_INSTALLED)
               ? a
               : NULL;
}

bool
qm__probe_lacked_agent(const qm_cib *cib, const char *resource,
                       const char *node)
{
    const qm_cib_action *a = qm__hard_failure(cib, resource, node);

    return a != NULL && a->rc == CODE_INSTALLED && a->interval_ms == 0 &&
           qm__same(a->operation, "monitor");
}

bool
qm__probe_failed(const qm_cib *cib, const char *resource, const char *node)
{
    const qm_cib_action *a = qm__cib_action(cib, resource, node, "last");

    return a != NULL && qm__same(a->operation, "monitor") &&
           a->status != QM_EXEC_PENDING &&
           (a->rc == CODE_GENERIC || a->status == QM_EXEC_TIMEOUT);
}

bool
qm__failure_clear(const char *resource, const char *node, const char *operation,
                  int64_t deadline, GError **error)
{
    const char *argv[] = {"crm_resource", "--cleanup", "--resource",  resource,
                          "--node",       node,        "--operation", operation,
                          "--force",      NULL};

    return qm__tool_check(argv, NULL, "clear a failure", deadline, error);
}
