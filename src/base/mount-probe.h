/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MOUNT_PROBE_H
#define QM_MOUNT_PROBE_H

/*
 * One request for each mount and node that shows whether its server responds.
 */
#include <stdint.h>
#include "mounts.h"

#define QM_MOUNT_HUNG                                                          \
    (3 * G_USEC_PER_SEC) /* the server counts as unreachable */

/* Sends it, unless one is pending.  Does not wait. */
void qm__mount_probe(const qm_mount *mount);
/* For how many µs it has been pending; 0: none is. */
int64_t qm__mount_silence(const qm_mount *mount);

#endif
