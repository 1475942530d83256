/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * ocf:quickmig:Node: quickmigd on every node, as a clone.  Nothing depends on
 * it: a node without it moves VMs more slowly.
 *
 * The daemon holds a lock while it lives, so whether it runs needs no file that
 * could outlive it.  The kernel says which process holds it: the daemon cannot
 * write that down while /run is full.
 */
#include "config.h"
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <quickmig/error.h>
#include "agent.h"
#include "launch.h"
#include "base/log.h"
#include "base/daemon.h"
#include "base/each.h"
#include "base/harden.h"
#include "base/parse.h"
#include "base/proc.h"
#include "base/runtime.h"
#include "base/spawn.h"
#include "base/timeouts.h"
#include "config/param-value.h"
#include "engine/migrate/overlooked.h"
#include "pacemaker/failover.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/stop-all.h"

#define DAEMON      QM_SBINDIR "/quickmigd"
#define LOOK_MS     50
#define START_AGAIN (2 * QM_S)
#define PROBE_TIME  (5 * QM_S)
#define TERM_TIME   (5 * QM_S)
#define TIMEOUT_MS  20000 /* as in the metadata */

static const char metadata[] =
    "<?xml version=\"1.0\"?>\n"
    "<resource-agent name=\"Node\" version=\"" PACKAGE_VERSION "\">\n"
    "  <version>1.1</version>\n"
    "  <longdesc lang=\"en\">\n"
    "Runs quickmigd, which shortens migration downtime, reports VM failures "
    "immediately and guides VM placement. Run it as a clone on every node. "
    "Migration and failover also work without it, but more slowly.\n"
    "  </longdesc>\n"
    "  <shortdesc lang=\"en\">quickmig's node daemon</shortdesc>\n"
    "  <parameters>\n"
    "    <parameter name=\"policy\" required=\"0\">\n"
    "      <longdesc lang=\"en\">\n"
    "How nodes are rated for a VM: balance prefers those with the most free "
    "capacity, consolidate packs VMs onto fewer nodes.\n"
    "      </longdesc>\n"
    "      <shortdesc lang=\"en\">How nodes are rated</shortdesc>\n"
    "      <content type=\"string\" default=\"balance\"/>\n"
    "    </parameter>\n"
    "    <parameter name=\"weights\" required=\"0\">\n"
    "      <longdesc lang=\"en\">\n"
    "The weights of a rating's components: 0 to 100 for each of cpu, memory, "
    "disk and network.\n"
    "      </longdesc>\n"
    "      <shortdesc lang=\"en\">Weights of a rating</shortdesc>\n"
    "      <content type=\"string\" default=\"cpu=2 memory=3 disk=1 "
    "network=1\"/>\n"
    "    </parameter>\n"
    "    <parameter name=\"balance\" required=\"0\">\n"
    "      <longdesc lang=\"en\">\n"
    "yes: run \"quickmig balance\" when the fullest and the emptiest node have "
    "differed by more than 20 % for five minutes, at most every 30 minutes. "
    "no: never rebalance automatically.\n"
    "      </longdesc>\n"
    "      <shortdesc lang=\"en\">Rebalance automatically</shortdesc>\n"
    "      <content type=\"string\" default=\"no\"/>\n"
    "    </parameter>\n"
    "    <parameter name=\"metrics\" required=\"0\">\n"
    "      <longdesc lang=\"en\">\n"
    "A file to which quickmigd writes Prometheus metrics every 30 seconds, for "
    "node_exporter's textfile collector. The directory must exist. If empty, "
    "no metrics are written.\n"
    "      </longdesc>\n"
    "      <shortdesc lang=\"en\">Metrics file</shortdesc>\n"
    "      <content type=\"string\" default=\"\"/>\n"
    "    </parameter>\n"
    "    <parameter name=\"verify_interval\" required=\"0\">\n"
    "      <longdesc lang=\"en\">\n"
    "How often quickmigd rehearses the failover of each VM to its node. It "
    "also does after a change, and retries failures. 0: only when \"quickmig "
    "verify\" asks.\n"
    "      </longdesc>\n"
    "      <shortdesc lang=\"en\">Time between rehearsals</shortdesc>\n"
    "      <content type=\"string\" default=\"24h\"/>\n"
    "    </parameter>\n"
    "    <parameter name=\"migration_speed\" required=\"0\">\n"
    "      <longdesc lang=\"en\">\n"
    "The bandwidth in MiB/s that all migrations from one node share equally. "
    "0: no limit. See the VM's parameter of the same name.\n"
    "      </longdesc>\n"
    "      <shortdesc lang=\"en\">Bandwidth limit of a node</shortdesc>\n"
    "      <content type=\"string\" default=\"0\"/>\n"
    "    </parameter>\n"
    "  </parameters>\n"
    "  <actions>\n"
    "    <action name=\"start\" timeout=\"20s\"/>\n"
    "    <action name=\"stop\" timeout=\"20s\"/>\n"
    "    <action name=\"monitor\" timeout=\"20s\" interval=\"15s\" "
    "depth=\"0\"/>\n"
    "    <action name=\"validate-all\" timeout=\"5s\"/>\n"
    "    <action name=\"meta-data\" timeout=\"5s\"/>\n"
    "  </actions>\n"
    "</resource-agent>\n";

