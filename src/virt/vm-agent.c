/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The QEMU guest agent.  A guest may be silent, or lie: so every call ends by
 * its deadline, and nothing that it says is believed to be well-formed.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <libvirt/libvirt-qemu.h>
#include "vm-internal.h"
#include "base/timeouts.h"

#define WHAT "querying its guest agent"

/* @in: seconds, a space, the command. */
static bool
run_agent(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    char *command = NULL;
    guint64 seconds = g_ascii_strtoull(args->in, &command, 10);

    args->out =
        virDomainQemuAgentCommand(args->domain, command, (int) seconds, 0);
    return args->out != NULL;
}

bool
qm__vm_agent(qm_vm *vm, const char *command, int64_t deadline, char **ret_reply,
             GError **error)
{
    /* Not twice: it may be a command that does something. */
    static const qm__vm_op op = {WHAT, run_agent,
                                 QM_CALL_DOMAIN | QM_CALL_ONCE};
    int64_t left = (qm__remaining(deadline) + QM_S - 1) / QM_S;
    g_autofree char *in =
        g_strdup_printf("%d %s", (int) CLAMP(left, 1, 3600), command);

    return qm__vm_query(vm, &op, in, deadline, ret_reply, NULL, error);
}
