/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's event loop is GLib's default one, which the daemon runs anyway; so
 * events arrive there.  What may wait for libvirt or Pacemaker is done on
 * threads: connecting, warming libvirt's cache of capabilities (its first
 * restore would be seconds late), and reporting.
 *
 * A VM is reported only when it surely ended by itself: this node's note says
 * that it was started here, no action works on it (its lock is free), and
 * libvirt, asked anew, has no such domain or one that a failed disk paused.
 * The next monitor would find the same.  Only that its guest has shut itself
 * down nobody else hears: such a VM may be one that is to stay off.
 *
 * A VM that somebody migrated with libvirt has not ended.  A restart would be a
 * second copy, so Pacemaker is made to probe for it, and its new node adopts
 * it.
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
#include "base/bounded.h"
#include "events.h"
#include "engine/local.h"
#include "base/log.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/fail-count.h"
#include "pacemaker/placement.h"
#include "virt/health.h"
#include "virt/remote-disks.h"
#include "virt/virt-open.h"
#include "virt/vm-room.h"
#include "engine/engine.h"
#include "base/strv.h"
#include "engine/action/postpone.h"

#define URI          "qemu:///system"
#define AGAIN_S      2
#define LOOK_AFTER   (300 * QM_MS) /* for an action that has just ended it */
#define MONITOR_ENDS (2 * QM_S)
#define CALL_LIMIT   (5 * QM_S)
#define KEEPALIVE_S  5
#define KEEPALIVES   3
#define REPORTERS    4
#define HEARD        3 /* kinds of events */

struct qm_events {
    char *node;
    const qm_kept *watcher;
    virConnectPtr conn; /* NULL: not connected */
    int heard[HEARD];   /* its callbacks; -1: none */
    GThreadPool *reporters;
    GHashTable *leaving; /* UUIDs, as text: guests that are shutting down */
    guint timer;
    bool connecting;
};

typedef enum { END_UNKNOWN, END_BY_GUEST, END_MIGRATED } ending;

typedef struct {
    uint8_t uuid[QM_UUID_LEN];
    ending how;
} report;

/* --- reporting, on a thread of the pool ---------------------------------- */

/* Its monitors let it go on when there is room. */
static bool
waits_for_room(qm_vm *vm)
{
    g_autofree char *disks = NULL;

    return qm__vm_no_room(vm, qm__deadline_in(CALL_LIMIT), &disks, NULL) &&
           disks != NULL;
}

/* libvirt's answer, not the event's word. */
static bool
has_ended(const uint8_t *uuid, const char **ret_how)
{
    g_autoptr(qm_vm) vm = NULL;
    qm_vm_state state;

    if (!qm__vm_open(URI, uuid, qm__deadline_in(CALL_LIMIT), &vm, NULL) ||
        !qm__vm_get_state(vm, qm__deadline_in(CALL_LIMIT), &state, NULL) ||
        (state == QM_VM_IO_ERROR &&
         (waits_for_room(vm) ||
          qm__vm_waits_for_server(vm, qm__deadline_in(CALL_LIMIT)))))
        return false;
    *ret_how = state == QM_VM_NONE ? "has ended" : "is paused: a disk failed";
    return state == QM_VM_NONE || state == QM_VM_IO_ERROR;
}

/* Hosts that are shut down ask their guests to, too. */
static bool
is_leaving(void)
{
    g_autoptr(qm_cluster) cluster = NULL;
    bool leaving;

    return !qm__cluster_open(qm__deadline_in(CALL_LIMIT), &cluster, NULL) ||
           !qm__cluster_shutting_down(cluster, qm__deadline_in(CALL_LIMIT),
                                      &leaving, NULL) ||
           leaving;
}

/* on_guest_shutdown=stop: Pacemaker stops what has ended already, and that is
 * no failure. */
static bool
stays_off(const qm_local *note)
{
    g_autoptr(qm_config) config = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm__cluster_config(note->resource, qm__deadline_in(CALL_LIMIT),
                            &config, &why) ||
        !qm__config_params(config)->stays_off || is_leaving())
        return false;
    qm__notice("VM %s: its guest has shut down, and it stays off", note->name);
    if (qm__placement_stop(note->resource, qm__deadline_in(CALL_LIMIT), &why))
        return true;
    qm__warning("VM %s: %s; it is booted again", note->name, why->message);
    return false;
}

