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
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include <json-glib/json-glib.h>
#include <libvirt/libvirt-qemu.h>
#include "base/crash.h"
#include "base/timeouts.h"
#include "guest/live.h"
#include "guest/vm.h"
#include "send.h"
#include "ssh.h"
#include "volume.h"

#define LOOK      (200 * QM_MS)
#define CALL      (30 * QM_S)
#define AUTOSTART QM_SYSCONFDIR "/libvirt/qemu/autostart"
#define PASSES    3   /* over the disks, until their copy counts as endless */
#define FIRST_MS  50  /* pause that a migration may end with, */
#define PAUSE_MS  300 /* and at last */
#define SLOWEST                                                                \
    (10 * 1024 * 1024) /* bytes/s; a guest that writes faster than             \
                         its memory goes out is paused at last */

/* What libvirt tells, on threads of its own. */
typedef struct {
    GMutex mutex;
    GCond changed;
    uint8_t uuid[QM_UUID_LEN];
    int64_t paused_at; /* here; 0: not */
    bool there;        /* complete, and paused there */
    bool done;         /* libvirt's call has returned; */
    GError *why;       /* NULL: it went well */
} news;

typedef struct {
    send_job *job;
    virDomainPtr domain;  /* here */
    char *live, *defined; /* its XML there */
    send_tunnel *tunnel;  /* NULL: it goes to a port there */
    news *news;
    int qemu; /* its process here, as pidfd; -1: not known */
    int events_here, events_there;
    bool memory;      /* it is on its way */
    qm_live *steer;   /* NULL: not needed yet */
    uint64_t shown;   /* bytes of this phase */
    GError *given_up; /* why it was told to end; NULL: it was not */
} migration;

/* --- events -------------------------------------------------------------- */

static void
clear_news(void *data)
{
    news *n = data;

    g_clear_error(&n->why);
    g_mutex_clear(&n->mutex);
    g_cond_clear(&n->changed);
}

static void
release_news(void *data)
{
    g_atomic_rc_box_release_full(data, clear_news);
}

static int
on_here(virConnectPtr conn, virDomainPtr domain, int event, int detail,
        void *opaque)
{
    news *n = opaque;

    if (event != VIR_DOMAIN_EVENT_SUSPENDED)
        return 0;
    g_mutex_lock(&n->mutex);
    n->paused_at = qm__now();
    g_mutex_unlock(&n->mutex);
    return 0;
}

static int
on_there(virConnectPtr conn, virDomainPtr domain, int event, int detail,
         void *opaque)
{
    uint8_t uuid[QM_UUID_LEN];
    news *n = opaque;

    if (event != VIR_DOMAIN_EVENT_SUSPENDED ||
        detail != VIR_DOMAIN_EVENT_SUSPENDED_PAUSED ||
        virDomainGetUUID(domain, uuid) < 0 ||
        memcmp(uuid, n->uuid, sizeof uuid) != 0)
        return 0;
    g_mutex_lock(&n->mutex);
    n->there = true;
    g_cond_signal(&n->changed);
    g_mutex_unlock(&n->mutex);
    return 0;
}

/* -1: without; then it is seen a little later. */
static int
listen_to(const send_host *host, virDomainPtr domain, news *n,
          virConnectDomainEventCallback call)
{
    int id = virConnectDomainEventRegisterAny(
        host->conn, domain, VIR_DOMAIN_EVENT_ID_LIFECYCLE,
        VIR_DOMAIN_EVENT_CALLBACK(call), g_atomic_rc_box_acquire(n),
        release_news);

    if (id < 0)
        release_news(n);
    return id;
}

static void
stop_listening(const send_host *host, int id)
{
    if (id >= 0)
        (void) virConnectDomainEventDeregisterAny(host->conn, id);
}

/* --- libvirt's call ------------------------------------------------------ */

/* Never VIR_MIGRATE_NON_SHARED_SYNCHRONOUS_WRITES.  If such a mirror is
 * cancelled or fails during a write of the guest, QEMU (7.2, and unchanged in
 * 10) uses freed memory and crashes, here at the source. */
