/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BOOT_H
#define QM_BOOT_H

/*
 * Which boot of this host it is.
 */
#include <stdint.h>
#include <glib.h>

/* Kernel boot id and start of PID 1, hashed: QM_UUID_LEN bytes. */
bool qm__boot_identity(uint8_t *ret_boot, GError **error);

#endif
