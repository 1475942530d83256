/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A batch of rehearsals, each in a process that is killed at its deadline.  All
 * of them die with quickmigd, and libvirt then destroys the scratch domain.
 */
#include "config.h"
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>
#include "base/log.h"
#include "base/spawn.h"
#include "engine/rehearsal/migration-test.h"
#include "engine/rehearsal/rehearse.h"
#include "node.h"
#include "rehearsals.h"
#include "survey.h"
#include "base/daemon.h"

#define TIMEOUT_MS 120000
#define KILL_AFTER (150 * QM_S)
#define CALL       (20 * QM_S)
#define SURVEY     (60 * QM_S)
#define PAUSE_MS   3000 /* between automatic rehearsals */
#define CHUNK      5    /* requested ones that are published together */
#define NICE       10

/* --- one rehearsal ------------------------------------------------------- */

bool
qm__task_rehearse(const char *resource, GError **error)
{
    g_autoptr(GHashTable) results = qm__rehearsals_parse(NULL, 0);
    g_autoptr(qm_engine) e = NULL;
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_config) config = NULL;
    g_autofree char *text = NULL;

    (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void) signal(SIGPIPE, SIG_IGN);
    if (!qm__cluster_config(resource, qm__deadline_in(CALL), &config, &why)) {
        if (!g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND))
            (void) fputs(why->message, stdout);
        return true;
    }
    e = qm__engine_new(&(qm_engine_setup){.params = qm__config_params(config),
                                          .action = "rehearsal",
                                          .resource = resource,
                                          .timeout_ms = TIMEOUT_MS});
    g_hash_table_insert(results, g_strdup(resource), qm__engine_rehearse(e));
    text = qm__rehearsals_format(results, 0);
    (void) puts(text); /* this fails only if the batch has ended */
    return true;
}

/* --- the batch ----------------------------------------------------------- */

static void
sweep(void)
{
    g_autoptr(GError) why = NULL;

    if (!qm__rehearsal_sweep(NULL, qm__deadline_in(CALL), &why))
        qm__info("%s", why->message); /* each rehearsal sweeps, too */
    qm__migration_test_sweep();
}

/* NULL: no such resource. */
static qm_rehearsal *
attempt(const char *resource)
{
    g_autofree char *program = g_strdup_printf("/proc/%d/exe", (int) getpid());
    const char *const argv[] = {program, "--task", NULL};
    g_auto(GStrv) environment =
        qm__task_environment(qm__tasks[QM_TASK_REHEARSE].name, resource);
    int64_t began = g_get_real_time();
    g_autoptr(GHashTable) results = NULL;
    g_autoptr(GError) why = NULL;
    g_autofree char *out = NULL, *key = NULL;
    qm_rehearsal *r = NULL;
    int code = EXIT_FAILURE;

    (void) qm__spawn_in(environment, argv, "", qm__deadline_in(KILL_AFTER),
                        &code, &out, NULL, &why);
    if (code == EXIT_SUCCESS && why == NULL && *out == '\0')
        return NULL;
    results = qm__rehearsals_parse(code == EXIT_SUCCESS ? out : NULL, began);
    if (g_hash_table_steal_extended(results, resource, (gpointer *) &key,
                                    (gpointer *) &r))
        return r;
    sweep();
    r = g_new0(qm_rehearsal, 1);
    r->time = began;
    r->reason =
        g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT)
            ? g_strdup("the rehearsal timed out: does its storage hang?")
        : why != NULL ? g_strdup("the rehearsal was killed")
                      : g_utf8_make_valid(out, -1);
    return r;
}

static bool
has_failed(const qm_rehearsal *r)
{
    return r != NULL && r->state == QM_REHEARSAL_FAILED;
}

/* A first failure counts only if it repeats.  Returns whether the node's
 * eligibility changes. */
static bool
rehearse(const char *resource)
{
    g_autofree char *inputs = qm__rehearsal_inputs(resource);
    g_autoptr(qm_rehearsal) last = qm__rehearsal_load(resource);
    g_autoptr(qm_rehearsal) r = attempt(resource);

    if (has_failed(r) && !has_failed(last)) {
        qm__rehearsal_free(r);
        r = attempt(resource);
    }
    if (r == NULL)
        return false;
    qm__rehearsal_store(resource, r, inputs);
    if (last == NULL || last->state != r->state ||
        g_strcmp0(last->reason, r->reason) != 0)
        qm__log(has_failed(r) ? QM_LOG_WARNING : QM_LOG_INFO,
                "%s: failover rehearsal: %s%s%s", resource,
                qm__rehearsal_state_name(r->state),
                r->reason != NULL ? ": " : "",
                r->reason != NULL ? r->reason : "");
    return has_failed(r) != (has_failed(last) && !last->outdated);
}

