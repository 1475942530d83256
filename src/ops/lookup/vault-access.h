/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VAULT_ACCESS_H
#define QM_OPS_VAULT_ACCESS_H

/*
 * From what the user named to an open vault.
 */
#include <quickmig/vault.h>
#include "base/runtime.h"
#include "config/params.h"
#include "ops/op.h"
#include "virt/vm.h"

/*
 * Node id in reservation keys and history when quickmig writes on a host
 * whose cluster does not run, or that belongs to none.
 */
#define QM_ADMIN_NODE_ID   65535
#define QM_ADMIN_NODE_NAME "administrator"

/* A vault, and the resource it belongs to. */
typedef struct {
    char *resource;         /* NULL: named by its address */
    char *vault;            /* address; NULL: the resource names none */
    char *hypervisor;       /* libvirt URI; NULL: default */
    bool unfenced;          /* its allow_unfenced is true */
    qm_config *config;      /* of its resource; NULL: not known */
    char *backup_failure;   /* as in qm_resource */
    char *restore_test;     /* likewise */
    int64_t backup_owed_us; /* likewise */
} qm_vm_ref;

qm_vm_ref *
qm__vm_ref_new(const char *resource, const char *vault, const char *hypervisor);
qm_vm_ref *qm__vm_ref_copy(const qm_vm_ref *t);
void qm__vm_ref_free(qm_vm_ref *t);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_vm_ref, qm__vm_ref_free)

/* Its parameters; the defaults if it was named by its address. */
const qm_params *qm__vm_params(const qm_vm_ref *t);

/* Is it an address (true) or the name of a resource or a VM? */
bool qm__is_address(const char *text);
/* Is it that of a vault on a device that the hosts have attached? */
bool qm__is_device(const char *address);
/* As qm_url_parse(), but a wrong one is a wrong command line. */
bool qm__parse_address(const char *text, qm_url **ret, GError **error);
/* Every resource of the cluster, as GPtrArray of qm_vm_ref. */
bool qm__vm_refs_all(const qm_op_context *ctx, GPtrArray **ret, GError **error);

/* Connects to the libvirt of --connect, or else to @hypervisor, which may be
 * NULL.  @uuid NULL: for calls that concern no particular VM. */
bool qm__op_open_vm(const qm_op_context *ctx, const char *hypervisor,
                    const uint8_t *uuid, qm_vm **ret, GError **error);

/* The CHAP secret for @url, NULL when it needs none.  Free with
 * qm__secret_free().  @own: it is the vault's (--secret-file counts). */
bool
qm__chap_secret(const qm_op_context *ctx, const qm_url *url,
                const char *hypervisor, bool own, char **ret, GError **error);

/* What calls of the vault library need for an address, with its secret. */
typedef struct {
    qm_vault_params params;
    char *secret;
} qm_vault_login;

/* @address must outlive @ret.  @hypervisor may be NULL. */
bool qm__vault_login(const qm_op_context *ctx, const char *address,
                     const char *hypervisor, uint16_t node_id,
                     qm_vault_login *ret, GError **error);
/* The same for a parsed address, without checking that it is mounted here. */
bool qm__vault_login_url(const qm_op_context *ctx, const qm_url *url,
                         const char *hypervisor, uint16_t node_id,
                         qm_vault_login *ret, GError **error);
void qm__vault_login_clear(qm_vault_login *login);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_vault_login, qm__vault_login_clear)

/* Opens; @node_id 0: for reading. */
bool qm__vm_ref_open(const qm_op_context *ctx, const qm_vm_ref *t,
                     uint16_t node_id, qm_vault **ret, GError **error);
/* The same for a vault that has no resource. */
bool qm__vault_open_at(const qm_op_context *ctx, const char *address,
                       uint16_t node_id, qm_vault **ret, GError **error);
/* As qm_vault_acquire().  REFUSED: the VM is no longer off. */
bool qm__vault_acquire_off(const qm_op_context *ctx, qm_vault *vault,
                           qm_record *ret, GError **error);
/* So that quickmig pool recover leaves the VM alone.  REFUSED: it is not OFF.
 */
bool qm__vault_mark_unprotected(const qm_op_context *ctx, const qm_vm_ref *ref,
                                const qm_node *self, GError **error);
/* REFUSED if @why, an error of opening the vault of the running @resource, says
 * that it was wiped or deleted.  Pacemaker would shut the guest down instead of
 * saving it, and could not start it again.  @why may be NULL. */
bool
qm__refuse_if_lost(const char *resource, const GError *why, GError **error);
/* Who this host is; the administrator where no cluster runs. */
bool qm__this_node(qm_node *ret_self, GError **error);
/* Keeps the agent and the node's daemon off the VM while its vault is
 * written from here. */
bool qm__lock_vm(const qm_op_context *ctx, const uint8_t *uuid, qm_lock **ret,
                 GError **error);

/* Does the state have an owner (or is it only the last one)? */
bool qm__has_owner(const qm_record *record);

/* A qm_right_fn; @self: qm_node.  REFUSED: the VM is in use elsewhere. */
bool qm__xml_may_change(const qm_record *record, void *self, GError **error);

#endif
