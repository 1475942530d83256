/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's keepalive needs somebody who runs its timers while others wait in
 * their calls: a thread of its own, as long as the process lives.
 */
#include "config.h"
#include <string.h>
#include <gio/gio.h>
#include <libvirt/virterror.h>
#include "base/fail.h"
#include "virt-open.h"
#include "base/bounded.h"
#include "base/timeouts.h"
#include "virt-remote.h"

#define ALIVE_EVERY 3 /* seconds */
#define ALIVE_LOST  4 /* so many without an answer: the host is gone */
#define QEMU_CONF   "/etc/libvirt/qemu.conf"
#define PORT_FIRST  49152
#define PORT_LAST   49215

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

/* --- ports --------------------------------------------------------------- */

bool
qm__port_answers(const char *address, unsigned port, GError **error)
{
    g_autoptr(GSocketClient) client = g_socket_client_new();
    g_autoptr(GSocketConnection) connection = NULL;
    g_autoptr(GError) why = NULL;

    g_socket_client_set_timeout(client, QM_PORTS_TEST_TAKES / 2 / QM_S);
    g_socket_client_set_enable_proxy(client, FALSE);
    connection = g_socket_client_connect_to_uri(client, address, (guint16) port,
                                                NULL, &why);
    if (connection != NULL ||
        g_error_matches(why, G_IO_ERROR, G_IO_ERROR_CONNECTION_REFUSED))
        return true;
    if (g_error_matches(why, G_IO_ERROR, G_IO_ERROR_TIMED_OUT))
        return qm__fail(error, QM_ERROR_TIMEOUT,
                        "no answer; a firewall may be dropping the packets");
    return qm__fail(error, QM_ERROR_IO, "%s", why->message);
}

/* 0 for a setting that is no number. */
static unsigned
setting(const char *conf, const char *name, unsigned fallback)
{
    g_autofree char *pattern = g_strdup_printf("^\\s*%s\\s*=", name);
    g_auto(GStrv) parts = g_regex_split_simple(
        pattern, conf ?: "", G_REGEX_MULTILINE | G_REGEX_RAW, 0);

    return g_strv_length(parts) > 1
               ? (unsigned) g_ascii_strtoull(parts[1], NULL, 10)
               : fallback;
}

/* This node's qemu.conf stands for that of the other.  libvirt takes the lowest
 * free port, and a connection would disturb a migration that listens there.  So
 * the first port is tried only if the last one is closed. */
bool
qm__virt_test_ports(virConnectPtr there, const char *address, GError **error)
{
    g_autofree char *conf = NULL, *host = NULL, *chosen = NULL;
    unsigned first, last;

    (void) g_file_get_contents(QEMU_CONF, &conf, NULL, NULL); /* defaults */
    first = setting(conf, "migration_port_min", PORT_FIRST);
    last = setting(conf, "migration_port_max", PORT_LAST);
    if (address == NULL) {
        if (setting(conf, "migration_host", 1) != 1 ||
            (host = virConnectGetHostname(there)) == NULL)
            return true;
        address = chosen = g_strconcat("tcp://", host, NULL);
    }
    return qm__port_answers(address, last, NULL) ||
           qm__port_answers(address, first, error) ||
           qm__fail_prefixed(error,
                             "QEMU cannot reach %s, ports %u to %u: ", address,
                             first, last);
}
