/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_CONSOLE_H
#define QM_OPS_CONSOLE_H

/*
 * Access to a VM on its current node.
 */
#include "ops/remote/remote.h"

typedef struct {
    const char *vm;
    bool force; /* take the console from another client */
} qm_console_request;

/* Connects the console callbacks to the guest's serial console, and again after
 * each move or reboot.  Returns true when it is cancelled. */
bool qm__op_console(const qm_op_context *ctx, const qm_console_request *request,
                    GError **error);
extern const qm_remote_op qm__remote_console;

/* The libvirt URI of the node that runs @vm.  @transport: "ssh", "tls" and so
 * on; NULL: none on this node, else ssh.  REFUSED: it does not run. */
bool qm__op_uri(const qm_op_context *ctx, const char *vm, const char *transport,
                char **ret_uri, char **ret_node, GError **error);

#endif