/* Returns true: the node's facts may have changed. */
static bool
test_migration(void)
{
    g_autoptr(qm_rehearsal) r = qm__migration_test_run();

    qm__log(r->reason != NULL ? QM_LOG_WARNING : QM_LOG_INFO,
            "migration test: %s%s%s", qm__rehearsal_state_name(r->state),
            r->reason != NULL ? ": " : "", r->reason != NULL ? r->reason : "");
    return true;
}

/* @resources: whose vaults it reads again; may be NULL. */
static void
survey(const char *const *resources)
{
    g_autoptr(GError) why = NULL;

    if (!qm__survey_now(resources, qm__deadline_in(SURVEY), &why))
        qm__warning("cannot rate this node: %s", why->message);
}

/* The first survey provides the inputs, the second the verdicts.  A rehearsal
 * that starts a pool changes its own inputs, and is repeated. */
static void
run_chunk(const char *const *resources)
{
    g_autoptr(qm_lock) lock = qm__rehearsals_lock(qm__deadline_in(CALL));
    bool changed = false;

    survey(resources);
    for (const char *const *id = resources; *id != NULL; id++)
        (void) rehearse(*id);
    survey(NULL);
    for (const char *const *id = resources; *id != NULL; id++) {
        g_autoptr(qm_rehearsal) r = qm__rehearsal_load(*id);

        if (r != NULL && r->outdated)
            changed |= rehearse(*id);
    }
    if (changed)
        survey(NULL);
    qm__rehearsals_publish(qm__deadline_in(CALL));
}

static void
run_requested(char **resources)
{
    while (*resources != NULL) {
        const char *chunk[CHUNK + 1] = {NULL};

        for (int i = 0; i < CHUNK && *resources != NULL; i++)
            chunk[i] = *resources++;
        run_chunk(chunk);
    }
}

/* Is a VM being started, stopped or migrated here? */
static bool
is_busy(void)
{
    g_autofree char *dir = g_build_filename(qm__run_dir(), "vm", NULL);

    QM_EACH_FILE (uuid, dir) {
        g_autofree char *lock = g_build_filename(dir, uuid, "lock", NULL);

        if (qm__lock_is_held(lock))
            return true;
    }
    return false;
}

/* false: the daemon has a request, or the node stays busy. */
static bool
await_turn(bool first)
{
    struct pollfd daemon = {.fd = STDIN_FILENO};
    int64_t until = qm__deadline_in(SURVEY);

    for (int ms = first ? 0 : PAUSE_MS; !qm__passed(until); ms = PAUSE_MS) {
        if (poll(&daemon, 1, ms) > 0)
            return false;
        if (!is_busy() && !qm__rush_lasts())
            return true;
    }
    return false;
}

/* The surveys publish results while a long batch runs. */
static void
run_due(char **resources)
{
    g_autoptr(qm_lock) lock = NULL;
    bool changed = false;

    for (guint i = 0; resources[i] != NULL && await_turn(i == 0); i++)
        changed |= strcmp(resources[i], QM_DUE_MIGRATION_TEST) == 0
                       ? test_migration()
                       : rehearse(resources[i]);
    lock = qm__rehearsals_lock(qm__deadline_in(CALL));
    if (changed)
        survey(NULL);
    qm__rehearsals_publish(qm__deadline_in(CALL));
}

int
qm__rehearsals_main(void)
{
    const char *requested = getenv(QM_REHEARSE_REQUESTED);
    const char *list = requested != NULL ? requested : getenv(QM_REHEARSE_DUE);
    g_auto(GStrv) resources = g_strsplit(list != NULL ? list : "", " ", -1);

    (void) setpriority(PRIO_PROCESS, 0, requested != NULL ? 0 : NICE);
    if (resources[0] == NULL)
        sweep();
    else if (requested != NULL)
        run_requested(resources);
    else
        run_due(resources);
    return EXIT_SUCCESS;
}
