/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's keepalive needs somebody who looks after its timers while others
 * wait in their calls: a thread of its own, as long as the process lives.
 */
#include "config.h"
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <libvirt/virterror.h>
#include "base/bounded.h"
#include "operations.h"
#include "virt-host.h"

#define ALIVE_EVERY 3 /* seconds */
#define ALIVE_LOST  4 /* so many without an answer: the host is gone */

#define LUKS_ATTEMPTS 30

typedef struct {
    char *uri;
    virConnectPtr conn;
} box;

static void
silent(void *opaque, virErrorPtr error)
{
}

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

bool
send_events_begin(GError **error)
{
    static bool begun;
    GThread *thread;

    if (begun)
        return true;
    virSetErrorFunc(NULL, silent);
    if (virEventRegisterDefaultImpl() < 0 ||
        virEventAddTimeout(ALIVE_EVERY * 1000, nothing, NULL, NULL) < 0) {
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "cannot run libvirt's event loop");
        return false;
    }
    thread = g_thread_try_new("events", run_events, NULL, error);
    if (thread == NULL)
        return false;
    g_thread_unref(thread); /* until the process ends */
    begun = true;
    return true;
}

static bool
is_child(const char *pid)
{
    g_autofree char *file = g_build_filename("/proc", pid, "stat", NULL);
    g_autofree char *text = NULL;
    const char *parent = NULL;

    if (g_file_get_contents(file, &text, NULL, NULL))
        parent = strrchr(text, ')'); /* "7 (its name) S 1 …" */
    return parent != NULL && strlen(parent) > strlen(") S ") &&
           strtol(parent + strlen(") S "), NULL, 10) == getpid();
}

/* libvirt starts one for each connection by SSH.  Where it waits for a host
 * that does not answer, nobody else ends it for minutes. */
void
qm__send_end_children(void)
{
    g_autoptr(GDir) all = g_dir_open("/proc", 0, NULL);
    const char *name;

    while (all != NULL && (name = g_dir_read_name(all)) != NULL)
        if (g_ascii_isdigit(name[0]) && is_child(name))
            (void) kill((pid_t) strtol(name, NULL, 10), SIGTERM);
}

static const char *
last_words(void)
{
    const virError *e = virGetLastError();

    return e != NULL && e->message != NULL ? e->message : "no reason given";
}

static bool
open_connection(void *data, GError **error)
{
    box *b = data;

    b->conn = virConnectOpenAuth(b->uri, virConnectAuthPtrDefault, 0);
    if (b->conn != NULL) {
        /* Hypervisors without a daemon need none. */
        (void) virConnectSetKeepAlive(b->conn, ALIVE_EVERY, ALIVE_LOST);
        return true;
    }
    g_set_error(error, QM_ERROR, QM_ERROR_IO, "cannot connect to %s: %s",
                b->uri, last_words());
    return false;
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
send_host_open(const char *uri, int64_t deadline, send_host **ret,
               GError **error)
{
    g_autofree char *what = g_strdup_printf("connecting to %s", uri);
    box *b = g_atomic_rc_box_new0(box);
    bool ok;

    b->uri = g_strdup(uri);
    ok = qm__bounded(what, open_connection, b, clear_box, deadline, error);
    if (ok) {
        send_host *host = g_new0(send_host, 1);
        char *name = virConnectGetHostname(b->conn);

        host->uri = g_strdup(uri);
        host->name = g_strdup(name != NULL ? name : uri);
        host->conn = g_steal_pointer(&b->conn);
        free(name);
        *ret = host;
    }
    g_atomic_rc_box_release_full(b, clear_box);
    return ok;
}

void
send_host_free(send_host *host)
{
    if (host == NULL)
        return;
    if (host->conn != NULL)
        (void) virConnectClose(host->conn);
    g_free(host->uri);
    g_free(host->name);
    g_free(host);
}

bool
send_libvirt_since(const send_host *host, unsigned long version)
{
    unsigned long actual;

    return virConnectGetLibVersion(host->conn, &actual) == 0 &&
           actual >= version;
}

bool
send_failed(const send_host *host, const char *what, GError **error)
{
    g_set_error(error, QM_ERROR, QM_ERROR_IO, "libvirt on %s: %s: %s",
                host->name, what, last_words());
    return false;
}

bool
send_retry_luks(unsigned *attempts)
{
    return strstr(last_words(), "Unable to get accurate CPU usage") != NULL &&
           ++*attempts < LUKS_ATTEMPTS;
}

bool
send_find_domain(const send_host *host, const uint8_t *uuid, virDomainPtr *ret,
                 GError **error)
{
    virDomainPtr domain = virDomainLookupByUUID(host->conn, uuid);

    if (domain == NULL && virGetLastErrorCode() != VIR_ERR_NO_DOMAIN)
        return send_failed(host, "looking up the VM", error);
    *ret = domain;
    return true;
}

char *
send_domain_xml(const send_host *host, virDomainPtr domain, unsigned flags,
                GError **error)
{
    char *text = virDomainGetXMLDesc(domain, flags), *xml;

    if (text == NULL) {
        (void) send_failed(host, "reading the VM's XML", error);
        return NULL;
    }
    xml = g_strdup(text);
    explicit_bzero(text, strlen(text)); /* its secrets may be in it */
    free(text);
    return xml;
}
