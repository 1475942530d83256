/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's keepalive needs somebody who runs its timers while others wait in
 * their calls: a thread of its own, as long as the process lives.
 */
#include "config.h"
#include <string.h>
#include <libvirt/virterror.h>
#include "base/fail.h"
#include "virt-open.h"
#include "base/bounded.h"
#include "virt-remote.h"

#define ALIVE_EVERY 3 /* seconds */
#define ALIVE_LOST  4 /* so many without an answer: the host is gone */

typedef struct {
    char *uri;
    bool ask;
    virConnectPtr conn;
} box;

static void *
run_events(void *data)
{
    while (virEventRunDefaultImpl() == 0)
        ;
    return NULL;
}

/* Else the loop has nothing to wait for, and spins. */
static void
nothing(int timer, void *opaque)
{
}

static bool
begin_events(GError **error)
{
    static bool begun;
    GThread *thread;

    if (begun)
        return true;
    qm__virt_silence();
    if (virEventRegisterDefaultImpl() < 0 ||
        virEventAddTimeout(ALIVE_EVERY * 1000, nothing, NULL, NULL) < 0)
        return qm__fail(error, QM_ERROR_IO, "cannot run libvirt's event loop");
    thread = g_thread_try_new("events", run_events, NULL, error);
    if (thread == NULL)
        return false;
    g_thread_unref(thread); /* until the process ends */
    begun = true;
    return true;
}

static bool
open_connection(void *data, GError **error)
{
    box *b = data;

    b->conn =
        virConnectOpenAuth(b->uri, b->ask ? virConnectAuthPtrDefault : NULL, 0);
    if (b->conn != NULL) {
        /* Hypervisors without a daemon need none. */
        (void) virConnectSetKeepAlive(b->conn, ALIVE_EVERY, ALIVE_LOST);
        return true;
    }
    return qm__fail(error, QM_ERROR_IO, "cannot connect to %s: %s", b->uri,
                    virGetLastErrorMessage());
}

static void
clear_box(void *data)
{
    box *b = data;

    g_free(b->uri);
    if (b->conn != NULL)
        (void) virConnectClose(b->conn);
}

bool
qm__virt_connect(const char *uri, bool ask, int64_t deadline,
                 virConnectPtr *ret, GError **error)
{
    g_autofree char *what = g_strdup_printf("connecting to %s", uri);
    box *b = g_atomic_rc_box_new0(box);
    bool ok;

    b->uri = g_strdup(uri);
    b->ask = ask;
    ok = begin_events(error) &&
         qm__bounded(what, open_connection, b, clear_box, deadline, error);
    if (ok)
        *ret = g_steal_pointer(&b->conn);
    g_atomic_rc_box_release_full(b, clear_box);
    return ok;
}
