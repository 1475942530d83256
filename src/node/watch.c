/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A process that looks at the disks of the VMs that run here, every other
 * second: a snapshot sends no event, and until it is noted in the vault a
 * node's death costs what was written to it.  Where something has changed, the
 * agent's monitor is run ahead of its time; it notes it.  A merge or a copy
 * that ends does send an event: then the daemon wakes this process at once.
 * Now and then it looks at the disks' gates, too (storage.c), publishes the
 * guests' health, and retries starts that failed for their storage.
 */
#include "config.h"
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include <libvirt/libvirt.h>
#include <libvirt/virterror.h>
#include "base/log.h"
#include "base/timeouts.h"
#include "pacemaker/cib.h"
#include "domain/sources.h"
#include "engine/local.h"
#include "engine/reserved.h"
#include "node.h"
#include "publish-health.h"
#include "resource-agents/agent.h"
#include "storage-retry.h"

#define URI      "qemu:///system"
#define EVERY_MS 2000
#define CALL     (10 * QM_S)
#define LOOK     QM_S /* at reservations of one VM */
#define TAKEN    "taken\n"

/* --- one VM -------------------------------------------------------------- */

/* What is compared: a line for each disk.  One that another node has taken
 * makes this guest a stale one. */
static char *
summarize(virDomainPtr domain, const uint8_t *uuid)
{
    g_autoptr(GString) text = g_string_new(NULL);
    g_autoptr(GPtrArray) sources = NULL;
    char *xml = virDomainGetXMLDesc(domain, 0);
    bool ok = xml != NULL && qm__sources_read(xml, &sources, NULL);

    free(xml);
    for (guint i = 0; ok && i < sources->len; i++) {
        const qm_source *s = sources->pdata[i];

        g_string_append_printf(text, "%s %s %d\n", s->target, s->source,
                               s->merging);
    }
    if (!qm__reserved_hold(uuid, qm__deadline_in(LOOK), NULL))
        g_string_append(text, TAKEN);
    return ok ? g_string_free(g_steal_pointer(&text), FALSE) : NULL;
}

/* As Pacemaker would; what it finds, Pacemaker's own monitor finds again. */
static void
run_monitor(const char *resource)
{
    g_autoptr(qm_given) given = NULL;
    g_auto(GStrv) environment = NULL;
    g_autoptr(GError) why = NULL;

    if (qm__cluster_given(NULL, qm__deadline_in(CALL), NULL, &given, &why))
        environment = qm__given_environment(given, resource);
    if (environment == NULL) {
        qm__warning("%s: its disks have changed, and that waits for its next "
                    "monitor%s%s",
                    resource, why != NULL ? ": " : "",
                    why != NULL ? why->message : "");
        return;
    }
    environment =
        g_environ_setenv(environment, "OCF_RESOURCE_INSTANCE", resource, TRUE);
    environment = g_environ_setenv(environment, "OCF_RESKEY_CRM_meta_interval",
                                   "10000", TRUE);
    environment = g_environ_setenv(environment, "OCF_RESKEY_CRM_meta_timeout",
                                   "20000", TRUE);
    (void) qm__agent_run("monitor", environment);
}

/* The cluster that has given this node up may not be there to be asked.  False:
 * that has to be tried again. */
static bool
end_stale(const char *resource, const uint8_t *uuid)
{
    g_autoptr(GError) why = NULL;

    if (qm__reserved_end_stale(uuid, qm__deadline_in(LOOK), &why))
        return true;
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_CONFLICT))
        return false;
    qm__warning("%s: %s: QEMU killed", resource, why->message);
    return true;
}

/* In a child: one that hangs or dies takes nothing along. */
static void
look_closely(const char *resource, const uint8_t *uuid, bool taken)
{
    pid_t child = fork();

    if (child != 0)
        return;
    (void) signal(SIGCHLD, SIG_DFL);
    (void) signal(SIGUSR1, SIG_DFL);
    if (!taken || end_stale(resource, uuid))
        run_monitor(resource);
    _exit(EXIT_SUCCESS);
}

/* @gates: look at them, too, and add its health to @health. */
static void
look_at(virDomainPtr domain, GHashTable *known, bool gates, GString *health)
{
    uint8_t uuid[QM_UUID_LEN];
    char id[VIR_UUID_STRING_BUFLEN];
    qm_local note = {0};
    g_autofree char *now = NULL;
    const char *before;

    if (virDomainGetUUID(domain, uuid) != 0 ||
        virDomainGetUUIDString(domain, id) != 0 ||
        !qm__local_find_vm(uuid, &note))
        return; /* not ours */
    if (note.resource != NULL && note.generation != 0)
        now = summarize(domain, uuid);
    if (gates && note.resource != NULL && note.generation != 0) {
        qm__storage_look(&note);
        qm__health_collect(health, &note);
    }
    before = g_hash_table_lookup(known, id);
    if (now != NULL && g_str_has_suffix(now, TAKEN))
        look_closely(note.resource, uuid, true); /* until it is gone */
    else if (now != NULL && g_strcmp0(before, now) != 0) {
        if (before != NULL) /* else it has just been started */
            look_closely(note.resource, uuid, false);
        g_hash_table_insert(known, g_strdup(id), g_steal_pointer(&now));
    }
    qm__local_clear(&note);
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
    if (!gates)
        return;
    qm__storage_tell();
    qm__storage_retry(health);
    qm__health_publish(health->str);
}

static void
on_signal(int number)
{
    /* It only ends the poll. */
}

static void
say_nothing(void *opaque, virErrorPtr error)
{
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
    (void) signal(SIGCHLD, SIG_IGN); /* nobody waits for its children */
    (void) sigaction(SIGUSR1, &action, NULL);
    virSetErrorFunc(NULL, say_nothing);
    /* Standard input is a pipe whose other end quickmigd has, as long as it
     * lives. */
    while (poll(&life, 1, EVERY_MS) <= 0) {
        if (conn != NULL && virConnectIsAlive(conn) != 1) {
            (void) virConnectClose(conn);
            conn = NULL;
        }
        if (conn == NULL)
            conn = virConnectOpen(URI);
        if (conn != NULL)
            look_at_all(conn, known);
    }
    qm__storage_end();
    qm__health_withdraw();
    if (conn != NULL)
        (void) virConnectClose(conn);
    return EXIT_SUCCESS;
}
