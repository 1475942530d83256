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

#endif