static virDomainPtr
migrate(const migration *m)
{
    const send_job *job = m->job;
    const char *address =
        m->tunnel != NULL ? send_tunnel_memory(m->tunnel) : job->address;
    const unsigned flags = VIR_MIGRATE_LIVE | VIR_MIGRATE_PERSIST_DEST |
                           VIR_MIGRATE_PAUSED | VIR_MIGRATE_NON_SHARED_DISK |
                           VIR_MIGRATE_ABORT_ON_ERROR |
                           (job->tls ? VIR_MIGRATE_TLS : 0);
    virTypedParameterPtr params = NULL;
    virDomainPtr made = NULL;
    int n = 0, max = 0;

    if (virTypedParamsAddString(&params, &n, &max, VIR_MIGRATE_PARAM_DEST_XML,
                                m->live) == 0 &&
        virTypedParamsAddString(&params, &n, &max,
                                VIR_MIGRATE_PARAM_PERSIST_XML,
                                m->defined) == 0 &&
        (address == NULL ||
         virTypedParamsAddString(&params, &n, &max, VIR_MIGRATE_PARAM_URI,
                                 address) == 0) &&
        (m->tunnel == NULL ||
         virTypedParamsAddString(&params, &n, &max, VIR_MIGRATE_PARAM_DISKS_URI,
                                 send_tunnel_disks(m->tunnel)) == 0))
        made = virDomainMigrate3(m->domain, job->there->conn, params,
                                 (unsigned) n, flags);
    virTypedParamsFree(params, n);
    return made;
}

static void *
run_migration(void *data)
{
    migration *m = data;
    virDomainPtr made = migrate(m);
    GError *why = NULL;

    if (made == NULL)
        (void) send_failed(m->job->here, "migrating the VM", &why);
    else
        (void) virDomainFree(made);
    g_mutex_lock(&m->news->mutex);
    m->news->why = why;
    m->news->done = true;
    g_cond_signal(&m->news->changed);
    g_mutex_unlock(&m->news->mutex);
    return NULL;
}

/* --- while it goes on ---------------------------------------------------- */

/* A connection to a host that is gone lasts for a quarter of an hour, and QEMU
 * does not end a copy before it has got its answer: these are closed. */
static void
cut(const migration *m)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    g_autoptr(GString) command = g_string_new(NULL);
    g_autofree char *reply = NULL;
    JsonArray *all;
    char *text = NULL;

    if (virDomainQemuMonitorCommand(m->domain, "{\"execute\":\"query-yank\"}",
                                    &text, 0) < 0)
        return;
    reply = g_strdup(text);
    free(text);
    if (!json_parser_load_from_data(parser, reply, -1, NULL) ||
        !JSON_NODE_HOLDS_OBJECT(json_parser_get_root(parser)))
        return;
    all = json_object_get_array_member(
        json_node_get_object(json_parser_get_root(parser)), "return");
    for (guint i = 0; all != NULL && i < json_array_get_length(all); i++) {
        JsonObject *one = json_array_get_object_element(all, i);
        const char *type =
            json_object_get_string_member_with_default(one, "type", "");
        const char *node =
            json_object_get_string_member_with_default(one, "node-name", "");

        if (strcmp(type, "migration") == 0)
            g_string_append(command, ",{\"type\":\"migration\"}");
        else if (strcmp(type, "block-node") == 0 &&
                 g_str_has_prefix(node, "migration-"))
            g_string_append_printf(
                command, ",{\"type\":\"block-node\",\"node-name\":\"%s\"}",
                node);
    }
    if (command->len == 0)
        return;
    command->str[0] = '[';
    g_string_prepend(command,
                     "{\"execute\":\"yank\",\"arguments\":{\"instances\":");
    g_string_append(command, "]}}");
    text = NULL;
    (void) virDomainQemuMonitorCommand(m->domain, command->str, &text, 0);
    free(text);
}

/* It says so once, and asks libvirt as often as it needs. */
static void
give_up(migration *m, GError *why, bool lost)
{
    if (m->given_up == NULL)
        m->given_up = why;
    else
        g_clear_error(&why);
    if (lost)
        cut(m);
    (void) virDomainAbortJob(m->domain); /* too late, or it ends at once */
}

/* A guest that has been sent once over, and goes on, writes much: longer pauses
 * are allowed to it, and at last it is paused. */
