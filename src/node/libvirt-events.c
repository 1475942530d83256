/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's event loop is GLib's default one, which the daemon runs anyway; so
 * events arrive there.  What may wait for libvirt or Pacemaker is done on
 * threads: connecting, warming libvirt's cache of capabilities (its first
 * restore would be seconds late), and reporting.
 *
 * libvirtd may be away while a VM ends.  So all of them are looked at when it
 * is back.
 */
#include "config.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <libvirt/libvirt.h>
#include <libvirt/virterror.h>
#include <uuid/uuid.h>
#include "base/each.h"
#include "base/log.h"
#include "base/runtime.h"
#include "libvirt-events.h"
#include "node/reconcile/guest-end.h"
#include "virt/health.h"
#include "virt/virt-open.h"

#define URI         "qemu:///system"
#define KEEPALIVE_S 5
#define KEEPALIVES  3
#define REPORTERS   4
#define HEARD       3 /* kinds of events */

struct qm_listener {
    char *node;
    virConnectPtr conn; /* NULL: not connected */
    int heard[HEARD];   /* its callbacks; -1: none */
    GThreadPool *reporters;
    GHashTable *leaving; /* UUIDs, as text: guests that are shutting down */
    bool connecting, listening;
};

typedef struct {
    uint8_t uuid[QM_UUID_LEN];
    qm_ending how;
} report;

/* On a thread of the pool. */
static void
look(gpointer data, gpointer user)
{
    const qm_listener *events = user;
    g_autofree report *r = data;

    qm__reconcile_guest_end(events->node, r->uuid, r->how);
}

/* --- listening, in the main loop ----------------------------------------- */

/* Has this end of the domain begun in its guest?  One that is reset or goes on
 * after all is forgotten. */
static bool
note_guest(qm_listener *events, virDomainPtr domain, int event, int detail)
{
    char id[VIR_UUID_STRING_BUFLEN];

    if (virDomainGetUUIDString(domain, id) != 0)
        return false;
    if (event == VIR_DOMAIN_EVENT_SHUTDOWN &&
        detail == VIR_DOMAIN_EVENT_SHUTDOWN_GUEST)
        (void) g_hash_table_add(events->leaving, g_strdup(id));
    if (event == VIR_DOMAIN_EVENT_SHUTDOWN ||
        event == VIR_DOMAIN_EVENT_SUSPENDED) /* on its way */
        return false;
    return g_hash_table_remove(events->leaving, id) &&
           event == VIR_DOMAIN_EVENT_STOPPED &&
           detail == VIR_DOMAIN_EVENT_STOPPED_SHUTDOWN;
}

/* It is queued also where no thread can be started now. */
static void
push(const qm_listener *events, const uint8_t *uuid, qm_ending how)
{
    report *r = g_new0(report, 1);

    memcpy(r->uuid, uuid, sizeof r->uuid);
    r->how = how;
    (void) g_thread_pool_push(events->reporters, r, NULL);
}

static int
on_lifecycle(virConnectPtr conn, virDomainPtr domain, int event, int detail,
             void *opaque)
{
    qm_listener *events = opaque;
    qm_ending how = note_guest(events, domain, event, detail) ? QM_END_BY_GUEST
                                                              : QM_END_UNKNOWN;
    uint8_t uuid[QM_UUID_LEN];

    if (event == VIR_DOMAIN_EVENT_STOPPED &&
        detail == VIR_DOMAIN_EVENT_STOPPED_MIGRATED)
        how = QM_END_MIGRATED;
    if ((event == VIR_DOMAIN_EVENT_STOPPED ||
         event == VIR_DOMAIN_EVENT_CRASHED ||
         (event == VIR_DOMAIN_EVENT_SUSPENDED &&
          detail == VIR_DOMAIN_EVENT_SUSPENDED_IOERROR)) &&
        virDomainGetUUID(domain, uuid) == 0)
        push(events, uuid, how);
    return 0;
}

/* What has ended while nobody listened.  VMs that are not here are passed over
 * there. */
static void
look_at_all(const qm_listener *events)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), "vm", NULL);
    uuid_t uuid;

    QM_EACH_FILE (name, path)
        if (uuid_parse(name, uuid) == 0)
            push(events, uuid, QM_END_UNKNOWN);
}

static gboolean
wake_watcher(gpointer unused)
{
    qm__role_signal(QM_ROLE_WATCH, 0, SIGUSR1);
    return G_SOURCE_REMOVE;
}

/* A merge or a copy may have made a disk another one. */
static void
on_block_job(virConnectPtr conn, virDomainPtr domain, const char *disk,
             int type, int status, void *opaque)
{
    g_main_context_invoke(NULL, wake_watcher, NULL);
}

