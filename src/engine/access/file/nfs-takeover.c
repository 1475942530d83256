/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A lease is ended only on a verdict that its node is gone
 * (pacemaker/verdict.c), and never a member's.  A fenced host may be rebooting,
 * so a lease is ended at most once for each fencing, and only while the fenced
 * boot's lease can still exist.  tests/model/lease.pml has the race with its
 * return.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "nfs-takeover.h"
#include "pacemaker/cib.h"
#include "pacemaker/cluster-noted.h"
#include "pacemaker/nfs-clients.h"
#include "storage/nfs-lease.h"

#define SERVER_AT_MOST (10 * QM_S)
#define QUORUM_AT_MOST (5 * QM_S)
#define POLL           (100 * QM_MS)

typedef struct {
    const qm_nfs_takeover *t;
    const qm_nfs_client *client;
    const qm_verdict *verdict;
} fenced_node;

/* Waits for quorum, and for the node to leave until @leaves_by.  A quorum
 * device's vote can lapse for a moment. */
static bool
await_out(const fenced_node *f, int64_t leaves_by, GError **error)
{
    int64_t lapse = MIN(qm__cluster_lag(f->t->cluster), QUORUM_AT_MOST);
    int64_t quorate_by =
        MAX(leaves_by, MIN(f->t->deadline, qm__deadline_in(lapse)));
    bool member, quorate;
    qm_node node;

    if (!qm__cluster_node(f->t->cluster, f->client->node, &node, error))
        return false;
    do {
        if (!qm__cluster_quorate(f->t->cluster, &quorate, error) ||
            !qm__cluster_is_member(f->t->cluster, node.id, &member, error))
            return false;
    } while ((member || !quorate) &&
             qm__poll_again(POLL, member ? leaves_by : quorate_by));
    if (member || !quorate)
        g_set_error_literal(error, QM_ERROR, QM_ERROR_REFUSED,
                            member ? "it is a cluster member"
                                   : "this node has no quorum");
    return quorate && !member;
}

static bool
is_still_out(void *opaque, GError **error)
{
    return await_out(opaque, 0, error);
}

static bool
await_watchdog(const fenced_node *f, GError **error)
{
    int64_t delay = qm__verdict_delay(f->verdict, qm__now());

    if (delay < 0)
        return qm__fail(error, QM_ERROR_REFUSED, "it may still run, because %s",
                        qm__watchdog_flaw_text(f->verdict->flaw));
    if (delay > qm__remaining(f->t->deadline))
        return qm__fail(error, QM_ERROR_REFUSED,
                        "its watchdog may not have reset it yet");
    if (delay > 0)
        g_usleep((gulong) delay);
    return true;
}

/* Fencing can complete before corosync removes the node. */
static bool
may_end(fenced_node *f, GError **error)
{
    int64_t until =
        MIN(f->t->deadline, qm__deadline_in(qm__cluster_lag(f->t->cluster)));

    if (f->client->twin != NULL)
        return qm__fail(error, QM_ERROR_REFUSED, "%s has the same client name",
                        f->client->twin);
    return await_watchdog(f, error) && await_out(f, until, error);
}

static bool
end_on_server(fenced_node *f, const qm_nfs_mount *mount, bool *ret_ended,
              GError **error)
{
    g_autoptr(qm_nfs_server) server = NULL;

    if (!may_end(f, error) ||
        !qm__nfs_connect(mount,
                         MIN(f->t->deadline, qm__deadline_in(SERVER_AT_MOST)),
                         &server, error))
        return false;
    for (char **owner = f->client->owners; *owner != NULL; owner++) {
        g_autoptr(GError) why = NULL;
        bool has = true;

        /* With other credentials, it is still worth the attempt. */
        if (!qm__nfs_has_lease(server, *owner, &has, &why) &&
            why->code != QM_ERROR_AUTH)
            return qm__propagate(error, &why);
        if (has && !qm__nfs_end_lease(server, *owner, is_still_out, f, error))
            return false;
        *ret_ended |= has;
    }
    return true;
}

/* The lock keeps concurrent starts from replacing each other's announcement. */
static bool
end_once(fenced_node *f, const qm_nfs_mount *mount, bool *ret_ended,
         GError **error)
{
    g_autofree char *node = g_uri_escape_string(f->client->node, NULL, FALSE);
    g_autofree char *path = g_strdup_printf("%s/nfs-%s-%s-%u", qm__run_dir(),
                                            node, mount->address, mount->port);
    g_autofree char *lock_path = g_strconcat(path, ".lock", NULL);
    g_autofree char *fencing = g_strdup_printf("%" PRIi64, f->verdict->time_us);
    g_autofree char *handled = NULL;
    g_autoptr(qm_lock) lock = NULL;

    if (!qm__runtime_prepare(NULL, error) ||
        !qm__lock_take(lock_path, "ending an NFS lease", f->t->deadline, &lock,
                       error))
        return false;
    if (g_file_get_contents(path, &handled, NULL, NULL) &&
        strcmp(handled, fencing) == 0)
        return true;
    if (!end_on_server(f, mount, ret_ended, error))
        return false;
    (void) g_file_set_contents(path, fencing, -1, NULL); /* or it is repeated */
    return true;
}

static void
end_and_report(fenced_node *f, const qm_nfs_mount *mount)
{
    g_autoptr(GError) why = NULL;
    g_autofree char *text = NULL;
    bool ended = false;

    if (g_get_real_time() > f->verdict->time_us + mount->lease_s * QM_S)
        return;
    if (!end_once(f, mount, &ended, &why))
        text = g_strdup_printf("did not end the lease of %s on %s: %s; its "
                               "locks expire within %u s",
                               f->client->node, mount->address, why->message,
                               mount->lease_s);
    else if (ended)
        text = g_strdup_printf("ended the lease of fenced node %s on %s",
                               f->client->node, mount->address);
    if (text != NULL)
        f->t->report(f->t->opaque, "nfs", text);
}

static bool
take_over(const qm_nfs_takeover *t, GError **error)
{
    g_autoptr(GPtrArray) clients = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__cib_load_without_vms(t->deadline, &cib, error))
        return false;
    if (!qm__nfs_ending_enabled(cib))
        return true;
    clients = qm__nfs_clients(cib);
    for (guint i = 0; i < clients->len; i++) {
        const qm_nfs_client *client = clients->pdata[i];
        g_auto(qm_inquiry) q = {.node = client->node};
        fenced_node f = {t, client, &q.verdict};

        if (client->owners[0] == NULL || !client->down)
            continue;
        if (!qm__notes_inquire(&q, t->deadline, error))
            return false;
        if (q.pending || q.verdict.fate < QM_FATE_UNPROVEN)
            continue;
        for (guint k = 0; k < t->mounts->len; k++)
            end_and_report(&f, t->mounts->pdata[k]);
    }
    return true;
}

void
qm__nfs_take_over(const qm_nfs_takeover *t)
{
    g_autoptr(GError) why = NULL;

    if (t->mounts->len > 0 && !take_over(t, &why))
        t->report(t->opaque, "nfs", why->message);
}
