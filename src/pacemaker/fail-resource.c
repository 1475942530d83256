/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reports a failed VM to Pacemaker's controller, without waiting for a monitor.
 */
#include "config.h"
#include <errno.h>
#include <crm/crm.h>
#include <crm/common/ipc.h>
#include <crm/common/ipc_controld.h>
#include "base/bounded.h"
#include "base/timeouts.h"
#include "change.h"

#define CALL_LIMIT (5 * QM_S)
#define POLL_MS    100

typedef struct {
    char *node, *resource;
    int64_t deadline;
    bool answered, lost;
} failure;

static void
failure_clear(void *data)
{
    failure *f = data;

    g_free(f->node);
    g_free(f->resource);
}

static void
on_reply(pcmk_ipc_api_t *api, enum pcmk_ipc_event event, crm_exit_t status,
         void *data, void *opaque)
{
    failure *f = opaque;

    f->lost |= event == pcmk_ipc_event_disconnect;
    f->answered |= event == pcmk_ipc_event_reply;
}

static bool
controller_failed(int rc, GError **error)
{
    g_set_error(error, QM_ERROR, QM_ERROR_IO, "Pacemaker's controller: %s",
                pcmk_rc_str(rc));
    return false;
}

static bool
send_failure(void *box, GError **error)
{
    failure *f = box;
    pcmk_ipc_api_t *api = NULL;
    int rc = pcmk_new_ipc_api(&api, pcmk_ipc_controld);

    if (rc != pcmk_rc_ok)
        return controller_failed(rc, error);
    pcmk_register_ipc_callback(api, on_reply, f);
    rc = pcmk_connect_ipc(api, pcmk_ipc_dispatch_poll);
    if (rc == pcmk_rc_ok)
        rc = pcmk_controld_api_fail(api, f->node, f->node, f->resource, NULL,
                                    "ocf", "quickmig", "VirtualMachine");
    while (rc == pcmk_rc_ok && !f->answered && !f->lost &&
           !qm__passed(f->deadline)) {
        int polled = pcmk_poll_ipc(api, POLL_MS);

        if (polled == pcmk_rc_ok)
            pcmk_dispatch_ipc(api);
        else if (polled != EAGAIN && polled != EINTR)
            rc = polled;
    }
    pcmk_register_ipc_callback(api, NULL, NULL);
    pcmk_free_ipc_api(api);
    return rc == pcmk_rc_ok || controller_failed(rc, error);
}

bool
qm__resource_fail(const char *node, const char *resource, GError **error)
{
    failure *f = g_atomic_rc_box_new0(failure);
    bool ok;

    f->node = g_strdup(node);
    f->resource = g_strdup(resource);
    f->deadline = qm__deadline_in(CALL_LIMIT);
    ok = qm__bounded("reporting a failure to Pacemaker", send_failure, f,
                     failure_clear, f->deadline, error);
    g_atomic_rc_box_release_full(f, failure_clear);
    return ok;
}