/* The health checks must not take a reboot for a guest that has gone silent. */
static void
on_reboot(virConnectPtr conn, virDomainPtr domain, void *opaque)
{
    uint8_t uuid[QM_UUID_LEN];

    if (virDomainGetUUID(domain, uuid) == 0)
        qm__health_record_reset(uuid);
}

typedef struct {
    qm_listener *events;
    virConnectPtr conn; /* NULL: libvirtd is not there */
    int heard[HEARD];
} connected;

/* libvirt calls it when it has found the connection broken. */
static void
on_close(virConnectPtr conn, int reason, void *opaque)
{
    qm_listener *events = opaque;

    qm__warning("lost the connection to libvirtd; trying again");
    events->listening = false;
}

/* Each callback holds the connection. */
static void
disconnect(virConnectPtr conn, const int *heard)
{
    for (int i = 0; i < HEARD; i++)
        if (heard[i] >= 0)
            (void) virConnectDomainEventDeregisterAny(conn, heard[i]);
    (void) virConnectClose(conn);
}

static void
drop(qm_listener *events)
{
    if (events->conn == NULL)
        return;
    (void) virConnectUnregisterCloseCallback(events->conn, on_close);
    disconnect(events->conn, events->heard);
    events->conn = NULL;
}

static gboolean
on_connected(gpointer data)
{
    g_autofree connected *c = data;
    qm_listener *events = c->events;

    events->connecting = false;
    if (c->conn == NULL)
        return G_SOURCE_REMOVE;
    drop(events);
    events->conn = c->conn;
    memcpy(events->heard, c->heard, sizeof events->heard);
    (void) virConnectRegisterCloseCallback(c->conn, on_close, events, NULL);
    if (virConnectIsAlive(c->conn) != 1) /* it has closed before that */
        return G_SOURCE_REMOVE;
    events->listening = true;
    qm__info("listening to libvirt");
    look_at_all(events);
    return G_SOURCE_REMOVE;
}

/* A libvirtd that hangs from now on ends the connection, and with it each call.
 */
static bool
listen_to(connected *c)
{
    (void) virConnectSetKeepAlive(c->conn, KEEPALIVE_S, KEEPALIVES);
    free(virConnectGetCapabilities(c->conn));
    free(virConnectGetDomainCapabilities(c->conn, NULL, NULL, NULL, NULL, 0));
    c->heard[0] = virConnectDomainEventRegisterAny(
        c->conn, NULL, VIR_DOMAIN_EVENT_ID_LIFECYCLE,
        VIR_DOMAIN_EVENT_CALLBACK((void (*)(void)) on_lifecycle), c->events,
        NULL);
    /* Without it they are looked at a little later. */
    c->heard[1] = virConnectDomainEventRegisterAny(
        c->conn, NULL, VIR_DOMAIN_EVENT_ID_BLOCK_JOB_2,
        VIR_DOMAIN_EVENT_CALLBACK((void (*)(void)) on_block_job), c->events,
        NULL);
    c->heard[2] = virConnectDomainEventRegisterAny(
        c->conn, NULL, VIR_DOMAIN_EVENT_ID_REBOOT,
        VIR_DOMAIN_EVENT_CALLBACK((void (*)(void)) on_reboot), NULL, NULL);
    return c->heard[0] >= 0;
}

/* On a thread: any of these calls may take long. */
static gpointer
connect_thread(gpointer data)
{
    connected *c = data;

    c->conn = virConnectOpen(URI);
    if (c->conn != NULL && !listen_to(c)) {
        disconnect(c->conn, c->heard);
        c->conn = NULL;
    }
    (void) g_idle_add(on_connected, c);
    return NULL;
}

void
qm__listener_connect(qm_listener *events)
{
    connected *c;
    GThread *thread;

    if (events->listening || events->connecting)
        return;
    c = g_new0(connected, 1);
    c->events = events;
    thread = g_thread_try_new("libvirt", connect_thread, c, NULL);
    if (thread == NULL) {
        g_free(c);
        return;
    }
    g_thread_unref(thread);
    events->connecting = true;
}

qm_listener *
qm__listener_new(const char *node)
{
    qm_listener *events = g_new0(qm_listener, 1);

    qm__virt_silence(); /* else libvirt prints them */
    (void) virEventRegisterDefaultImpl();
    events->node = g_strdup(node);
    events->leaving =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    events->reporters = g_thread_pool_new(look, events, REPORTERS, FALSE, NULL);
    qm__listener_connect(events);
    return events;
}
