/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VIRT_REMOTE_H
#define QM_VIRT_REMOTE_H

/*
 * Connections to libvirt that deliver events, and that close when the other end
 * stops answering.
 */
#include <stdint.h>
#include "config/migration-uri.h"
#include "virt-open.h"

/* Runs libvirt's event loop on a thread from then on: not for quickmigd's main
 * process, which runs it itself.  @ask: credentials may be asked for on the
 * terminal.  IO, TIMEOUT. */
bool qm__virt_connect(const char *uri, bool ask, int64_t deadline,
                      virConnectPtr *ret, GError **error);

/* Does a connection to @port of @address, "tcp://HOST", get an answer?  A
 * refusal is one.  TIMEOUT: it is dropped.  IO. */
bool qm__port_answers(const char *address, unsigned port, GError **error);
/* The same for the migration ports of @there.  While libvirt connects to one,
 * it keeps the domain locked and cannot be aborted, for minutes if a firewall
 * drops the packets.  @address NULL: the one that libvirt chooses.  Calls
 * libvirt without a deadline. */
bool
qm__virt_test_ports(virConnectPtr there, const char *address, GError **error);
#define QM_PORTS_TEST_TAKES (6 * QM_S) /* at most */

#endif
