/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One side of one move, in a process of its own, so that a crash hurts this
 * move only.
 *
 * Anybody who may talk to corosync can send the message that it begins with.
 * So that names the resource; what is opened, run and written is said by the
 * resource's parameters, which are read as Pacemaker gives them to the agent.
 */
#include "config.h"
#include <poll.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/log.h"
#include "pacemaker/cib.h"
#include "node.h"
#include "node/reconcile/attributes.h"
#include "resource-agents/agent.h"
#include "base/fd.h"

#define TIMEOUT_DEFAULT 300000 /* ms, where the message names none */

#define SHOW_AT_MOST  (2 * QM_S)
#define SHOW_AFTER_MS 10000 /* showing costs two runs of the scheduler */

typedef struct {
    const char *what;
    int64_t began;
} worker;

static void
on_report(void *opaque, const char *step, const char *text)
{
    const worker *w = opaque;

    qm__notice("%s: %s: %s (+%" PRIi64 " ms)", w->what, step, text,
               (qm__now() - w->began) / QM_MS);
}

/* The whole of standard input. */
static bool
read_message(qm_message *ret_message, GError **error)
{
    g_autofree char *text = g_malloc(QM_MESSAGE_MAX + 1);
    size_t have = 0;
    ssize_t n;

    while (have <= QM_MESSAGE_MAX &&
           (n = read(STDIN_FILENO, text + have, QM_MESSAGE_MAX + 1 - have)) !=
               0) {
        if (n < 0 && errno != EINTR)
            return qm__fail(error, QM_ERROR_IO, "standard input: %s",
                            g_strerror(errno));
        have += n > 0 ? (size_t) n : 0;
    }
    return qm__message_from_json(text, have, ret_message, error);
}

void
qm__node_show_moving(const char *resource, const char *target)
{
    g_autofree char *name = g_strconcat("quickmig-moving-", resource, NULL);
    g_autofree char *text =
        target != NULL ? g_strconcat("to ", target, NULL) : NULL;

    if (resource != NULL && *resource != '\0')
        qm__attribute_publish(name, text, qm__deadline_in(SHOW_AT_MOST));
}

typedef struct {
    const qm_job *job;
    int ended; /* an eventfd */
} precopy;

/* Pacemaker knows nothing of a pre-copy. */
static gpointer
show_if_long(gpointer data)
{
    const precopy *p = data;
    struct pollfd ended = {.fd = p->ended, .events = POLLIN};

    if (poll(&ended, 1, SHOW_AFTER_MS) != 0)
        return NULL;
    qm__node_show_moving(p->job->resource, p->job->target_name);
    return data;
}

static bool
copy_ahead(qm_engine *e, const qm_message *m, GError **error)
{
    g_auto(qm_fd) ended = qm__event_new();
    precopy p = {&m->job, ended};
    GThread *thread;
    qm_node target;
    bool ok;

    if (!qm__engine_node(e, m->job.target_name, &target, error))
        return false;
    qm__engine_set_mode(e, QM_MODE_LIVE); /* nothing else is copied ahead */
    thread = g_thread_new("show", show_if_long, &p);
    ok = qm__engine_precopy(e, target.name, error);
    qm__event_set(ended);
    if (g_thread_join(thread) != NULL)
        qm__node_show_moving(m->job.resource, NULL);
    return ok;
}

static bool
run(worker *w, bool send, const qm_message *m, GError **error)
{
    int64_t timeout =
        m->offer.timeout_ms != 0 ? m->offer.timeout_ms : TIMEOUT_DEFAULT;
    /* The source of an offer soon saves the guest, unless it is declined. */
    bool offered = !send && m->kind != QM_MESSAGE_FINISH;
    g_autoptr(qm_config) config = NULL;
    g_autoptr(qm_engine) e = NULL;

    if (m->kind == QM_MESSAGE_MEASURE)
        return qm__node_measure(m, error);
    if (!qm__cluster_config(m->job.resource, w->began + timeout * QM_MS,
                            &config, error))
        return false;
    e = qm__engine_new(&(qm_engine_setup){.params = qm__config_params(config),
                                          .action = w->what,
                                          .resource = m->job.resource,
                                          .began = w->began,
                                          .timeout_ms = timeout,
                                          .report = on_report,
                                          .report_opaque = w,
                                          .urgent = offered,
                                          .names_log = true});
    if (!qm__engine_open_patiently(e, error)) {
        if (offered)
            qm__engine_decline(e, m, *error);
        return false;
    }
    if (memcmp(qm__engine_uuid(e), m->job.uuid, QM_UUID_LEN) != 0)
        return qm__fail(error, QM_ERROR_MISMATCH,
                        "vault %s of resource %s is of another VM",
                        qm__config_params(config)->vault, m->job.resource);
    if (m->kind == QM_MESSAGE_FINISH)
        return qm__engine_finish_switchover(e, error);
    return send ? copy_ahead(e, m, error) : qm__engine_receive(e, m, error);
}

int
qm__worker_main(bool send)
{
    worker w = {send ? "precopy" : "receive", qm__now()};
    g_autoptr(GError) error = NULL;
    g_autofree qm_message *m = g_new0(qm_message, 1);
    bool ok;

    (void) signal(SIGPIPE, SIG_IGN);
    ok = read_message(m, &error);
    if (m->kind == QM_MESSAGE_MEASURE || m->kind == QM_MESSAGE_FINISH)
        w.what = m->kind == QM_MESSAGE_FINISH ? "switchover" : "measurement";
    if (!ok || !run(&w, send, m, &error)) {
        qm__warning("%s of %s: %s", w.what,
                    m->job.name[0] != '\0' ? m->job.name : "a VM",
                    error->message);
        return EXIT_FAILURE;
    }
    qm__info("%s of %s done in %" PRIi64 " ms", w.what, m->job.name,
             (qm__now() - w.began) / QM_MS);
    return EXIT_SUCCESS;
}
