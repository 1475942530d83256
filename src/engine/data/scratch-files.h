/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The temporary files of libvirt's backup job, for a backup or a clone.
 */
#ifndef QM_SCRATCH_FILES_H
#define QM_SCRATCH_FILES_H

#include <glib.h>
#include <stdint.h>

/* Creates a directory for them.  It lasts as long as the data job's lock.
 * @running: the domain's name, if its QEMU is to create the NBD socket. */
bool
qm__scratch_files_prepare(const uint8_t *uuid, const char *running,
                          char **ret_dir, char **ret_socket, GError **error);
/* Removes those of all backups that have ended, however they did. */
void qm__scratch_files_sweep(void);

/* The bytes that a backup which begins now must leave free. */
uint64_t qm__scratch_files_floor(void);
/* NO_SPACE: there are fewer. */
bool qm__scratch_files_fit(uint64_t floor, GError **error);

#endif