static int
failed(const GError *error)
{
    qm__error("%s", error->message);
    (void) fprintf(stderr, "ocf-exit-reason:%s\n", error->message);
    return OCF_ERR_GENERIC;
}

static qm_timeouts
timeouts(void)
{
    const char *given = g_getenv(QM_RESKEY "CRM_meta_timeout");
    int64_t ms = TIMEOUT_MS;
    qm_timeouts t;

    if (given != NULL)
        (void) qm__parse_number(given, 1, INT32_MAX, &ms);
    qm__timeouts_for(ms, qm__now(), &t);
    return t;
}

/* @ret_pid: as qm__lock_holder(): 0: it does not run. */
static bool
look(pid_t *ret_pid, GError **error)
{
    g_autofree char *path =
        g_build_filename(qm__run_dir(), QM_DAEMON_LOCK, NULL);

    return qm__lock_holder(path, ret_pid, error);
}

static int
monitor(void)
{
    g_autoptr(GError) error = NULL;
    pid_t pid;

    if (!look(&pid, &error))
        return failed(error);
    return pid != 0 ? OCF_SUCCESS : OCF_NOT_RUNNING;
}

/* Publishes which VMs this node takes.  A failure is logged, and only costs an
 * even distribution. */
static void
tell_spread(int64_t until)
{
    static const char *const argv[] = {DAEMON, "--spread", NULL};
    int code;

    (void) qm__spawn(argv, until, &code, NULL, NULL, NULL);
}

/* NULL: not set, or invalid. */
static char *
migration_speed(GError **error)
{
    g_autoptr(qm_config) config = qm__config_new(environ, QM_RESKEY);
    const char *given = qm__config_given(config, "migration_speed");
    char *plain = NULL;

    if (given != NULL && given[0] != '\0')
        (void) qm__parameter_parse(qm__parameter_find("migration_speed"), given,
                                   &plain, error);
    return plain;
}

static bool
is_named_daemon(const char *pid)
{
    g_autofree char *name = qm__read_text("/proc/%s/comm", pid);

    return qm__same(name, "quickmigd");
}

static bool
is_starting(void)
{
    QM_EACH_FILE (name, "/proc")
        if (g_ascii_isdigit(*name) && is_named_daemon(name))
            return true;
    return false;
}

static bool
runs(GError **error)
{
    pid_t pid;

    g_clear_error(error);
    return look(&pid, error) && pid != 0;
}

/* If this fails on the only node, nobody is left to retry it, or to notify.  So
 * every failure is retried while time remains. */
