/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VIRT_QEMU_LOG_H
#define QM_VIRT_QEMU_LOG_H

/*
 * What only QEMU's log says about a failure.
 */
#include <sys/types.h>
#include <glib.h>

#define QM_QEMU_LOG_DIR "/var/log/libvirt/qemu"

/* In QEMU's messages about a state that it refuses. */
#define QM_QEMU_LOAD_FAILED "load of migration failed"
#define QM_QEMU_BAD_DEVICE  "error while loading state"

/* Of the log of domain @name in @dir; 0 if there is none. */
off_t qm__qemu_log_size(const char *dir, const char *name);
/* @error is libvirt's for a restore that began when the log's size was @from.
 * If QEMU has refused the state, and @error does not say why: adds that. */
void qm__qemu_log_explain(const char *dir, const char *name, off_t from,
                          GError *error);

#endif
