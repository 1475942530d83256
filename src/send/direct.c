/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * By libvirt's own migration: disks and memory go from one QEMU to the other
 * while the guest runs.
 *
 * At its end libvirt lets the guest go on here if the other host's last answer
 * is lost, though it may run there by then.  So it is left paused there, and
 * this command lets it run.  If the command is killed, libvirt takes back a
 * migration that is not complete; one that is, is found by settle.c.
 *
 * Invariant: the guest does not run there before its QEMU here has ended, nor
 * before that is written down.
 */
#include "config.h"
#include <fcntl.h>
#include <unistd.h>
#include "virt/state-file.h"
#include "base/crash.h"
#include "base/timeouts.h"
#include "virt/live.h"
#include "virt/ssh-tunnel.h"
#include "virt/virt-migrate.h"
#include "send.h"
#include "volume.h"

#define LOOK      (200 * QM_MS)
#define CALL      (30 * QM_S)
#define AUTOSTART QM_SYSCONFDIR "/libvirt/qemu/autostart"
#define PASSES    3   /* over the disks, until their copy counts as endless */
#define FIRST_MS  50  /* pause that a migration may end with, */
#define PAUSE_MS  300 /* and at last */
#define THROTTLE  99  /* percent */
#define SLOWEST                                                                \
    (10 * 1024 * 1024) /* bytes/s; a guest that writes faster than             \
                         its memory goes out is paused at last */

typedef struct {
    send_job *job;
    virDomainPtr domain;  /* here */
    char *live, *defined; /* its XML there */
    qm_tunnel *tunnel;    /* NULL: it goes to a port there */
    qm_migrate_options options;
    qm_virt_migration *call;
    qm_migrate_state state; /* of the call, as seen last */
    bool memory;            /* it is on its way */
    qm_live *steer;         /* NULL: not needed yet */
    uint64_t shown;         /* bytes of this phase */
    GError *given_up;       /* why it was told to end; NULL: it was not */
} migration;

/* --- while it goes on ---------------------------------------------------- */

/* It says so once, and asks libvirt as often as it needs. */
static void
give_up(migration *m, GError *why, bool lost)
{
    if (m->given_up == NULL)
        m->given_up = why;
    else
        g_clear_error(&why);
    qm__virt_migration_abort(m->call, lost);
}

/* A guest that has been sent once over, and goes on, writes much: it is
 * throttled, longer pauses are allowed to it, and at last it is paused. */
static void
steer(migration *m)
{
    const qm_converge_limits limits = {
        .downtime_limit_ms = PAUSE_MS,
        .max_throttle = THROTTLE,
        .until = qm__deadline_in(60 * QM_S +
                                 qm__transfer_time(m->job->memory, SLOWEST))};

    /* Without it QEMU ends as it likes. */
    (void) qm__live_start(m->job->here->uri, m->job->note->uuid, &limits, false,
                          qm__deadline_in(CALL), &m->steer, NULL);
}

static void
look_at_memory(migration *m, const virDomainJobInfo *info)
{
    if (!m->memory) {
        m->memory = true;
        m->shown = 0;
        send_tell_phase(&m->job->tell, SEND_PHASE_MEMORY, info->memTotal);
        (void) virDomainMigrateSetMaxDowntime(m->domain, FIRST_MS, 0);
    }
    if (m->steer == NULL && info->memProcessed > info->memTotal)
        steer(m);
}

/* Memory follows only when the copies of the disks have caught up. */
static bool
is_outrun(const send_job *job, uint64_t copied)
{
    uint64_t size = 0;

    QM_EACH_IN (const send_copy, d, job->note->disks)
        if (d->mirrored)
            size += d->from->capacity;
    return size > 0 && copied / PASSES > size;
}

static void
look(migration *m)
{
    send_job *job = m->job;
    virDomainJobInfo info = {0};
    uint64_t now = m->shown;
    GError *why = NULL;

    if (virDomainGetJobInfo(m->domain, &info) == 0) {
        if (m->memory || info.memProcessed > 0)
            look_at_memory(m, &info);
        else
            job->tell.total = info.fileTotal;
        now = m->memory ? info.memProcessed : info.fileProcessed;
    }
    if (!send_tell_bytes(&job->tell, now - MIN(now, m->shown), &why) ||
        !qm__virt_migration_may_send(&m->options, info.memProcessed, &why))
        give_up(m, why, false);
    else if (virConnectIsAlive(job->there->conn) != 1)
        give_up(m,
                g_error_new(QM_ERROR, QM_ERROR_IO, "%s does not answer",
                            job->there->name),
                true);
    else if (!m->memory && is_outrun(job, now))
        give_up(
            m,
            g_error_new(QM_ERROR, QM_ERROR_BUSY,
                        "live migration does not converge: the guest writes "
                        "to its disks faster than they are copied"),
            false);
    m->shown = MAX(now, m->shown);
}

/* Until it is complete there, or libvirt has given up. */
static bool
follow(migration *m)
{
    for (;;) {
        int64_t until = qm__deadline_in(LOOK);

        qm__virt_migration_wait(m->call, until, &m->state);
        if (m->state.arrived || m->state.done)
            return m->state.arrived;
        if (qm__passed(until))
            look(m);
    }
}

/* --- its end ------------------------------------------------------------- */

/* libvirt does not set autostart for a VM that it migrates; but should this
 * host lose its power now, it must not start it when it is back.  libvirt reads
 * this link then, and settle.c sets right what it remembers. */
static void
forbid_autostart(const send_job *job)
{
    g_autofree char *link =
        g_strdup_printf(AUTOSTART "/%s.xml", job->note->name);

    if (job->note->autostart && job->note->from == NULL && unlink(link) == 0)
        (void) qm__sync_parent(link, NULL);
}

