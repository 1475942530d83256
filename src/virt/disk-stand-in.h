/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_STAND_IN_H
#define QM_DISK_STAND_IN_H

/*
 * An NBD server through which a scratch domain reads one layer of a disk.
 */
#include <sys/types.h>
#include "disk/disk.h"

typedef struct qm_stand_in qm_stand_in;

/* Serves @disk, which it owns from now on, to the user @uid.  IO. */
bool qm__stand_in_start(qm_open_disk *disk, bool qcow2, const char *socket,
                        uid_t uid, qm_stand_in **ret, GError **error);
/* The first failed read; NULL: none. */
const GError *qm__stand_in_error(qm_stand_in *stand_in);
void qm__stand_in_free(qm_stand_in *stand_in);

#endif
