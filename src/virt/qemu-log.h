/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VIRT_QEMU_LOG_H
#define QM_VIRT_QEMU_LOG_H

/*
 * What only QEMU's log says about a failure.
 */
#include <glib.h>

#define QM_QEMU_LOG_DIR "/var/log/libvirt/qemu"

/* In QEMU's messages about a state that it refuses. */
#define QM_QEMU_LOAD_FAILED "load of migration failed"
#define QM_QEMU_BAD_DEVICE  "error while loading state"

/* If @error is of a saved state that QEMU has refused, and does not name the
 * device: adds that from the log of domain @name in @dir. */
void qm__qemu_log_name_device(const char *dir, const char *name, GError *error);

#endif
