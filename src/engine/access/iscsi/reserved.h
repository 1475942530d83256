/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RESERVED_H
#define QM_RESERVED_H

/*
 * What this node, in this boot, has reserved for a VM that runs here: disks
 * that the kernel has attached (vm/UUID/reserved, see base/runtime.h).  No
 * process holds such a reservation: whoever wants to know looks at the LUN.
 */
#include <stdint.h>
#include <quickmig/error.h>

typedef struct {
    uint64_t key;
    char *target; /* "vdb" */
    char *path;   /* of the device */
} qm_reserved;

GPtrArray *qm__reserved_new(void); /* of qm_reserved */
void qm__reserved_add(GPtrArray *all, uint64_t key, const char *target,
                      const char *path);
/* Empty: none.  Never NULL. */
GPtrArray *qm__reserved_read(const uint8_t *uuid);
/* None: the note goes. */
bool
qm__reserved_write(const uint8_t *uuid, const GPtrArray *all, GError **error);

/* CONFLICT: another node has taken one.  What cannot be asked now counts as
 * held: the storage refuses what it has to refuse. */
bool qm__reserved_hold(const uint8_t *uuid, int64_t deadline, GError **error);

/* Kills the VM's QEMU if another node has one of its disks.  CONFLICT: that was
 * so; BUSY: an action works on the VM, ask again.  Needs no cluster. */
bool
qm__reserved_end_stale(const uint8_t *uuid, int64_t deadline, GError **error);

#endif
