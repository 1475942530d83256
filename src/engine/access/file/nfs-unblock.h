/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FILE_NFS_UNBLOCK_H
#define QM_FILE_NFS_UNBLOCK_H

/*
 * The engine's use of nfs-takeover.h and nfs-delegation.h.
 */
#include "engine/engine.h"

/* Ends fenced nodes' leases on the server of the vault, or of the disks. */
void qm__engine_unblock_vault(qm_engine *e);
void qm__engine_unblock_disks(qm_engine *e);
/* On a migration's destination: recalls the source's delegations of the disks,
 * until the engine is closed. */
void qm__engine_recall_disks(qm_engine *e);
/* The paths of the VM's files and devices.  Opens none of them, because a
 * failed node's delegation would block that.  @boot: without the disks that
 * only a running or saved guest has. */
GPtrArray *qm__engine_disk_paths(qm_engine *e, bool boot);

#endif