static bool
has_left(migration *m)
{
    while (!m->state.left && !m->state.done)
        qm__virt_migration_wait(m->call, qm__deadline_in(LOOK), &m->state);
    return m->state.left;
}

/* It is complete there, and ends here.  false: it goes on here, or it has to be
 * looked at. */
static bool
hand_over(migration *m, GError **error)
{
    send_job *job = m->job;
    g_autoptr(virDomain) there = NULL;

    QM_CRASH_POINT("send-arrived");
    if (m->steer != NULL)
        qm__live_ended(m->steer);
    if (!send_find_domain(job->there, job->note->uuid, &there, error))
        return false;
    if (there == NULL)
        return qm__refuse(error, "it has disappeared from the destination");
    if (!send_mark(job, error) ||
        !send_block_source(job, m->domain, true, error))
        return false;
    forbid_autostart(job);
    job->note->state = SEND_ASKED;
    if (!send_note_write(job->note, error))
        return false;
    QM_CRASH_POINT("send-asked");
    if (!has_left(m))
        return qm__refuse(error,
                          "libvirt here has not reported its completion");
    QM_CRASH_POINT("send-left");
    if (virDomainResume(there) < 0) /* it is looked at again */
        return true;
    if (m->state.paused_at != 0)
        job->pause = qm__now() - m->state.paused_at;
    QM_CRASH_POINT("send-resumed");
    return true;
}

/* --- all of it ----------------------------------------------------------- */

/* libvirt would make files there, but no logical volumes, and of qcow2 such
 * that take all of their room; and it leaves out what the guest cannot write
 * to. */
static bool
prepare(send_job *job, GError **error)
{
    QM_EACH_IN (send_copy, d, job->note->disks)
        if (d->fixed || send_keeps_luks_header(d)
                ? !send_copy_file(job, d, 0, error)
                : !send_volume_make_for(job->there, d, error))
            return false;
    return true;
}

static bool
begin(migration *m, GError **error)
{
    const send_job *job = m->job;

    m->options = (qm_migrate_options){
        .xml = m->live,
        .persistent_xml = m->defined,
        .uri = m->tunnel != NULL ? qm__tunnel_memory(m->tunnel) : job->address,
        .disks_uri = m->tunnel != NULL ? qm__tunnel_disks(m->tunnel) : NULL,
        .copy_disks = true,
        .live = true,
        .tls = job->tls,
        .source_here = job->note->from == NULL,
    };
    return qm__virt_migrate(m->domain, job->there->conn, &m->options, &m->call,
                            error);
}

/* If a mirror fails while memory is copied, libvirt may report only that the
 * destination's QEMU has exited. */
static void
name_full_pool(const send_job *job, GError **error)
{
    QM_EACH_IN (const send_copy, d, job->note->disks) {
        g_autofree char *left = NULL;
        uint64_t bytes;

        if (!d->mirrored ||
            !send_pool_is_nearly_full(job->there, d->to->pool, &bytes))
            continue;
        left = qm__bytes(bytes);
        g_prefix_error(error, "storage pool %s on %s has only %s free; ",
                       d->to->pool, job->there->name, left);
        return;
    }
}

static bool
run(migration *m, GError **error)
{
    const uint64_t uploaded = m->job->tell.sent;
    bool ok;

    QM_CRASH_POINT("send-migrating");
    send_tell_phase(&m->job->tell, SEND_PHASE_DISKS, 0);
    if (!begin(m, error))
        return false;
    ok = follow(m) && hand_over(m, error);
    while (!m->state.done)
        qm__virt_migration_wait(m->call, qm__deadline_in(LOOK), &m->state);
    if (!ok && m->state.error != NULL) {
        m->job->no_way =
            !m->state.arrived &&
            (m->given_up != NULL
                 ? g_error_matches(m->given_up, QM_ERROR, QM_ERROR_BUSY)
                 : m->job->tell.sent == uploaded);
        g_clear_error(error);
        g_propagate_error(
            error,
            g_error_copy(m->given_up != NULL ? m->given_up : m->state.error));
        if (m->given_up == NULL)
            name_full_pool(m->job, error);
    }
    return ok;
}

static void
clear(migration *m)
{
    qm__live_free(m->steer);
    g_clear_error(&m->given_up);
    qm__virt_migration_free(m->call);
    g_clear_pointer(&m->tunnel, qm__tunnel_free);
    g_free(m->live);
    g_free(m->defined);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(migration, clear)

/* SSH finds its way while files are made there. */
static bool
open_way(migration *m, GError **error)
{
    send_job *job = m->job;

    job->no_way =
        job->ssh &&
        (!qm__tunnel_new(job->here->conn, job->there->conn, job->note->uuid,
                         job->note->name, &m->tunnel, error) ||
         !qm__tunnel_start(m->tunnel, job->there->uri, NULL, error));
    if (job->no_way || !prepare(job, error) ||
        !send_flush(job, m->domain, error))
        return false;
    job->no_way =
        job->ssh && !qm__tunnel_wait(m->tunnel, qm__deadline_in(CALL), error);
    return !job->no_way;
}

bool
send_carry_direct(send_job *job, virDomainPtr domain, GError **error)
{
    g_auto(migration) m = {.job = job, .domain = domain};

    if (!send_claim(job, error) || !open_way(&m, error))
        return false;
    if (job->note->from != NULL) /* later nobody can, see forbid_autostart() */
        (void) virDomainSetAutostart(domain, 0);
    m.live = send_xml_there(job, domain, VIR_DOMAIN_XML_MIGRATABLE, error);
    if (m.live != NULL)
        m.defined = send_xml_there(job, domain, VIR_DOMAIN_XML_INACTIVE, error);
    return m.defined != NULL && run(&m, error);
}
