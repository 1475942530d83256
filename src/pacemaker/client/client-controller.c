/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig-pcmk's requests to the controller.
 */
#include "config.h"
#include <errno.h>
#include <stdio.h>
#include <crm/crm.h>
#include <crm/common/ipc.h>
#include <crm/common/ipc_controld.h>
#include "client.h"

#define POLL_MS 1000

typedef struct {
    enum pcmk_controld_api_reply awaited;
    bool answered, lost;
} exchange;

static void
on_event(pcmk_ipc_api_t *api, enum pcmk_ipc_event event, crm_exit_t status,
         void *data, void *opaque)
{
    const pcmk_controld_api_reply_t *reply = data;
    exchange *x = opaque;

    if (event == pcmk_ipc_event_disconnect)
        x->lost = true;
    else if (event == pcmk_ipc_event_reply)
        x->answered |= x->awaited == pcmk_controld_reply_unknown ||
                       (status == CRM_EX_OK && reply->reply_type == x->awaited);
    if (event == pcmk_ipc_event_reply && status == CRM_EX_OK &&
        reply->reply_type == pcmk_controld_reply_ping &&
        reply->data.ping.fsa_state != NULL)
        puts(reply->data.ping.fsa_state);
}

static pcmk_ipc_api_t *
connect_controller(exchange *x)
{
    pcmk_ipc_api_t *api = NULL;

    if (pcmk_new_ipc_api(&api, pcmk_ipc_controld) != pcmk_rc_ok)
        return NULL;
    pcmk_register_ipc_callback(api, on_event, x);
    if (pcmk_connect_ipc(api, pcmk_ipc_dispatch_poll) != pcmk_rc_ok)
        return NULL;
    return api;
}

/* The caller kills this process at its deadline. */
static int
await_answer(pcmk_ipc_api_t *api, const exchange *x)
{
    while (!x->answered && !x->lost) {
        int rc = pcmk_poll_ipc(api, POLL_MS);

        if (rc == pcmk_rc_ok)
            pcmk_dispatch_ipc(api);
        else if (rc != EAGAIN && rc != EINTR)
            return rc;
    }
    return x->answered ? pcmk_rc_ok : ENOTCONN;
}

int
client_fail(char **args)
{
    exchange x = {.awaited = pcmk_controld_reply_unknown /* any */};
    pcmk_ipc_api_t *api = connect_controller(&x);
    int rc;

    if (api == NULL)
        return ENOTCONN;
    rc = pcmk_controld_api_fail(api, args[0], args[0], args[1], NULL, "ocf",
                                "quickmig", "VirtualMachine");
    return rc == pcmk_rc_ok ? await_answer(api, &x) : rc;
}

/* The reply to a refresh comes only when the resource's running action has
 * ended, and that action is the caller (settle.c).  The controller handles a
 * connection's requests in order, so its reply to a later one shows that it has
 * accepted the refresh. */
int
client_refresh(char **args)
{
    exchange x = {.awaited = pcmk_controld_reply_info};
    pcmk_ipc_api_t *api = connect_controller(&x);
    int rc;

    if (api == NULL)
        return ENOTCONN;
    rc = pcmk_controld_api_refresh(api, args[0], args[0], args[1], NULL, "ocf",
                                   "quickmig", "VirtualMachine", false);
    if (rc == pcmk_rc_ok)
        rc = pcmk_controld_api_node_info(api, 0);
    return rc == pcmk_rc_ok ? await_answer(api, &x) : rc;
}

/* Prints it, such as S_IDLE.  While there is no DC, nobody answers. */
int
client_dc_state(char **args)
{
    exchange x = {.awaited = pcmk_controld_reply_ping};
    pcmk_ipc_api_t *api = connect_controller(&x);
    int rc;

    if (api == NULL)
        return ENOTCONN;
    rc = pcmk_controld_api_ping(api, NULL);
    return rc == pcmk_rc_ok ? await_answer(api, &x) : rc;
}
