/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A process that looks at the VMs that run here, every other second: snapshots
 * and edits send no event, and until they are in the vault a node's death loses
 * them.  Where something has changed, the agent's monitor is run ahead of its
 * time; it notes it.  A merge or a copy
 * that ends does send an event: then the daemon wakes this process at once.
 * Now and then it looks at the disks' gates, too (storage.c), and publishes the
 * guests' health.
 */
#include "config.h"
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <libvirt/libvirt.h>
#include <libvirt/virterror.h>
#include "base/fail.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "pacemaker/cib.h"
#include "engine/definition/disk-sources.h"
#include "engine/local.h"
#include "engine/outage/libvirt-outage.h"
#include "engine/access/iscsi/reserved.h"
#include "virt/virt-open.h"
#include "virt/stall.h"
#include "virt/summary-cache.h"
#include "node.h"
#include "publish-health.h"
#include "resource-agents/agent.h"
#include "node/reconcile/reconcile.h"
#include "engine/data/data-job.h"
#include "idle-copies.h"
#include "engine/job-record.h"

#define URI      "qemu:///system"
#define EVERY_MS 2000
#define CALL     (10 * QM_S)
#define LOOK     QM_S        /* at reservations of one VM */
#define RETRY    (10 * QM_S) /* a monitor that has not recorded a change */

/* The last change of a VM that this process has seen. */
typedef struct {
    char summary[65];
    int64_t retry;  /* when its monitor may be run again */
    int64_t resume; /* when it is run for a paused guest; 0: none is */
} sighting;

static volatile sig_atomic_t woken; /* by an event of libvirt's */

/* --- one VM -------------------------------------------------------------- */

/* As Pacemaker would; what it finds, Pacemaker's own monitor finds again. */
bool
qm__task_monitor(const char *resource, GError **error)
{
    g_auto(GStrv) environment = NULL;

    if (!qm__resource_environment(resource, qm__deadline_in(CALL), &environment,
                                  error))
        return qm__fail_prefixed(
            error, "it has changed, and that waits for its next monitor: ");
    if (environment == NULL)
        return true; /* protect creates the resource with its next wave */
    environment =
        g_environ_setenv(environment, "OCF_RESOURCE_INSTANCE", resource, TRUE);
    environment = g_environ_setenv(environment, "OCF_RESKEY_CRM_meta_interval",
                                   "10000", TRUE);
    environment = g_environ_setenv(environment, "OCF_RESKEY_CRM_meta_timeout",
                                   "20000", TRUE);
    environment =
        g_environ_setenv(environment, QM_AGENT_UNSCHEDULED, "1", TRUE);
    (void) qm__agent_run("monitor", environment);
    return true;
}

/* The cluster that has given this node up may not be there to be asked. */
bool
qm__task_end_reserved(const char *uuid, GError **error)
{
    g_auto(qm_local) vm = {0};
    g_autoptr(GError) why = NULL;

    if (!qm__task_vm(uuid, &vm))
        return true;
    if (!qm__reserved_end_stale(vm.uuid, qm__deadline_in(LOOK), &why)) {
        if (!g_error_matches(why, QM_ERROR, QM_ERROR_CONFLICT))
            return true; /* the next look tries again */
        qm__warning("%s: %s: QEMU killed", vm.resource, why->message);
    }
    return qm__task_monitor(vm.resource, error);
}

/* Does the domain differ from what its last monitor has recorded?  Before the
 * first one: from what was seen here last. */
static bool
is_due(virDomainPtr domain, const uint8_t *uuid, sighting *last)
{
    g_autofree char *now = qm__domain_summary_cached(domain, true);
    g_autofree char *recorded = qm__note_read(uuid, QM_NOTE_SUMMARY);
    g_autofree char *lock = qm__slot_path(uuid, QM_SLOT_GUEST);
    bool first = last->summary[0] == '\0', changed;

    if (now == NULL || qm__lock_is_held(lock))
        return false;
    if (qm__data_job_is_orphaned(uuid))
        now[0] = '!'; /* differs from any recorded summary */
    changed = strcmp(last->summary, now) != 0;
    g_strlcpy(last->summary, now, sizeof last->summary);
    if (recorded != NULL ? strcmp(recorded, now) == 0 ||
                               (!changed && !qm__passed(last->retry))
                         : first || !changed)
        return false;
    last->retry = qm__deadline_in(RETRY);
    return true;
}