static void
steer(migration *m)
{
    const qm_converge_limits limits = {
        .downtime_limit_ms = PAUSE_MS,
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

    for (guint i = 0; i < job->note->disks->len; i++) {
        const send_disk *d = job->note->disks->pdata[i];

        if (d->mirrored)
            size += d->capacity;
    }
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
    if (!send_tell_bytes(&job->tell, now - MIN(now, m->shown), &why))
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
    news *n = m->news;
    bool there;

    g_mutex_lock(&n->mutex);
    while (!n->done && !n->there) {
        if (g_cond_wait_until(&n->changed, &n->mutex,
                              g_get_monotonic_time() + LOOK))
            continue;
        g_mutex_unlock(&n->mutex);
        look(m);
        g_mutex_lock(&n->mutex);
    }
    there = n->there || n->why == NULL;
    g_mutex_unlock(&n->mutex);
    return there;
}

/* --- its end ------------------------------------------------------------- */

/* libvirt changes nothing of a VM that it migrates; but should this host lose
 * its power now, it must not start it when it is back.  libvirt reads this link
 * then, and settle.c sets right what it remembers. */
static void
forbid_autostart(const send_job *job)
{
    g_autofree char *link =
        g_strdup_printf(AUTOSTART "/%s.xml", job->note->name);
    int dir;

    if (!job->note->autostart || job->note->from != NULL || unlink(link) < 0)
        return;
    dir = open(AUTOSTART, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return;
    (void) fsync(dir);
    (void) close(dir);
}

/* libvirt looks five times a second whether QEMU has ended; its process tells
 * at once. */
static bool
has_left(const migration *m)
{
    news *n = m->news;
    struct pollfd p = {.fd = m->qemu, .events = POLLIN};
    bool done = false, ok = false;

    while (!done) {
        if (m->qemu >= 0 && poll(&p, 1, (int) (LOOK / QM_MS)) > 0)
            return true;
        g_mutex_lock(&n->mutex);
        if (m->qemu < 0 && !n->done)
            (void) g_cond_wait_until(&n->changed, &n->mutex,
                                     g_get_monotonic_time() + LOOK);
        done = n->done;
        ok = n->why == NULL;
        g_mutex_unlock(&n->mutex);
    }
    return ok;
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
    if (!send_mark(job, error))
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
    g_mutex_lock(&m->news->mutex);
    if (m->news->paused_at != 0)
        job->pause = qm__now() - m->news->paused_at;
    g_mutex_unlock(&m->news->mutex);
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
    for (guint i = 0; i < job->note->disks->len; i++) {
        send_disk *d = job->note->disks->pdata[i];

        if (d->fixed || send_keeps_luks_header(d)
                ? !send_copy_file(job, d, 0, error)
                : !send_volume_make_for(job->there, d, error))
            return false;
    }
    return true;
}

static bool
run(migration *m, GError **error)
{
    const uint64_t uploaded = m->job->tell.sent;
    GThread *thread;
    bool ok;

    QM_CRASH_POINT("send-migrating");
    send_tell_phase(&m->job->tell, SEND_PHASE_DISKS, 0);
    thread = g_thread_try_new("migrate", run_migration, m, error);
    if (thread == NULL)
        return false;
    ok = follow(m) && hand_over(m, error);
    (void) g_thread_join(thread);
    if (!ok && m->news->why != NULL) {
        GError **why = m->given_up != NULL ? &m->given_up : &m->news->why;

        m->job->no_way =
            !m->news->there &&
            (m->given_up != NULL
                 ? g_error_matches(m->given_up, QM_ERROR, QM_ERROR_BUSY)
                 : m->job->tell.sent == uploaded);
        g_clear_error(error);
        g_propagate_error(error, g_steal_pointer(why));
    }
    return ok;
}

static void
clear(migration *m)
{
    if (m->qemu >= 0)
        (void) close(m->qemu);
    qm__live_free(m->steer);
    g_clear_error(&m->given_up);
    g_clear_pointer(&m->news, release_news);
    g_clear_pointer(&m->tunnel, send_tunnel_close);
    g_free(m->live);
    g_free(m->defined);
}

/* SSH finds its way while files are made there. */
static bool
open_way(migration *m, GError **error)
{
    send_job *job = m->job;

    job->no_way = job->ssh && !send_tunnel_open(job, &m->tunnel, error);
    if (job->no_way || !prepare(job, error) ||
        !send_flush(job, m->domain, error))
        return false;
    job->no_way = job->ssh && !send_tunnel_wait(m->tunnel, error);
    return !job->no_way;
}

bool
send_carry_direct(send_job *job, virDomainPtr domain, GError **error)
{
    migration m = {.job = job, .domain = domain, .qemu = -1};
    bool ok;

    if (!send_claim(job, error) || !open_way(&m, error)) {
        clear(&m);
        return false;
    }
    if (job->note->from != NULL) /* later nobody can, see forbid_autostart() */
        (void) virDomainSetAutostart(domain, 0);
    m.live = send_xml_there(job, domain, VIR_DOMAIN_XML_MIGRATABLE, error);
    if (m.live != NULL)
        m.defined = send_xml_there(job, domain, VIR_DOMAIN_XML_INACTIVE, error);
    if (m.defined == NULL) {
        clear(&m);
        return false;
    }
    m.news = g_atomic_rc_box_new0(news);
    g_mutex_init(&m.news->mutex);
    g_cond_init(&m.news->changed);
    memcpy(m.news->uuid, job->note->uuid, sizeof m.news->uuid);
    if (job->note->from == NULL)
        m.qemu = qm__vm_watch_process(job->note->uuid);
    m.events_here = listen_to(job->here, domain, m.news, on_here);
    m.events_there = listen_to(job->there, NULL, m.news, on_there);
    ok = run(&m, error);
    stop_listening(job->here, m.events_here);
    stop_listening(job->there, m.events_there);
    clear(&m);
    return ok;
}
