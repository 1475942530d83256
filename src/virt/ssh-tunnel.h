/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VIRT_SSH_TUNNEL_H
#define QM_VIRT_SSH_TUNNEL_H

/*
 * A migration through the SSH login of a libvirt URI.  Two sockets have the
 * same paths on both hosts, and ssh forwards them from this host to the other.
 */
#include "virt-remote.h"

/* The ssh command that libvirt uses for @uri, with @options (NULL-terminated)
 * and the host; then @command, unless it is NULL.  The caller frees. */
GStrv qm__ssh_command(const char *uri, const char *const *options,
                      const char *command);

/* Does SELinux keep the QEMU of @domain from ssh's sockets?  Calls libvirt
 * without a deadline. */
bool qm__tunnel_is_denied(virDomainPtr domain);

#define QM_TUNNEL_NEEDS                                                        \
    "sshd must allow root to forward sockets (AllowStreamLocalForwarding, "    \
    "AllowTcpForwarding, no \"restrict\" in authorized_keys)"

typedef struct qm_tunnel qm_tunnel;

/* Creates the sockets' directories for the VM @uuid, @name.  Both connections
 * must outlive the tunnel.  Calls libvirt without a deadline. */
bool
qm__tunnel_new(virConnectPtr here, virConnectPtr there, const uint8_t *uuid,
               const char *name, qm_tunnel **ret, GError **error);
/* Starts ssh, which dies with the calling thread.  @address: "tcp://HOST",
 * another name of @uri's host; NULL: none. */
bool qm__tunnel_start(qm_tunnel *t, const char *uri, const char *address,
                      GError **error);
/* Until ssh has logged in.  IO. */
bool qm__tunnel_wait(qm_tunnel *t, int64_t deadline, GError **error);
/* "unix:///…", for the memory and the disks. */
const char *qm__tunnel_memory(const qm_tunnel *t);
const char *qm__tunnel_disks(const qm_tunnel *t);
/* Ends ssh at once. */
void qm__tunnel_stop(qm_tunnel *t);
/* Also stops it.  Calls libvirt without a deadline. */
void qm__tunnel_free(qm_tunnel *t);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_tunnel, qm__tunnel_free)

/* Opens a tunnel, and sends a request through it.  Calls libvirt without a
 * deadline. */
bool qm__tunnel_test(virConnectPtr here, virConnectPtr there, const char *uri,
                     const char *address, int64_t deadline, GError **error);

#endif
