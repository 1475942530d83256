/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Files, so that nobody ever waits for the daemon.
 */
#include "config.h"
#include <string.h>
#include <inttypes.h>
#include <unistd.h>
#include "daemon.h"
#include "each.h"
#include "runtime.h"

#define ANY_NODE     ""
#define RUSH         "rush" /* has the time when it ends */
#define EXPECTED     "node.expected"
#define REQUEST      "probed"
#define SERVICE_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"

static bool
is_held(const char *lock)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), lock, NULL);

    return qm__lock_is_held(path);
}

bool
qm__daemon_runs(void)
{
    return is_held(QM_DAEMON_LOCK);
}

void
qm__daemon_expect(bool expected)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), EXPECTED, NULL);

    if (expected) /* else it counts only while it runs */
        (void) g_file_set_contents(path, "", 0, NULL);
    else
        (void) unlink(path);
}

bool
qm__daemon_will_run(void)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), EXPECTED, NULL);

    return qm__daemon_runs() || g_file_test(path, G_FILE_TEST_EXISTS);
}

bool
qm__reporter_runs(void)
{
    return is_held(QM_REPORTER_LOCK);
}

char **
qm__reporter_environment(void)
{
    g_autofree char *lock =
        g_build_filename(qm__run_dir(), QM_REPORTER_LOCK, NULL);
    g_autofree char *path = NULL, *text = NULL;
    GPtrArray *variables = g_ptr_array_new();
    size_t length;
    pid_t pid;

    if (qm__lock_holder(lock, &pid, NULL) && pid > 0)
        path = g_strdup_printf("/proc/%d/environ", (int) pid);
    if (path != NULL && g_file_get_contents(path, &text, &length, NULL))
        for (const char *p = text; p < text + length; p += strlen(p) + 1)
            g_ptr_array_add(variables, g_strdup(p));
    g_ptr_array_add(variables, NULL);
    return g_environ_setenv((char **) g_ptr_array_free(variables, FALSE),
                            "PATH", SERVICE_PATH, FALSE);
}

GStrv
qm__task_environment(const char *name, const char *subject)
{
    GStrv named = g_environ_setenv(g_get_environ(), QM_TASK_NAME, name, TRUE);

    return g_environ_setenv(named, QM_TASK_SUBJECT, subject, TRUE);
}

void
qm__reconcile_request(void)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), REQUEST, NULL);

    (void) g_file_set_contents(path, "", 0, NULL); /* else it takes longer */
}

bool
qm__reconcile_requested(void)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), REQUEST, NULL);

    return unlink(path) == 0;
}

static int64_t
read_time(const char *path)
{
    g_autofree char *text = NULL;

    return g_file_get_contents(path, &text, NULL, NULL)
               ? g_ascii_strtoll(text, NULL, 10)
               : 0;
}

GStrv
qm__postponed_stops(void)
{
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();
    g_autofree char *kept = QM_POSTPONED_IN(qm__state_dir(), NULL);
    g_autofree char *spare = QM_POSTPONED_IN(qm__run_dir(), NULL);

    QM_EACH_FILE (name, kept)
        g_strv_builder_add(names, name);
    QM_EACH_FILE (name, spare)
        g_strv_builder_add(names, name);
    return g_strv_builder_end(names);
}

void
qm__rush_note(int64_t time)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), RUSH, NULL);
    int64_t end = qm__deadline_in(time);
    g_autofree char *text = g_strdup_printf("%" PRIi64, end);

    if (end > read_time(path) + QM_S / 2)
        (void) g_file_set_contents(path, text, -1,
                                   NULL); /* else nobody waits */
}

bool
qm__rush_lasts(void)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), RUSH, NULL);

    return !qm__passed(read_time(path));
}

static char *
departure_path(const char *node)
{
    g_autofree char *name = g_uri_escape_string(node, NULL, FALSE);

    return g_strdup_printf("%s/left-%s", qm__run_dir(), name);
}

void
qm__departure_note(const char *node, int64_t time_us)
{
    g_autofree char *path = departure_path(node),
                    *any = departure_path(ANY_NODE);
    g_autofree char *text = g_strdup_printf("%" PRIi64, time_us);

    (void) g_file_set_contents(path, text, -1, NULL); /* else it is unknown */
    (void) g_file_set_contents(any, text, -1, NULL);
}

int64_t
qm__departure_time(const char *node)
{
    g_autofree char *path = departure_path(node);

    return read_time(path);
}

int64_t
qm__departure_latest(void)
{
    return qm__departure_time(ANY_NODE);
}

char *
qm__node_speed(void)
{
    g_autofree char *path =
        g_build_filename(qm__run_dir(), QM_NODE_SPEED_FILE, NULL);
    char *text;

    return g_file_get_contents(path, &text, NULL, NULL) ? text : NULL;
}
