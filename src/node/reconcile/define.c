/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The task "define" protects the VMs of hand-written resources
 * (ops/protect/define.h).  The agent runs it for one resource, and the reporter
 * for all that are due.  It needs no daemon, since it may have to add that.
 */
#include "config.h"
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>
#include "base/log.h"
#include "engine/state/found-guest.h"
#include "ops/protect/define.h"
#include "pacemaker/cib.h"
#include "pacemaker/edit/vm-complete.h"
#include "pacemaker/rest.h"
#include "reconcile.h"
#include "terminal/terminal.h"

#define AGAIN          (120 * QM_S) /* while nothing changes */
#define WATCH_TIME     (20 * QM_S)
#define CALL           (20 * QM_S)
#define MIGRATION_TIME (600 * QM_S)

static void
on_report(void *unused, qm_op_event event, const char *text)
{
    if (event == QM_OP_WARNING)
        qm__warning("%s", text);
    else
        qm__notice("%s", text);
}

static const qm_op_callbacks callbacks = {.report = on_report};
static const qm_op_context context = {.callbacks = &callbacks,
                                      .timeout = CLI_DEFAULT_TIMEOUT,
                                      .move_timeout = -1};

/* The agent waits for the end of the output, not of this process. */
static void
answer(const char *head, const char *text)
{
    (void) dprintf(STDOUT_FILENO, "%s%s", head, text); /* it may have left */
    (void) dup2(STDERR_FILENO, STDOUT_FILENO);
}

static void
on_ready(GStrv params)
{
    g_autofree char *text = params != NULL ? g_strjoinv("\n", params) : NULL;

    answer(QM_DEFINE_DONE, text != NULL ? text : "");
}

static void
define(const qm_define_request *request)
{
    g_autoptr(GError) why = NULL;
    bool may_start = true;

    qm__log_set_context(request->resource, NULL);
    if (qm__op_define(&context, request, &may_start, &why))
        return;
    qm__warning("cannot protect %s: %s", request->resource, why->message);
    if (request->ready != NULL)
        answer(may_start ? QM_DEFINE_FAILED : QM_DEFINE_REFUSED, why->message);
}

/* A change of the CIB would abort a migration's transition. */
static void
define_all(void)
{
    g_autofree char *path = qm__define_lock_path("");
    int64_t until = qm__deadline_in(MIGRATION_TIME);
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_cib) cib = NULL;
    g_auto(GStrv) ids = NULL;

    if (!qm__lock_take(path, "the resources", until, &lock, NULL))
        return;
    while (qm__cluster_is_migrating(qm__deadline_in(CALL)) &&
           qm__poll_again(QM_S, until))
        ;
    if (!qm__cib_load(qm__deadline_in(CALL), &cib, NULL))
        return;
    ids = qm__defines_due(cib);
    for (char **id = ids; *id != NULL; id++)
        define(&(qm_define_request){.resource = *id});
}

bool
qm__task_define(const char *resource, GError **error)
{
    const qm_define_request request = {.resource = resource,
                                       .starts =
                                           g_getenv(QM_DEFINE_STARTS) != NULL,
                                       .ready = on_ready};

    (void) setsid(); /* it outlives an action that times out */
    (void) signal(SIGPIPE, SIG_IGN);
    if (*resource != '\0')
        define(&request);
    else
        define_all();
    return true; /* it has logged its failures */
}

static bool
has_incomplete(const qm_cib *cib)
{
    QM_EACH (r, cib->primitives)
        if (r->vm && qm__vm_completeness(cib, r) != QM_VM_COMPLETE)
            return true;
    return false;
}

bool
qm__defines_start(const qm_cib *cib)
{
    static int64_t epoch, again_at, watch_until;
    static guint last;
    g_auto(GStrv) ids = qm__defines_due(cib);
    g_autofree char *list = g_strjoinv(" ", ids);
    bool is_new = cib->epoch != epoch || g_str_hash(list) != last;

    if (!cib->quorum)
        return false;
    if (cib->epoch != epoch)
        watch_until = qm__deadline_in(WATCH_TIME);
    epoch = cib->epoch;
    last = g_str_hash(list);
    if (*ids != NULL && (is_new || qm__passed(again_at))) {
        again_at = qm__deadline_in(AGAIN);               /* it may fail */
        (void) qm__task_start(QM_TASK_DEFINE, "", NULL); /* it logs */
    }
    return !qm__passed(watch_until) && has_incomplete(cib);
}
