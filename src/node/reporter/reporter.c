/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker stops quickmigd in standby and without quorum, when there is most
 * to report.  So the reporter outlives it, and ends with Pacemaker instead.  It
 * changes nothing in the CIB but what pacemaker/sbd.c publishes.
 *
 * Invariant: no local failure ends it.  Without quickmigd, nothing would start
 * it again.
 */
#include "config.h"
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <syslog.h>
#include <unistd.h>
#include "base/daemon.h"
#include "base/fd.h"
#include "base/harden.h"
#include "base/key-file.h"
#include "base/log.h"
#include "base/runtime.h"
#include "base/spawn.h"
#include "hints/seal.h"
#include "inspection.h"
#include "ops/registry.h"
#include "outbox.h"
#include "pacemaker/cib.h"
#include "pacemaker/cluster-noted.h"
#include "pacemaker/failover.h"
#include "pacemaker/fence-watch.h"
#include "replica.h"
#include "node/reconcile/reconcile.h"
#include "node/roles.h"
#include "reporter.h"

#define PROGRAM       "program" /* a file: which one quickmigd was started from */
#define INSPECT       "inspect\n" /* a message to the first reporter */
#define CIB_FILE      "/var/lib/pacemaker/cib/cib.xml"
#define TICK_MS       1000
#define CALL          (10 * QM_S)
#define START_EVERY   (10 * QM_S)
#define CIB_EVERY     (30 * QM_S)
#define CIB_SOONEST   (2 * QM_S)
#define SETTLE        (5 * QM_S) /* until it has the other nodes' events */
#define FIRST_STORAGE (60 * QM_S)
#define FIRST_VAULTS  (300 * QM_S)
#define WITNESS_EVERY (10 * QM_S)
#define SILENCE       (300 * QM_S) /* of Corosync, before it has connected */
#define NOTES_STEP    (20 * QM_S)  /* from one reporter's turn to the next */

typedef struct {
    qm_node self;
    int64_t token; /* corosync notices a failure after that time */
    qm_replica replica;
    qm_outbox outbox;
    qm_inspection cluster, storage, notes, links;
    GHashTable *left; /* for the next inspection */
    int64_t cib_read_at, settled_at, witness_at, revive_at;
    int64_t answered_at; /* Corosync's last answer to a query */
    int64_t cib_written; /* the time of CIB_FILE */
    bool read_failed;    /* of the CIB, the last time */
    bool has_key; /* in the CIB; without it, no other reporter hears this one */
    bool changed; /* the log, since the outbox has seen it */
    bool daemon;  /* quickmigd runs here */
    bool inspect; /* it has started or stopped on some node */
    bool defining; /* a resource is about to be completed */
} reporter;

/* --- its start and end --------------------------------------------------- */

/* @claim: from now on, this program is the current one. */
static bool
is_current_program(bool claim)
{
    g_autofree char *path = qm__ev_run_path(PROGRAM), *own = NULL,
                    *current = NULL;
    struct stat st = {0};

    (void) stat("/proc/self/exe", &st);
    own = g_strdup_printf("%ju", (uintmax_t) st.st_ino);
    (void) g_file_get_contents(path, &current, NULL, NULL);
    return qm__same(own, current) ||
           (claim ? qm__store_text(path, own, NULL) : current == NULL);
}

void
qm__reporter_ensure(void)
{
    static int64_t next;

    /* Each would wait for /run, so only the first call starts one without. */
    if (!qm__passed(next) || (!qm__runtime_prepare(NULL, NULL) && next != 0))
        return;
    next = qm__deadline_in(START_EVERY);
    (void) is_current_program(true);
    if (!qm__reporter_runs())
        (void) qm__role_spawn(QM_ROLE_REPORT, NULL);
}

static bool
has_vms(const qm_cib *cib)
{
    QM_EACH (r, cib->primitives)
        if (r->vm)
            return true;
    return false;
}

/* Watchdog fencing needs a witness; see pacemaker/verdict.c. */
static bool
is_wanted(const qm_cib *cib)
{
    QM_EACH (r, cib->primitives)
        if (r->daemon)
            return true;
    return qm__daemon_runs() || (has_vms(cib) && qm__sbd_runs());
}

/* Pacemaker writes the file whenever the configuration has changed. */
static bool
is_reconfigured(reporter *r, bool seen)
{
    struct stat st = {0};
    int64_t written;

    (void) stat(CIB_FILE, &st); /* else it is noticed later */
    written = st.st_mtim.tv_sec * QM_S + st.st_mtim.tv_nsec / 1000;
    if (seen)
        r->cib_written = written;
    return written != r->cib_written;
}

/* A failed read of the CIB does not show that: it may have a local cause.  So
 * may Corosync's silence, unless it lasts. */
static bool
pacemaker_has_ended(reporter *r)
{
    g_autoptr(GArray) nodes = NULL;

    if (!qm__cluster_attribute_managers(qm__deadline_in(CALL), &nodes, NULL))
        return r->replica.mesh == NULL && qm__passed(r->answered_at + SILENCE);
    r->answered_at = qm__now();
    QM_EACH_ITEM (const uint32_t, id, nodes)
        if (*id == r->self.id)
            return false;
    return true;
}