static int
start(void)
{
    static const char *const argv[] = {DAEMON, NULL};
    int64_t until = timeouts().fallback, again_at = 0;
    g_autofree char *err = NULL;
    g_autoptr(GError) error = NULL, why = NULL;
    int code;

    if (runs(&error))
        return OCF_SUCCESS;
    do {
        (void) qm__lift_limits();
        if (again_at == 0 || (qm__passed(again_at) && !is_starting())) {
            again_at = qm__deadline_in(START_AGAIN);
            g_clear_pointer(&err, g_free);
            g_clear_error(&why);
            if (!qm__spawn(argv, until, &code, NULL, &err, &why) &&
                g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND))
                return failed(why), OCF_ERR_INSTALLED;
        } else {
            (void) poll(NULL, 0, LOOK_MS);
        }
    } while (!runs(&error) && !qm__passed(until));
    if (!runs(&error)) {
        if (error == NULL && why == NULL)
            g_set_error(
                &why, QM_ERROR, QM_ERROR_TIMEOUT, DAEMON " does not start: %s",
                err != NULL && *err != '\0' ? g_strstrip(err) : "see its log");
        return failed(error != NULL ? error : why);
    }
    tell_spread(until);
    /* This start may be the end of quickmig cluster stop --for. */
    (void) qm__stop_all_expire(until, NULL); /* else another node does */
    return OCF_SUCCESS;
}

/* When the whole cluster starts, VMs start at the same time as the daemon, but
 * after the probes.  The reporter restarts a dead daemon sooner than a monitor,
 * but may have died with it. */
static int
monitor_or_probe(void)
{
    const char *interval = g_getenv("OCF_RESKEY_CRM_meta_interval");
    const char *waiter = qm__daemon_awaited_by();
    int code = monitor();

    if (code != OCF_NOT_RUNNING)
        return code;
    if (interval == NULL || strcmp(interval, "0") == 0) {
        tell_spread(qm__deadline_in(PROBE_TIME));
    } else if (waiter != NULL) {
        qm__warning("quickmigd has died; starting it, because %s waits for it",
                    waiter);
        code = start();
    } else if (qm__daemon_may_be_blocked(qm__deadline_in(PROBE_TIME))) {
        qm__warning("quickmigd has died; starting it, because Pacemaker cannot "
                    "while a VM is unmanaged");
        code = start();
    }
    return code;
}

static bool
is_daemon(const char *pid)
{
    g_autofree char *given =
        g_build_filename(qm__run_dir(), QM_DAEMON_LOCK, NULL);
    g_autofree char *lock = realpath(given, NULL);
    g_autofree char *fds = g_build_filename("/proc", pid, "fd", NULL);

    if (!is_named_daemon(pid) || lock == NULL)
        return false;
    QM_EACH_FILE (fd, fds) {
        g_autofree char *info = qm__read_text("/proc/%s/fdinfo/%s", pid, fd);
        g_autofree char *path = g_build_filename(fds, fd, NULL);
        g_autofree char *file = g_file_read_link(path, NULL);

        if (qm__same(file, lock) && info != NULL &&
            strstr(info, "\nlock:") != NULL)
            return true;
    }
    return false;
}

/* Asks it to end, then makes it; moves under way go on in their workers. */
static void
end(const char *pid, int64_t kill_at)
{
    int fd = (int) syscall(SYS_pidfd_open,
                           (pid_t) g_ascii_strtoll(pid, NULL, 10), 0);
    struct pollfd p = {.fd = fd, .events = POLLIN};

    if (fd < 0)
        return; /* gone */
    if (is_daemon(pid)) {
        (void) syscall(SYS_pidfd_send_signal, fd, SIGTERM, NULL, 0);
        if (poll(&p, 1, qm__remaining_ms(kill_at)) == 0)
            (void) syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0);
    }
    (void) close(fd);
}

static bool
report_until(const char *node, int64_t ask_until, int64_t deadline)
{
    g_autoptr(GError) why = NULL;

    do {
        g_clear_error(&why);
        (void) qm__lift_limits();
    } while (!qm__overlooked_guests_report(node, ask_until, deadline, &why) &&
             qm__poll_again(LOOK_MS * QM_MS, deadline));
    if (why != NULL)
        qm__warning("cannot check that Pacemaker knows of each guest here: %s",
                    why->message);
    return why == NULL;
}

