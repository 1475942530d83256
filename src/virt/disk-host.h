/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_HOST_H
#define QM_DISK_HOST_H

/*
 * Secrets and pool volumes for src/disk, from libvirt.
 */
#include "disk/disk.h"
#include <quickmig/vault.h>

/* @uri (NULL: the default) stays the caller's. */
qm_disk_host qm__disk_host(const char *uri, int64_t deadline);

/* Opens a vault for reading, with the secret that @host has for it. */
bool qm__host_open_vault(const char *address, const qm_disk_host *host,
                         qm_vault **ret_vault, GError **error);

#endif
