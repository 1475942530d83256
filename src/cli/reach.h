/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_REACH_H
#define QM_CLI_REACH_H

/*
 * From what the user named to an open vault.
 */
#include <quickmig/vault.h>
#include "base/runtime.h"
#include "ops/op.h"

/*
 * Node id in reservation keys and history when quickmig writes on a host
 * whose cluster does not run, or that belongs to none.
 */
#define CLI_ADMIN_NODE_ID   65535
#define CLI_ADMIN_NODE_NAME "administrator"

/* A vault, and the resource it belongs to. */
typedef struct {
    char *resource;   /* NULL: named by its address */
    char *vault;      /* address; NULL: the resource names none */
    char *hypervisor; /* libvirt URI; NULL: default */
    bool unfenced;    /* its allow_unfenced is true */
} cli_target;

cli_target *
cli_target_new(const char *resource, const char *vault, const char *hypervisor);
cli_target *cli_target_copy(const cli_target *t);
void cli_target_free(cli_target *t);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(cli_target, cli_target_free)

/* Is it an address (true) or the name of a resource or a VM? */
bool cli_is_address(const char *text);
/* Is it that of a vault on a device that the hosts have attached? */
bool cli_is_device(const char *address);
/* As qm_url_parse(), but a wrong one is a wrong command line. */
bool cli_parse_address(const char *text, qm_url **ret, GError **error);
/* Every resource of the cluster, as GPtrArray of cli_target. */
bool cli_all_targets(const qm_op_context *ctx, GPtrArray **ret, GError **error);

/* The CHAP secret for @url, NULL when it needs none.  Free with
 * qm__secret_free().  @own: it is the vault's (--secret-file counts). */
bool cli_secret(const qm_op_context *ctx, const qm_url *url,
                const char *hypervisor, bool own, char **ret, GError **error);

/* Opens; @node_id 0: for reading. */
bool cli_open(const qm_op_context *ctx, const cli_target *t, uint16_t node_id,
              qm_vault **ret, GError **error);
/* Who this host is; the administrator where no cluster runs. */
bool cli_self(qm_node *ret_self, GError **error);
/* Keeps the agent and the node's daemon off the VM while its vault is
 * written from here. */
bool cli_lock_vm(const qm_op_context *ctx, const uint8_t *uuid, qm_lock **ret,
                 GError **error);

/* Does the state have an owner (or is it only the last one)? */
bool cli_has_owner(const qm_record *record);

#endif