/* The first reporter misses a fencing if it was that of its own node.  So each
 * further one records, in turn, those that it has judged and the log lacks. */
static bool
inspects_notes(const reporter *r)
{
    return r->outbox.rank > 0 && r->has_key && qm__passed(r->settled_at);
}

/* False: it has to end. */
static bool
read_cib(reporter *r)
{
    bool soon = r->read_failed || (!r->has_key && r->daemon) ||
                qm__mesh_lacks_key(r->replica.mesh) ||
                !qm__passed(r->settled_at) || r->defining ||
                (inspects_notes(r) && qm__passed(r->notes.due)) ||
                is_reconfigured(r, false);
    g_autoptr(qm_cib) cib = NULL;
    bool had_key = r->has_key;
    const char *name;

    if (!qm__passed(r->cib_read_at + (soon ? CIB_SOONEST : CIB_EVERY)))
        return true;
    (void) is_reconfigured(r, true);
    r->read_failed = !qm__cib_load(qm__deadline_in(CALL), &cib, NULL);
    r->outbox.quorate = !r->read_failed && cib->quorum;
    r->cib_read_at = qm__now();
    qm__role_restart_timeout();
    if (r->read_failed)
        return !pacemaker_has_ended(r);
    r->defining = qm__defines_start(cib);
    qm__notes_refresh(cib, qm__deadline_in(CALL));
    if (inspects_notes(r))
        qm__inspect_notes(&r->notes, cib, r->outbox.rank * NOTES_STEP);
    if (has_vms(cib)) /* a failure is retried */
        (void) qm__watchdog_publish(cib, r->self.name, qm__deadline_in(CALL),
                                    NULL);
    if (qm__mesh_configure(r->replica.mesh, cib) || !had_key)
        r->replica.announce_at = 0;
    r->has_key = qm__cib_permanent(cib, r->self.name, QM_NODE_KEY) != NULL;
    if (r->has_key && !had_key)
        r->settled_at = qm__deadline_in(SETTLE);
    name = qm__cib_property(cib, "cluster-name");
    r->outbox.cluster = g_intern_string(name != NULL ? name : "");
    return (r->defining || is_wanted(cib)) && is_current_program(false);
}

/* --- the other reporters ------------------------------------------------- */

static void
on_message(void *opaque, const qm_mesh_peer *from, const char *text,
           bool is_new)
{
    reporter *r = opaque;

    if (is_new) {
        r->replica.announce_at = 0;
        qm__fencing_look();
        if (r->outbox.rank > 0)
            g_hash_table_remove(r->left, from->name);
    }
    r->inspect |= is_new || qm__same(text, INSPECT);
    qm__replica_receive(&r->replica, from, text);
}

static void
on_left(void *opaque, const qm_mesh_peer *peer)
{
    reporter *r = opaque;
    int64_t time =
        g_get_real_time() - MIN(r->token, qm__now() - peer->heard_at);

    qm__ops_import(peer->name, "");
    qm__departure_note(peer->name, time);
    qm__reconcile_request(); /* its commands may have left settings */
    g_hash_table_insert(r->left, g_strdup(peer->name),
                        g_memdup2(&time, sizeof time));
    r->cib_read_at = 0;
}

/* --- the loop ------------------------------------------------------------ */

static gboolean
hand_over(gpointer node, gpointer time, gpointer inspection)
{
    qm_inspection *in = inspection;

    g_hash_table_insert(in->left, node, time);
    in->due = 0;
    return TRUE;
}

static void
start_inspections(reporter *r)
{
    if (qm__errand_is_over(&r->cluster.errand)) {
        (void) g_hash_table_foreach_steal(r->left, hand_over, &r->cluster);
        if (r->inspect)
            r->cluster.due = 0;
        r->inspect = false;
        if (qm__passed(r->cluster.due))
            qm__errand_start(&r->cluster.errand, qm__inspect_cluster,
                             &r->cluster);
    }
    if (r->outbox.quorate && qm__errand_is_over(&r->storage.errand) &&
        qm__passed(r->storage.due))
        qm__errand_start(&r->storage.errand, qm__inspect_storage, &r->storage);
}

static void
inspect_links(reporter *r)
{
    if (qm__errand_is_over(&r->links.errand) && qm__passed(r->links.due))
        qm__errand_start(&r->links.errand, qm__inspect_links, &r->links);
}

/* Pacemaker starts quickmigd here only after it has stopped on a node that is
 * leaving.  If that node has lost its storage, it waits for our answer. */
static void
start_witness(reporter *r)
{
    if (!r->outbox.quorate || !qm__passed(r->witness_at))
        return;
    r->witness_at = qm__deadline_in(WITNESS_EVERY);
    if (!qm__daemon_runs()) /* a failure is retried */
        (void) qm__task_start(QM_TASK_WITNESS, "", NULL);
}

