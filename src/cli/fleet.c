/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include "cli.h"
#include "engine/turn.h"
#include "fleet.h"
#include "terminal/interrupt.h"

#define LOOK_MS 100

static void
clear_trip(gpointer p)
{
    cli_trip *t = p;

    g_free(t->resource);
    g_free(t->target);
}

void
cli_fleet_init(cli_fleet *fleet, const cli_options *o)
{
    *fleet = (cli_fleet){.o = o};
    fleet->trips = g_array_new(FALSE, TRUE, sizeof(cli_trip));
    g_array_set_clear_func(fleet->trips, clear_trip);
}

void
cli_fleet_clear(cli_fleet *fleet)
{
    g_clear_pointer(&fleet->trips, g_array_unref);
}

void
cli_fleet_add(cli_fleet *fleet, const char *resource, const char *target)
{
    cli_trip trip = {.resource = g_strdup(resource),
                     .target = g_strdup(target)};

    g_array_append_val(fleet->trips, trip);
}

/* As many as a node copies at a time: while Pacemaker moves one of them, the
 * others are copied ahead. */
unsigned
cli_fleet_parallel(const cli_options *o)
{
    return o->parallel > 0 ? (unsigned) o->parallel : QM_TURNS;
}

static cli_trip *
trip_at(const cli_fleet *fleet, guint i)
{
    return &g_array_index(fleet->trips, cli_trip, i);
}

static void
add_option(GPtrArray *argv, const char *name, const char *value)
{
    if (value != NULL)
        g_ptr_array_add(argv, g_strdup_printf("--%s=%s", name, value));
}

static GPtrArray *
command_of(const cli_fleet *fleet, const cli_trip *t)
{
    GPtrArray *argv = g_ptr_array_new_with_free_func(g_free);
    /* Without one each knows by itself how long it may take. */
    g_autofree char *limit =
        fleet->o->op.move_timeout > 0
            ? g_strdup_printf("%d", fleet->o->op.move_timeout)
            : NULL;

    g_ptr_array_add(argv, g_strdup("/proc/self/exe"));
    g_ptr_array_add(argv, g_strdup("quickmig"));
    g_ptr_array_add(argv, g_strdup("move"));
    g_ptr_array_add(argv, g_strdup("--yes"));
    add_option(argv, "timeout", limit);
    add_option(argv, "connect", fleet->o->op.connect);
    add_option(argv, "secret-file", fleet->o->op.secret_file);
    g_ptr_array_add(argv, g_strdup("--"));
    g_ptr_array_add(argv, g_strdup(t->resource));
    if (t->target != NULL)
        g_ptr_array_add(argv, g_strdup(t->target));
    g_ptr_array_add(argv, NULL);
    return argv;
}

/* GLib lets a child heed the end of the terminal again. */
static void
outlive_terminal(gpointer opaque)
{
    (void) signal(SIGHUP, SIG_IGN);
}

static bool
begin(const cli_fleet *fleet, cli_trip *t, GError **error)
{
    g_auto(GStrv) environment = g_get_environ();
    g_autoptr(GPtrArray) argv = NULL;
    /* Its progress would be mixed with that of the others. */
    GSpawnFlags flags = G_SPAWN_DO_NOT_REAP_CHILD | G_SPAWN_FILE_AND_ARGV_ZERO |
                        G_SPAWN_CHILD_INHERITS_STDIN |
                        (fleet->o->json ? G_SPAWN_STDOUT_TO_DEV_NULL : 0);

    /* Its node is not in standby yet: one that has its home there has to be
     * kept away until then. */
    if (fleet->drains)
        environment = g_environ_setenv(environment, CLI_DRAINS, "yes", TRUE);
    argv = command_of(fleet, t);
    return g_spawn_async(NULL, (char **) argv->pdata, environment, flags,
                         cli_interrupt_outlives() ? outlive_terminal : NULL,
                         NULL, &t->pid, error);
}

static void
begin_more(cli_fleet *fleet, unsigned at_once)
{
    for (guint i = 0; i < fleet->trips->len && fleet->running < at_once; i++) {
        cli_trip *t = trip_at(fleet, i);
        g_autoptr(GError) why = NULL;

        if (t->begun || cli_interrupted())
            continue;
        t->begun = true;
        if (fleet->choose != NULL)
            t->target = fleet->choose(fleet, t);
        if (cli_interrupted())
            return; /* that took a while */
        if (begin(fleet, t, &why)) {
            fleet->running++;
        } else {
            cli_warn("%s: %s", t->resource, why->message);
            fleet->failed++;
        }
    }
}

static void
note_end(cli_fleet *fleet, GPid pid, int status)
{
    for (guint i = 0; i < fleet->trips->len; i++) {
        cli_trip *t = trip_at(fleet, i);

        if (t->pid != pid)
            continue;
        t->pid = 0;
        t->moved = WIFEXITED(status) && WEXITSTATUS(status) == 0;
        fleet->running--;
        fleet->failed += !t->moved;
        return;
    }
}

/* An interrupt of this program alone is passed on; each move cancels.  Those
 * that have heard of it, too, do not count it twice. */
static void
pass_on(const cli_fleet *fleet)
{
    for (guint i = 0; i < fleet->trips->len; i++)
        if (trip_at(fleet, i)->pid != 0)
            (void) kill(trip_at(fleet, i)->pid, SIGTERM);
}

bool
cli_fleet_go(cli_fleet *fleet, unsigned at_once)
{
    bool passed_on = false;

    cli_interrupt_mind();
    begin_more(fleet, at_once);
    while (fleet->running > 0) {
        int status;
        pid_t pid = waitpid(-1, &status, WNOHANG);

        if (pid < 0 && errno != EINTR)
            break;
        if (cli_interrupted() && !passed_on) {
            pass_on(fleet);
            passed_on = true;
        }
        if (pid > 0) {
            note_end(fleet, pid, status);
            begin_more(fleet, at_once);
        } else {
            (void) poll(NULL, 0, LOOK_MS); /* a sleep: no descriptors */
        }
    }
    return !cli_interrupted();
}

unsigned
cli_fleet_moved(const cli_fleet *fleet)
{
    unsigned moved = 0;

    for (guint i = 0; i < fleet->trips->len; i++)
        moved += trip_at(fleet, i)->moved;
    return moved;
}