/* A failed stop would get the node fenced, which saves no guest either.  Only a
 * report makes the shutdown wait for a long save, so it is tried to the end. */
static void
report_overlooked_guests(const qm_timeouts *t)
{
    const char *node = g_getenv(QM_SCHEDULED);

    /* Without a node it is run by hand, so no shutdown follows. */
    if (node == NULL || report_until(node, t->storage, t->work))
        return;
    qm__overlooked_guests_save(QM_AGENT_PROGRAM);
    (void) report_until(node, t->fallback, t->end);
}

static int
stop(void)
{
    qm_timeouts t = timeouts();
    int64_t kill_at = MIN(qm__deadline_in(TERM_TIME), t.storage);
    g_autoptr(GError) error = NULL;
    pid_t pid;

    qm__daemon_expect(false);
    while ((!look(&pid, &error) || pid != 0) && !qm__passed(t.work)) {
        g_clear_error(&error);
        (void) qm__lift_limits();
        QM_EACH_FILE (name, "/proc")
            if (g_ascii_isdigit(*name))
                end(name, kill_at);
        (void) poll(NULL, 0, LOOK_MS);
    }
    report_overlooked_guests(&t);
    if (error == NULL && pid != 0)
        g_set_error(&error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "quickmigd does not stop");
    return error == NULL ? OCF_SUCCESS : failed(error);
}

static int
print_metadata(void)
{
    return fputs(metadata, stdout) >= 0 && fflush(stdout) == 0
               ? OCF_SUCCESS
               : OCF_ERR_GENERIC;
}

static int
validate(void)
{
    const char *metrics = g_getenv("OCF_RESKEY_metrics");
    g_autofree char *dir = metrics != NULL ? g_path_get_dirname(metrics) : NULL;
    const char *interval = g_getenv("OCF_RESKEY_verify_interval");
    g_autoptr(GError) why = NULL;

    g_free(migration_speed(&why));
    if (why != NULL) {
        (void) fprintf(stderr, "ocf-exit-reason:%s\n", why->message);
        return OCF_ERR_CONFIGURED;
    }
    if (interval != NULL && interval[0] != '\0' && qm__cib_time(interval) < 0) {
        (void) fprintf(stderr,
                       "ocf-exit-reason:parameter verify_interval=\"%s\": "
                       "expected a time such as 12h, or 0\n",
                       interval);
        return OCF_ERR_CONFIGURED;
    }
    if (metrics != NULL && metrics[0] != '\0' &&
        (!g_path_is_absolute(metrics) ||
         !g_file_test(dir, G_FILE_TEST_IS_DIR))) {
        (void) fprintf(stderr,
                       "ocf-exit-reason:parameter metrics=\"%s\": expected an "
                       "absolute path in an existing directory\n",
                       metrics);
        return OCF_ERR_CONFIGURED;
    }
    return access(DAEMON, X_OK) == 0 ? OCF_SUCCESS : OCF_ERR_INSTALLED;
}

static const struct {
    const char *name;
    int (*run)(void);
} actions[] = {
    {"start", start},
    {"stop", stop},
    {"monitor", monitor_or_probe},
    {"meta-data", print_metadata},
    {"validate-all", validate},
};

int
main(int argc, char **argv)
{
    (void) qm__lift_limits();
    (void) signal(SIGPIPE, SIG_IGN);
    if (argc != 2) {
        (void) fprintf(stderr, "usage: %s ACTION (see meta-data)\n", argv[0]);
        return OCF_ERR_ARGS;
    }
    qm__log_init("Node", TRUE);
    for (size_t i = 0; i < G_N_ELEMENTS(actions); i++)
        if (strcmp(actions[i].name, argv[1]) == 0)
            return actions[i].run();
    qm__error("unknown action \"%s\"", argv[1]);
    return OCF_ERR_UNIMPLEMENTED;
}