/* Pacemaker may run its monitor rarely, or never. */
static bool
is_resume_due(const qm_local *note, sighting *last)
{
    bool paused =
        qm__stall_get(note->uuid, note->generation, NULL) == QM_GUEST_IO_ERROR;
    bool due = paused && last->resume != 0 && qm__passed(last->resume);

    if (!paused)
        last->resume = 0;
    else if (due || last->resume == 0)
        last->resume = qm__deadline_in(RETRY);
    return due;
}

/* @gates: look at them, too, and add its health to @health. */
static void
look_at(virDomainPtr domain, GHashTable *known, bool gates, GString *health)
{
    uint8_t uuid[QM_UUID_LEN];
    char id[VIR_UUID_STRING_BUFLEN];
    g_auto(qm_local) note = {0};

    if (virDomainGetUUID(domain, uuid) != 0 ||
        virDomainGetUUIDString(domain, id) != 0 ||
        !qm__local_find_vm(uuid, &note))
        return; /* not ours */
    qm__stale_guest_check(&note, id);
    if (note.resource != NULL && note.generation != 0) {
        if (gates) {
            qm__storage_look(&note);
            qm__health_collect(health, &note);
        }
        if (!g_hash_table_contains(known, id))
            g_hash_table_insert(known, g_strdup(id), g_new0(sighting, 1));
        /* A disk that another node has taken makes this guest a stale one. */
        if (!qm__reserved_hold(uuid, qm__deadline_in(LOOK), NULL))
            (void) qm__task_start(QM_TASK_END_RESERVED, id, NULL);
        else if (is_resume_due(&note, g_hash_table_lookup(known, id)) ||
                 is_due(domain, uuid, g_hash_table_lookup(known, id)))
            (void) qm__task_start(QM_TASK_MONITOR, note.resource, NULL);
    }
}

/* --- the process --------------------------------------------------------- */

static void
look_at_all(virConnectPtr conn, GHashTable *known)
{
    virDomainPtr *domains = NULL;
    int n = virConnectListAllDomains(conn, &domains,
                                     VIR_CONNECT_LIST_DOMAINS_ACTIVE);
    bool gates = n >= 0 && qm__storage_due();
    g_autoptr(GString) health = g_string_new(NULL);

    for (int i = 0; i < n; i++) {
        look_at(domains[i], known, gates, health);
        (void) virDomainFree(domains[i]);
    }
    free(domains);
    qm__idle_copies_poll(conn);
    if (n >= 0)
        qm__libvirt_outage_expire();
    if (!gates)
        return;
    qm__storage_tell();
    qm__reconcile_report_waiting(health);
    qm__health_publish(health->str);
}

static void
on_signal(int number)
{
    woken = true;
}

int
qm__watch_main(void)
{
    g_autoptr(GHashTable) known =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    struct sigaction action = {.sa_handler = on_signal};
    struct pollfd life = {.fd = STDIN_FILENO};
    virConnectPtr conn = NULL;

    (void) signal(SIGPIPE, SIG_IGN);
    (void) sigaction(SIGUSR1, &action, NULL);
    qm__virt_silence();
    /* Standard input is a pipe whose other end quickmigd has, as long as it
     * lives. */
    while (poll(&life, 1, EVERY_MS) <= 0) {
        if (conn != NULL && virConnectIsAlive(conn) != 1) {
            (void) virConnectClose(conn);
            conn = NULL;
        }
        if (conn == NULL || woken)
            qm__summary_cache_flush();
        woken = false;
        if (conn == NULL)
            conn = virConnectOpen(URI);
        if (conn != NULL)
            look_at_all(conn, known);
    }
    qm__storage_end();
    qm__health_withdraw();
    qm__idle_copies_end();
    if (conn != NULL)
        (void) virConnectClose(conn);
    return EXIT_SUCCESS;
}