static bool
is_still_noted(const uint8_t *uuid, uint64_t generation)
{
    g_auto(qm_local) now = {0};

    return qm__local_find_vm(uuid, &now) && now.generation == generation;
}

/* Whoever has the lock ends the VM, or finds it ended.  But a monitor cannot
 * tell that the guest has shut itself down, so then it is waited for. */
static void
report_if_lost(const qm_events *events, const report *r, const qm_local *note)
{
    g_autofree char *path = qm__vm_path(r->uuid, "lock");
    int64_t until = r->how == END_BY_GUEST ? qm__deadline_in(MONITOR_ENDS) : 0;
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(GError) why = NULL;
    g_auto(GStrv) postponed = qm__postponed_stops();
    const char *how;

    if (qm__strv_has(postponed, note->resource))
        return; /* the reconciler has it probed, or its monitor finds it */
    if (!qm__lock_take(path, "looking for its end", until, &lock, &why) ||
        !is_still_noted(r->uuid, note->generation) || !has_ended(r->uuid, &how))
        return;
    g_clear_pointer(&lock, qm__lock_release);
    if (r->how == END_BY_GUEST && stays_off(note))
        return;
    if (!qm__local_claim_failure(r->uuid, QM_FOUND_BY_DAEMON)) {
        qm__info("VM %s %s: already reported", note->name, how);
        return;
    }
    qm__warning("VM %s %s unexpectedly: notifying Pacemaker", note->name, how);
    if (!qm__failure_report(note->resource, events->node, &why))
        qm__warning("VM %s: %s; its next monitor will report it", note->name,
                    why->message);
}

/* No stop follows that would remove the note.  With it, this node would take
 * the domain for a leftover of its own if it is migrated back, and end it. */
static void
forget(const qm_local *note)
{
    g_autofree char *path = qm__vm_path(note->uuid, "lock");
    g_autoptr(qm_lock) lock = NULL;
    g_autofree char *url = NULL;

    if (qm__lock_take(path, "its migration", qm__deadline_in(CALL_LIMIT), &lock,
                      NULL) &&
        is_still_noted(note->uuid, note->generation) &&
        qm__local_find(note->resource, &url, NULL) && url != NULL)
        qm__local_remove(url);
}

/* The destination may be probed first, and adopts only a released VM. */
static void
follow_migration(const qm_local *note)
{
    int64_t deadline = qm__deadline_in(3 * CALL_LIMIT);
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(GError) why = NULL;

    qm__warning("VM %s was migrated with libvirt: probing all nodes for it; "
                "use quickmig move instead",
                note->name);
    if (!qm__cluster_open(deadline, &cluster, &why) ||
        !qm__cluster_publish_released(cluster, note->uuid, note->generation,
                                      deadline, &why) ||
        !qm__resource_reprobe(note->resource, deadline, &why))
        qm__warning("VM %s: %s; run crm_resource --refresh -r %s", note->name,
                    why->message, note->resource);
    else
        forget(note);
}

static void
look(gpointer data, gpointer user)
{
    g_autofree report *r = data;
    g_auto(qm_local) note = {0};

    if (r->how == END_UNKNOWN) /* it may be an action of ours */
        g_usleep(LOOK_AFTER);
    if (!qm__local_find_vm(r->uuid, &note))
        return; /* not ours, or stopped */
    if (note.resource != NULL && note.generation != 0) {
        if (r->how != END_MIGRATED)
            report_if_lost(user, r, &note);
        else if (!qm__switchover_is_ours(r->uuid, note.generation))
            follow_migration(&note);
    }
}

/* --- listening, in the main loop ----------------------------------------- */

/* Has this end of the domain begun in its guest?  One that is reset or goes on
 * after all is forgotten. */