static void
revive_daemon(reporter *r)
{
    static const char *const argv[] = {QM_SBINDIR "/quickmigd", NULL};
    const char *waiter;
    int code;

    if (r->daemon || !qm__passed(r->revive_at) || !qm__daemon_will_run() ||
        (waiter = qm__daemon_awaited_by()) == NULL)
        return;
    qm__warning("quickmigd has died; starting it, because %s waits for it",
                waiter);
    (void) qm__spawn(argv, qm__deadline_in(CALL), &code, NULL, NULL, NULL);
    r->revive_at = qm__deadline_in(START_EVERY);
}

/* quickmigd stops and starts with its node's standby, which may be over before
 * the next regular inspection. */
static void
watch_daemon(reporter *r)
{
    if (r->daemon == qm__daemon_runs())
        return;
    r->daemon = !r->daemon;
    r->inspect = true;
    qm__mesh_send(r->replica.mesh, NULL, INSPECT);
}

/* Until a watch can be set up, every call reports a change. */
static bool
has_changed(struct pollfd *p, int (*watch)(void))
{
    if (p->fd >= 0)
        return qm__inotify_drain(p->fd);
    p->fd = watch();
    return true;
}

static void
serve(reporter *r)
{
    struct pollfd fds[] = {{-1, POLLIN, 0},
                           {-1, POLLIN, 0},
                           {qm__mesh_fd(r->replica.mesh), POLLIN, 0}};

    qm__replica_reload(&r->replica);
    while (read_cib(r) && qm__mesh_dispatch(r->replica.mesh)) {
        if (has_changed(&fds[0], qm__ev_log_watch) ||
            qm__ev_log_wants_retry()) {
            qm__replica_reload(&r->replica);
            r->changed = true;
        }
        if (has_changed(&fds[1], qm__ops_watch))
            qm__replica_send_operations(&r->replica);
        qm__replica_announce(&r->replica);
        watch_daemon(r);
        revive_daemon(r);
        r->outbox.rank = qm__mesh_rank(r->replica.mesh);
        if (r->has_key && qm__passed(r->settled_at)) {
            if (r->outbox.rank == 0)
                start_inspections(r);
            inspect_links(r);
            qm__outbox_poll(&r->outbox, r->replica.log, r->changed);
            r->changed = false;
        }
        start_witness(r);
        qm__notes_flush();
        (void) poll(fds, G_N_ELEMENTS(fds), TICK_MS);
    }
}

static bool
prepare(reporter *r, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;
    uint32_t token_ms, consensus_ms;

    if (!qm__cluster_open(qm__deadline_in(CALL), &cluster, error))
        return false;
    qm__cluster_totem(cluster, &token_ms, &consensus_ms);
    *r = (reporter){
        .self = *qm__cluster_self(cluster),
        .token = ((int64_t) token_ms + consensus_ms) * QM_MS,
        .left = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free),
        .cluster = {.self = r->self.name,
                    .began_us = g_get_real_time(),
                    .left = g_hash_table_new_full(g_str_hash, g_str_equal,
                                                  g_free, g_free)},
        .storage = {.due = qm__deadline_in(FIRST_STORAGE),
                    .deep_due = qm__deadline_in(FIRST_VAULTS)},
        .notes = {.began_us = g_get_real_time()},
        .links = {.self = r->self.name},
        .cib_read_at = -CIB_EVERY,
        .answered_at = qm__now(),
        .witness_at = qm__deadline_in(WITNESS_EVERY),
        .changed = true,
    };
    return true;
}

/* BUSY: another reporter runs.  The lock is held until the process ends. */
static bool
open_files(reporter *r, GError **error)
{
    static qm_lock *lock;
    g_autofree char *path =
        g_build_filename(qm__run_dir(), QM_REPORTER_LOCK, NULL);

    return (lock != NULL ||
            (qm__runtime_prepare(NULL, error) &&
             qm__lock_take(path, "the events", 0, &lock, error))) &&
           qm__ev_log_init(r->self.name, error) &&
           qm__mesh_open(r->self.id,
                         &(qm_mesh_callbacks){on_message, on_left, r},
                         &r->replica.mesh, error);
}

int
qm__reporter_main(void)
{
    static reporter r;
    g_autoptr(GError) why = NULL;

    (void) qm__lift_limits();
    (void) signal(SIGPIPE, SIG_IGN);
    (void) mallopt(M_ARENA_MAX, 1); /* as in quickmigd */
    openlog(QM_REPORTER_NAME, 0, LOG_DAEMON);
    if (!prepare(&r, &why)) {
        qm__warning("cannot record events: %s", why->message);
        return EXIT_FAILURE;
    }
    for (bool first = true; !open_files(&r, &why); first = false) {
        if (why->code == QM_ERROR_BUSY || pacemaker_has_ended(&r))
            return EXIT_SUCCESS;
        if (first)
            qm__warning("cannot record events yet: %s", why->message);
        g_clear_error(&why);
        g_usleep(CIB_SOONEST);
        qm__role_restart_timeout();
    }
    qm__fencing_watch();
    serve(&r);
    _exit(EXIT_SUCCESS); /* an errand may still run */
}
