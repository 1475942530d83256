/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <getopt.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <glib-unix.h>
#include "pacemaker/cluster.h"
#include "definitions.h"
#include "libvirt-events.h"
#include "hints/clocks.h"
#include "base/log.h"
#include "node.h"
#include "node/reconcile/attributes.h"
#include "rehearsals.h"
#include "base/daemon.h"
#include "base/runtime.h"
#include "engine/data/scratch-files.h"
#include "base/timeouts.h"
#include "base/harden.h"
#include "node/reconcile/reconcile.h"
#include "requests.h"
#include "idle-copies.h"
#include "node/reporter/reporter.h"
#include "ops/registry.h"

#define EXIT_BAD_USE 2
/* One that was killed may have left it to a child that it had just forked. */
#define SEAT_AT_MOST (2 * QM_S)
#define OPEN_AT_MOST (5 * QM_S)
#define TICK_MS      500

typedef struct {
    GMainLoop *loop;
    qm_lock *lock;
    qm_peer *peer; /* NULL: corosync is away */
    guint watch;   /* of its descriptor */
    uint32_t self; /* this node's id */
    qm_moves *moves;
    qm_listener *events; /* NULL: this node's name is not known yet */
    guint daemons;       /* quickmigds in the cluster at the last look */
    int64_t news_at; /* a node has left, or a vault has changed; 0: surveyed */
    char *uplinks;   /* of qm__uplinks_poll() */
    bool foreground;
} node;

static void
leave_seat(node *n)
{
    if (n->watch != 0)
        (void) g_source_remove(n->watch);
    n->watch = 0;
    qm__cluster_share_nodes(false);
    g_clear_pointer(&n->peer, qm__peer_close);
    g_clear_pointer(&n->moves, qm__moves_free);
}

static gboolean
on_message(gint fd, GIOCondition condition, gpointer data)
{
    node *n = data;
    qm_message m;

    while (qm__peer_next(n->peer, &m)) {
        qm__clocks_answer(n->peer, n->self, &m);
        qm__rehearsals_handle(n->peer, n->self, &m);
        qm__moves_handle(n->moves, &m);
        qm__requests_handle(n->self, &m);
        if (m.kind == QM_MESSAGE_PROGRESS)
            qm__rush_note(QM_RUSH_TIME);
        if (m.kind == QM_MESSAGE_LOSS)
            qm__reconcile_request();
        if (m.kind == QM_MESSAGE_CHANGED) {
            qm__definitions_expire(m.job.uuid);
            qm__idle_copies_expire(m.job.uuid);
            n->news_at = qm__now();
        }
    }
    if (!qm__peer_lost(n->peer))
        return G_SOURCE_CONTINUE;
    qm__warning("lost the connection to corosync; trying again");
    n->watch = 0;
    leave_seat(n);
    return G_SOURCE_REMOVE;
}

static bool
open_seat(node *n, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;

    if (!qm__cluster_open(qm__deadline_in(OPEN_AT_MOST), &cluster, error) ||
        !qm__peer_open(true, qm__deadline_in(OPEN_AT_MOST), &n->peer, error))
        return false;
    n->self = qm__cluster_self(cluster)->id;
    n->moves = qm__moves_new(n->self);
    qm__log_set_context(NULL, qm__cluster_self(cluster)->name);
    if (n->events == NULL)
        n->events = qm__listener_new(qm__cluster_self(cluster)->name);
    return true;
}

static void
take_seat(node *n)
{
    g_autoptr(GError) error = NULL;

    if (n->peer != NULL)
        return;
    if (!open_seat(n, &error)) {
        qm__warning("%s; trying again", error->message);
        leave_seat(n);
        return;
    }
    n->watch = g_unix_fd_add(qm__peer_fd(n->peer), G_IO_IN, on_message, n);
    qm__notice("ready");
}

static void
survey(node *n)
{
    if (n->peer != NULL)
        (void) qm__role_spawn(QM_ROLE_SURVEY, NULL);
}

static void
share_nodes(node *n)
{
    qm__cluster_share_nodes(n->peer != NULL);
}

static void
listen_to_libvirt(node *n)
{
    if (n->events != NULL)
        qm__listener_connect(n->events);
}

static bool
is_batch_running(void)
{
    static const char *const names[] = {"balance", "drain",   "move",
                                        "protect", "undrain", NULL};
    g_autoptr(GArray) ops = qm__ops_of_cluster();

    QM_EACH_ITEM (const qm_running_op, op, ops)
        if (g_strv_contains(names, op->operation))
            return true;
    return false;
}

/* A node that may have been the last one to take some VM. */
static void
look_for_leavers(node *n)
{
    guint now = n->peer != NULL ? qm__peer_daemons(n->peer) : 0;
    bool left = now < n->daemons && now > 0;
    bool uplinks = qm__uplinks_poll(&n->uplinks);

    if (left || is_batch_running())
        qm__rush_note(QM_RUSH_TIME);
    if (uplinks)
        qm__survey_hurry();
    if (qm__attributes_need_survey() || left || uplinks)
        n->news_at = qm__now();
    if (n->news_at != 0 && qm__role_count(QM_ROLE_SURVEY) == 0) {
        if (qm__survey_began() <= n->news_at)
            survey(n);
        n->news_at = 0;
    }
    n->daemons = now;
    if (n->peer != NULL)
        qm__reporter_ensure();
}

