/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One attempt to get a usable session, on a thread of its own, so that the
 * loop answers `status` at once whatever the network does.  The thread owns
 * what it was given and shares nothing: no lock is needed.
 *
 * The invariant: whoever is preempted here was observed before the vault's
 * record was read.  A record that changes hands later has a new owner who
 * preempts us in turn; so the right is always asked inside qm__pr_acquire(),
 * never only before.
 */
#include "config.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "session.h"
#include "base/timeouts.h"

/* One attempt.  A lost SYN costs 1 s, then 3; an array that changes over to
 * its other controller takes its time for the rest. */
#define CONNECT_LIMIT (3 * QM_S)
#define LOGIN_LIMIT   (15 * QM_S)

struct session_job {
    GThread *thread;
    const gate_settings *settings;
    keeper *keeper;
    session_order order;
    session_result result;
    int done; /* eventfd, the loop's */
};

static int64_t
within(int64_t limit, int64_t deadline)
{
    return MIN(qm__deadline_in(limit), deadline);
}

static bool
have_right(void *opaque, GError **error)
{
    const session_job *job = opaque;
    const session_order *o = &job->order;

    return keeper_right(job->keeper, o->generation,
                        o->need_quorum && job->settings->check_quorum,
                        o->deadline, error);
}

/* --- the job ------------------------------------------------------------- */

/* A target that comes back with another LUN in place of ours must not get
 * the guest's writes.  One that has grown is ours still. */
static bool
is_same_lun(const session_job *job, const qm_lun *lun, GError **error)
{
    const qm_lun_info *was = &job->order.expected;
    const qm_lun_info *is = qm__lun_info(lun);

    if (was->size == 0 ||
        (was->block_size == is->block_size &&
         qm__lun_same(was->serial, was->size, is->serial, is->size)))
        return true;
    return qm__fail(
        error, QM_ERROR_MISMATCH,
        "%s is another LUN than before: %" PRIu64 " bytes, serial \"%s\"; "
        "was %" PRIu64 " bytes, serial \"%s\"",
        job->settings->url.text, is->size, is->serial, was->size, was->serial);
}

static bool
log_in(session_job *job, GError **error)
{
    const gate_settings *s = job->settings;
    bool first = job->order.expected.size == 0;
    g_auto(GStrv) portals =
        keeper_portals(job->keeper, first, job->order.deadline);
    qm_lun_params params = {
        .portals = portals,
        .avoid = job->order.avoid,
        .bulk_writes = !s->read_only,
        .connect_limit = CONNECT_LIMIT,
        .url = &s->url,
        .initiator = s->initiator,
        .chap_secret = s->secret,
        .nexus = s->read_only ? QM_NEXUS_READER : QM_NEXUS_WRITER,
        .node_id = s->node_id,
        .locked = true, /* the gate has the lock, whatever its sessions do */
        .isid = job->order.isid,
    };

    return qm__lun_open(&params, within(LOGIN_LIMIT, job->order.deadline),
                        &job->order.lun, error) &&
           is_same_lun(job, job->order.lun, error);
}

/* Only where the target knows no reservations at all: one that refuses us has
 * a reason.  The reset is better than nothing: what another node has sent
 * before it is not carried out later, unless that node sends it again. */
static bool
acquire_unfenced(session_job *job, GError *why, GError **error)
{
    qm_lun *lun = job->order.lun;
    g_auto(qm_pr_state) state = {0};
    g_autoptr(GError) no = NULL;

    if (!job->settings->allow_unfenced ||
        !g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED) ||
        qm__pr_read(lun, job->order.deadline, &state, &no) ||
        !g_error_matches(no, QM_ERROR, QM_ERROR_UNSUPPORTED))
        return qm__propagate(error, &why);
    g_error_free(why);
    g_clear_error(&no);
    if (!have_right(job, error))
        return false;
    if (!qm__lun_reset(lun, job->order.deadline, &no) &&
        !g_error_matches(no, QM_ERROR, QM_ERROR_UNSUPPORTED))
        return qm__propagate(error, &no);
    job->result.unfenced = true;
    return true;
}

static bool
attempt(session_job *job, GError **error)
{
    session_order *o = &job->order;
    GError *why = NULL;

    if (o->lun == NULL && !log_in(job, error))
        return false;
    if (!o->acquire)
        return true;
    /* A node without quorum would register at the new owner's LUN again and
     * again, and the attempt that its limit cuts short could not unregister. */
    if (o->need_quorum && job->settings->check_quorum &&
        !keeper_quorum(job->keeper, o->deadline, error))
        return false;
    return qm__pr_acquire(o->lun, job->settings->node_id, have_right, job,
                          o->deadline, &job->result.key, &why) ||
           acquire_unfenced(job, why, error);
}

/* After a failure the session goes too: it may be registered by now, and a
 * standby must not be. */
static gpointer
run(gpointer data)
{
    session_job *job = data;
    uint64_t one = 1;

    if (attempt(job, &job->result.error)) {
        job->result.lun = job->order.lun;
        job->result.acquired = job->order.acquire;
    } else {
        qm__lun_drop(job->order.lun);
    }
    if (write(job->done, &one, sizeof one) < 0) /* cannot: eventfd, no limit */
        g_error("eventfd: %s", g_strerror(errno));
    return NULL;
}

session_job *
session_start(const gate_settings *settings, keeper *k,
              const session_order *order, int done)
{
    session_job *job = g_new0(session_job, 1);

    job->settings = settings;
    job->keeper = k;
    job->order = *order;
    job->done = done;
    job->thread = g_thread_new("session", run, job);
    return job;
}

void
session_finish(session_job *job, session_result *ret_result)
{
    g_thread_join(job->thread);
    *ret_result = job->result;
    g_free(job->order.avoid);
    g_free(job);
}
