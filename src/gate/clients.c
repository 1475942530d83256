/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The clients of the gate's sockets.  All connections that are open at one time
 * come from one process: two QEMUs on one disk would destroy it.  A process
 * that vanished without saying good-bye (a QEMU that is about to connect
 * again) is remembered until it ends, so that it can still be fenced.
 */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>
#include "base/each.h"
#include "base/fail.h"
#include "gate.h"
#include "base/log.h"

#define CONNECTIONS_MAX 16

static bool
has_ended(const fence_process *p)
{
    struct pollfd fd = {.fd = p->pidfd, .events = POLLIN};

    return poll(&fd, 1, 0) == 1;
}

static void
forget(gate *g, fence_process *p)
{
    loop_remove(p->source);
    g_ptr_array_remove_fast(g->processes, p);
    fence_process_free(p);
}

static void
process_ended(void *opaque, uint32_t events)
{
    fence_process *p = opaque;

    chatter_say(p->gate->chatter, CHATTER_CLIENTS, QM_LOG_INFO,
                "disk %s: client process %d has ended%s",
                p->gate->settings->disk, (int) p->pid,
                p->killed ? " after this gate killed it" : "");
    loop_remove(p->source); /* it stays readable */
    p->source = NULL;
    if (p->connections == 0)
        forget(p->gate, p);
    else /* a fenced gate does not listen to them any more */
        QM_EACH_IN (gate_client, c, p->gate->clients)
            c->ended |= c->process == p && c->vhost != NULL;
}

static fence_process *
find(const gate *g, pid_t pid)
{
    QM_EACH_IN (fence_process, p, g->processes)
        if (p->pid == pid && !has_ended(p))
            return p;
    return NULL;
}

/* The record of the process that @fresh describes; @fresh is used up. */
static fence_process *
known(gate *g, fence_process *fresh)
{
    fence_process *p = find(g, fresh->pid);

    if (p != NULL) {
        fence_process_free(fresh);
        return p;
    }
    fresh->gate = g;
    fresh->source =
        loop_add(g->loop, fresh->pidfd, EPOLLIN, process_ended, fresh);
    g_ptr_array_add(g->processes, fresh);
    return fresh;
}

/* All QEMUs of a host share a user: is it this VM's?  One that came before is.
 * Root needs no gate to reach a disk. */
static bool
is_guest(gate *g, const fence_process *fresh, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (fresh->uid == 0 || find(g, fresh->pid) != NULL ||
        keeper_knows(g->keeper, fresh->pid, &why))
        return true;
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED))
        return qm__propagate(error, &why);
    chatter_say(
        g->chatter, CHATTER_CLIENTS, QM_LOG_WARNING,
        "disk %s: cannot check whether process %d is this VM's QEMU: %s",
        g->settings->disk, (int) fresh->pid, why->message);
    return true;
}

static bool
may_connect(const gate *g, const fence_process *fresh, GError **error)
{
    pid_t other = clients_pid(g);
    const char *why;

    if (g->state == QM_GATE_FENCED)
        why = "this gate is fenced";
    else if (other != 0 && other != fresh->pid)
        why = "another process is connected";
    else if (g->clients->len >= CONNECTIONS_MAX)
        why = "too many connections";
    else
        return true;
    return qm__fail(error, QM_ERROR_REFUSED, "process %d: %s", (int) fresh->pid,
                    why);
}

/* --- either kind --------------------------------------------------------- */

int
clients_fd(const gate_client *c)
{
    return c->vhost != NULL ? vhost_fd(c->vhost) : nbd_conn_fd(c->nbd);
}

short
clients_events(const gate_client *c)
{
    return c->vhost != NULL ? POLLIN : nbd_conn_events(c->nbd);
}

bool
clients_stalled(const gate_client *c)
{
    return c->vhost != NULL ? vhost_stalled(c->vhost)
                            : nbd_conn_stalled(c->nbd);
}

static void
tell_trouble(gate *g, const gate_client *c)
{
    const char *trouble = vhost_trouble(c->vhost);

    if (trouble != NULL)
        chatter_say(g->chatter, CHATTER_CLIENTS, QM_LOG_WARNING,
                    "disk %s: the guest has corrupted its virtqueue: %s",
                    g->settings->disk, trouble);
}

bool
clients_receive(gate *g, gate_client *c)
{
    bool ok;

    if (c->vhost == NULL)
        return nbd_conn_receive(c->nbd);
    ok = vhost_receive(c->vhost);
    tell_trouble(g, c);
    return ok;
}

bool
clients_send(gate *g, gate_client *c)
{
    if (c->vhost != NULL)
        return vhost_send(c->vhost);
    return !nbd_conn_sendable(c->nbd) || nbd_conn_send(c->nbd);
}