/* All of the daemon's periodic work.  What may take long starts a process. */
static const struct {
    unsigned every_ms;
    void (*run)(void);
    void (*run_for)(node *n);
} periodic[] = {
    {500, .run = qm__reconcile_poll},
    {1000, .run = qm__firmware_poll},
    {2000, .run_for = take_seat},
    {2000, .run_for = listen_to_libvirt},
    {2000, .run_for = look_for_leavers},
    {3000, .run = qm__rehearsals_poll},
    {8000, .run_for = share_nodes},
    {10000, .run = qm__roles_start_residents},
    {30000, .run_for = survey},
};

static gboolean
on_tick(gpointer n)
{
    static uint64_t ms;

    ms += TICK_MS;
    for (size_t i = 0; i < G_N_ELEMENTS(periodic); i++) {
        if (ms % periodic[i].every_ms != 0)
            continue;
        if (periodic[i].run != NULL)
            periodic[i].run();
        else
            periodic[i].run_for(n);
    }
    return G_SOURCE_CONTINUE;
}

static gboolean
on_signal(gpointer data)
{
    g_main_loop_quit(((node *) data)->loop);
    return G_SOURCE_CONTINUE;
}

static int
serve(node *n)
{
    g_autofree char *path =
        g_build_filename(qm__run_dir(), QM_DAEMON_LOCK, NULL);
    g_autoptr(GError) error = NULL;

    if (!qm__runtime_prepare(NULL, &error) ||
        !qm__lock_take(path, "this node", qm__deadline_in(SEAT_AT_MOST),
                       &n->lock, &error)) {
        qm__error("%s", error->message);
        return EXIT_FAILURE;
    }
    /* Threads come and go, and each would keep a heap of its own. */
    (void) mallopt(M_ARENA_MAX, 1);
    n->loop = g_main_loop_new(NULL, FALSE);
    (void) signal(SIGPIPE, SIG_IGN);
    /* Inherited: it must not end a watcher that has just started. */
    (void) signal(SIGUSR1, SIG_IGN);
    (void) g_unix_signal_add(SIGTERM, on_signal, n);
    (void) g_unix_signal_add(SIGINT, on_signal, n);
    qm__daemon_expect(true);
    qm__roles_start_residents();
    qm__scratch_files_sweep(); /* after a crash of the node */
    qm__firmware_keep();
    qm__reconcile_begin();
    qm__rehearsals_begin();
    take_seat(n);
    qm__survey_hurry();
    survey(n);
    (void) g_timeout_add(TICK_MS, on_tick, n);
    g_main_loop_run(n->loop);
    qm__notice("ends");
    qm__daemon_expect(false);
    qm__roles_end();
    qm__rehearsals_end();
    qm__evacuate_end();
    qm__survey_end();
    qm__reconcile_end();
    leave_seat(n);
    g_main_loop_unref(n->loop);
    qm__lock_release(n->lock);
    g_free(n->uplinks);
    return EXIT_SUCCESS;
}

static const char help[] =
    "Usage: quickmigd [OPTION]...\n"
    "quickmig's node daemon: restores ahead of Pacemaker in planned moves, "
    "and\n"
    "reports failures at once. Run by the cluster resource ocf:quickmig:Node.\n"
    "\n"
    "  -f, --foreground  do not go to the background\n"
    "  -d, --debug       log more\n"
    "  -h, --help        print this help and exit\n"
    "  -V, --version     print the version and exit\n";

static const struct option options[] = {
    {"foreground", no_argument, NULL, 'f'},
    {"debug", no_argument, NULL, 'd'},
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'V'},
    {NULL, 0, NULL, 0},
};

/* Removes a role's option from @argv.  NULL: there is none. */
static const qm_role_row *
take_role(int *argc, char **argv)
{
    if (*argc > 2 && strcmp(argv[*argc - 1], QM_TITLE_SPACE) == 0)
        --*argc;
    for (int i = 1; i < *argc; i++) {
        const qm_role_row *role = qm__role_find(argv[i]);

        if (role != NULL) {
            argv[i] = argv[--*argc];
            return role;
        }
    }
    return NULL;
}

/* Returns -1 to go on, else the exit code. */
static int
parse_options(node *n, int argc, char **argv)
{
    int c;

    while ((c = getopt_long(argc, argv, "fdhV", options, NULL)) != -1) {
        switch (c) {
        case 'f':
            n->foreground = true;
            break;
        case 'd':
            qm__log_set_level(QM_LOG_DEBUG);
            break;
        case 'h':
            (void) fputs(help, stdout);
            return EXIT_SUCCESS;
        case 'V':
            (void) puts("quickmigd " PACKAGE_VERSION);
            return EXIT_SUCCESS;
        default:
            (void) fputs("Try 'quickmigd --help'.\n", stderr);
            return EXIT_BAD_USE;
        }
    }
    if (optind == argc)
        return -1;
    (void) fprintf(stderr, "quickmigd: unexpected argument \"%s\"\n",
                   argv[optind]);
    return EXIT_BAD_USE;
}

int
main(int argc, char **argv)
{
    node n = {0};
    const qm_role_row *role = take_role(&argc, argv);
    int code = parse_options(&n, argc, argv);

    if (code >= 0)
        return code;
    qm__no_dumps();
    (void) umask(077);
    qm__log_init("quickmigd", n.foreground);
    if (role != NULL)
        return qm__role_run(role);
    if (!n.foreground && daemon(0, 0) < 0) {
        perror("quickmigd: cannot go to the background");
        return EXIT_FAILURE;
    }
    return serve(&n);
}
