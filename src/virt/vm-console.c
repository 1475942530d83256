/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A blocking stream needs no event loop.  Its reader may stay blocked after the
 * close, so it has a reference of its own.
 */
#include "config.h"
#include "vm-console.h"
#include "vm-internal.h"

struct qm_console {
    virStreamPtr stream;
    GMutex mutex;
    qm_console_output output; /* NULL: closed or ended */
    void *opaque;
};

static void
clear(void *data)
{
    qm_console *c = data;

    if (c->stream != NULL)
        (void) virStreamFree(c->stream);
    g_mutex_clear(&c->mutex);
}

static void
release(qm_console *c)
{
    g_mutex_lock(&c->mutex);
    c->output = NULL;
    g_mutex_unlock(&c->mutex);
    g_atomic_rc_box_release_full(c, clear);
}

static void *
read_stream(void *data)
{
    qm_console *c = data;
    char buffer[16384];
    int n;

    while ((n = virStreamRecv(c->stream, buffer, sizeof buffer)) > 0) {
        g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&c->mutex);

        if (c->output == NULL)
            break;
        c->output(c->opaque, buffer, (size_t) n);
    }
    release(c);
    return NULL;
}

bool
qm__console_open(qm_vm *vm, bool force, qm_console_output output, void *opaque,
                 qm_console **ret, GError **error)
{
    static const char what[] = "opening the console";
    g_autoptr(virConnect) conn = qm__vm_connect(vm, error);
    g_autoptr(virDomain) domain =
        conn != NULL ? qm__vm_need(vm, conn, what, error) : NULL;
    qm_console *c;

    if (domain == NULL)
        return false;
    c = g_atomic_rc_box_new0(qm_console);
    g_mutex_init(&c->mutex);
    c->output = output;
    c->opaque = opaque;
    c->stream = virStreamNew(conn, 0);
    if (c->stream == NULL ||
        virDomainOpenConsole(domain, NULL, c->stream,
                             force ? VIR_DOMAIN_CONSOLE_FORCE : 0) != 0) {
        (void) qm__vm_failed(vm, what, error);
        release(c);
        return false;
    }
    if (!qm__vm_thread(what, read_stream, g_atomic_rc_box_acquire(c), error)) {
        release(c);
        qm__console_close(c);
        return false;
    }
    *ret = c;
    return true;
}

void
qm__console_close(qm_console *c)
{
    if (c == NULL)
        return;
    (void) virStreamAbort(c->stream);
    release(c);
}

bool
qm__console_write(qm_console *c, const char *data, size_t length)
{
    bool open;

    g_mutex_lock(&c->mutex);
    open = c->output != NULL;
    g_mutex_unlock(&c->mutex);
    return open && (length == 0 || virStreamSend(c->stream, data, length) >= 0);
}