void
clients_resized(gate *g, bool renew)
{
    QM_EACH_IN (gate_client, c, g->clients) {
        if (c->vhost != NULL)
            vhost_resized(c->vhost);
        else
            c->ended |= renew;
    }
}

/* --- coming and going ---------------------------------------------------- */

static void
serve_queues(gate *g, gate_client *c, int fd)
{
    vhost_terms terms = {
        .export = &g->export,
        .pool = g->pool,
        .submit = queue_submit,
        .recall = queue_recall,
        .opaque = g,
        .serial = g->settings->serial,
        .discard = g->settings->discard,
        .flight = g->flight,
    };

    c->vhost = vhost_new(fd, &terms);
}

void
clients_accept(gate *g, int fd, bool queues)
{
    g_autoptr(GError) why = NULL;
    fence_process *fresh = NULL;
    gate_client *c;

    if (!fence_identify(fd, g->settings->qemu_uid, &fresh, &why) ||
        !may_connect(g, fresh, &why) || !is_guest(g, fresh, &why)) {
        close(fd);
        fence_process_free(fresh);
        chatter_say(g->chatter, CHATTER_REFUSED, QM_LOG_WARNING,
                    "disk %s: connection refused: %s", g->settings->disk,
                    why->message);
        return;
    }
    c = g_new0(gate_client, 1);
    c->process = known(g, fresh);
    c->process->connections++;
    if (queues)
        serve_queues(g, c, fd);
    else
        c->nbd = nbd_conn_new(fd, &g->export, g->pool, queue_submit, g);
    g_ptr_array_add(g->clients, c);
    chatter_say(g->chatter, CHATTER_CLIENTS, QM_LOG_INFO,
                "disk %s: process %d connected%s", g->settings->disk,
                (int) c->process->pid,
                queues ? ", to have its guest's queues served" : "");
}

/* Has it said good-bye, or never begun? */
static bool
has_finished(const gate_client *c)
{
    return c->vhost != NULL
               ? vhost_quiet(c->vhost)
               : nbd_conn_polite(c->nbd) || !nbd_conn_ready(c->nbd);
}

static void
remove_client(gate *g, gate_client *c)
{
    fence_process *p = c->process;
    bool polite = has_finished(c);

    queue_orphan(g, c->vhost != NULL ? (void *) c->vhost : (void *) c->nbd);
    chatter_say(g->chatter, CHATTER_CLIENTS, QM_LOG_INFO,
                "disk %s: process %d disconnected: %s", g->settings->disk,
                (int) p->pid,
                c->vhost != NULL ? vhost_why(c->vhost) : nbd_conn_why(c->nbd));
    nbd_conn_free(c->nbd);
    vhost_free(c->vhost);
    g_free(c);
    p->connections--;
    if (p->connections == 0 && (polite || p->source == NULL))
        forget(g, p);
}

void
clients_reap(gate *g)
{
    for (guint i = g->clients->len; i > 0; i--) {
        gate_client *c = g_ptr_array_index(g->clients, i - 1);

        if (!c->ended)
            continue;
        g_ptr_array_remove_index(g->clients, i - 1);
        remove_client(g, c);
    }
}

void
clients_kill(gate *g)
{
    QM_EACH_IN (fence_process, p, g->processes) {
        g_autoptr(GError) why = NULL;

        if (p->killed || p->source == NULL)
            continue;
        if (fence_kill(p, &why))
            qm__log(gate_is_drained(g) ? QM_LOG_NOTICE : QM_LOG_ERROR,
                    "disk %s: QEMU (process %d) was killed, so that the guest "
                    "does not keep running without its disk",
                    g->settings->disk, (int) p->pid);
        else
            chatter_say(g->chatter, CHATTER_FAILED, QM_LOG_ERROR,
                        "disk %s: %s: the stale guest is still running; kill "
                        "it manually",
                        g->settings->disk, why->message);
    }
}

pid_t
clients_pid(const gate *g)
{
    QM_EACH_IN (const fence_process, p, g->processes)
        if (p->connections > 0)
            return p->pid;
    return 0;
}

const char *
clients_protocol(const gate *g)
{
    const gate_client *c =
        g->clients->len > 0 ? g_ptr_array_index(g->clients, 0) : NULL;

    return c == NULL ? "" : c->vhost != NULL ? "vhost-user" : "nbd";
}

void
clients_free(gate *g)
{
    QM_EACH_IN (gate_client, c, g->clients)
        c->ended = true;
    clients_reap(g);
    while (g->processes->len > 0)
        forget(g, g_ptr_array_index(g->processes, 0));
    g_ptr_array_free(g->clients, TRUE);
    g_ptr_array_free(g->processes, TRUE);
}