static bool
note_guest(qm_events *events, virDomainPtr domain, int event, int detail)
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
push(const qm_events *events, const uint8_t *uuid, ending how)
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
    qm_events *events = opaque;
    ending how =
        note_guest(events, domain, event, detail) ? END_BY_GUEST : END_UNKNOWN;
    uint8_t uuid[QM_UUID_LEN];

    if (event == VIR_DOMAIN_EVENT_STOPPED &&
        detail == VIR_DOMAIN_EVENT_STOPPED_MIGRATED)
        how = END_MIGRATED;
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
look_at_all(const qm_events *events)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), "vm", NULL);
    uuid_t uuid;

    QM_EACH_FILE (name, path)
        if (uuid_parse(name, uuid) == 0)
            push(events, uuid, END_UNKNOWN);
}

/* A merge or a copy may have made a disk another one. */
static void
on_block_job(virConnectPtr conn, virDomainPtr domain, const char *disk,
             int type, int status, void *opaque)
{
    const qm_events *events = opaque;

    qm__node_wake(events->watcher);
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
    qm_events *events;
    virConnectPtr conn; /* NULL: libvirtd is not there */
    int heard[HEARD];
} connected;

static gboolean connect_again(gpointer data);

/* libvirt calls it when it has found the connection broken. */
static void
on_close(virConnectPtr conn, int reason, void *opaque)
{
    qm_events *events = opaque;

    qm__warning("lost the connection to libvirtd; trying again");
    if (events->timer == 0)
        events->timer = g_timeout_add_seconds(AGAIN_S, connect_again, events);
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
drop(qm_events *events)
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
    qm_events *events = c->events;

    events->connecting = false;
    if (c->conn == NULL)
        return G_SOURCE_REMOVE; /* the timer goes on */
    drop(events);
    events->conn = c->conn;
    memcpy(events->heard, c->heard, sizeof events->heard);
    (void) virConnectRegisterCloseCallback(c->conn, on_close, events, NULL);
    if (virConnectIsAlive(c->conn) != 1) /* it has closed before that */
        return G_SOURCE_REMOVE;
    if (events->timer != 0)
        (void) g_source_remove(events->timer);
    events->timer = 0;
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
        VIR_DOMAIN_EVENT_CALLBACK(on_lifecycle), c->events, NULL);
    /* Without it they are looked at a little later. */
    c->heard[1] = virConnectDomainEventRegisterAny(
        c->conn, NULL, VIR_DOMAIN_EVENT_ID_BLOCK_JOB_2,
        VIR_DOMAIN_EVENT_CALLBACK(on_block_job), c->events, NULL);
    c->heard[2] = virConnectDomainEventRegisterAny(
        c->conn, NULL, VIR_DOMAIN_EVENT_ID_REBOOT,
        VIR_DOMAIN_EVENT_CALLBACK(on_reboot), NULL, NULL);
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

static gboolean
connect_again(gpointer data)
{
    qm_events *events = data;
    connected *c;
    GThread *thread;

    if (events->connecting)
        return G_SOURCE_CONTINUE; /* libvirtd hangs */
    c = g_new0(connected, 1);
    c->events = events;
    thread = g_thread_try_new("libvirt", connect_thread, c, NULL);
    if (thread == NULL) {
        g_free(c);
        return G_SOURCE_CONTINUE;
    }
    g_thread_unref(thread);
    events->connecting = true;
    return G_SOURCE_CONTINUE;
}

qm_events *
qm__events_new(const char *node, const qm_kept *watcher)
{
    qm_events *events = g_new0(qm_events, 1);

    qm__virt_silence(); /* else libvirt prints them */
    (void) virEventRegisterDefaultImpl();
    events->node = g_strdup(node);
    events->watcher = watcher;
    events->leaving =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    events->reporters = g_thread_pool_new(look, events, REPORTERS, FALSE, NULL);
    events->timer = g_timeout_add_seconds(AGAIN_S, connect_again, events);
    (void) connect_again(events);
    return events;
}

/* Only at the daemon's end: threads that are out keep what they use. */
void
qm__events_free(qm_events *events)
{
    if (events == NULL)
        return;
    if (events->timer != 0)
        (void) g_source_remove(events->timer);
    events->timer = 0;
}
