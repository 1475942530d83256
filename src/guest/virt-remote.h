/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VIRT_REMOTE_H
#define QM_VIRT_REMOTE_H

/*
 * Connections to libvirt that deliver events, and that close when the other end
 * stops answering.
 */
#include <stdint.h>
#include "virt-open.h"

/* Runs libvirt's event loop on a thread from then on: not for quickmigd's main
 * process, which runs it itself.  @ask: credentials may be asked for on the
 * terminal.  IO, TIMEOUT. */
bool qm__virt_connect(const char *uri, bool ask, int64_t deadline,
                      virConnectPtr *ret, GError **error);

/* Is @pattern fit for the parameter migration_uri?  INVALID. */
bool qm__migration_uri_check(const char *pattern, GError **error);
/* The same for migration_address. */
bool qm__migration_address_check(const char *pattern, GError **error);
/* @pattern for @node, and never waiting for a terminal.  The caller frees. */
char *qm__migration_uri(const char *pattern, const char *node);
/* Where QEMU sends the memory; NULL if @pattern is.  The caller frees. */
char *qm__migration_address(const char *pattern, const char *node);
/* Is the connection to libvirt encrypted? */
bool qm__migration_uri_is_encrypted(const char *pattern);

#endif
