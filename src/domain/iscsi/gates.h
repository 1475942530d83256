/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ISCSI_GATES_H
#define QM_ISCSI_GATES_H

/*
 * Gates for LUNs that a running QEMU has opened itself.  Pure.
 */
#include "domain/domxml.h"

/* After quickmig move-disk, QEMU reaches the gate of disk @target through a
 * link with the socket name of one of these disks.  The caller frees. */
#define QM_GATE_ALIASES 2
char *qm__gate_alias(const char *target, unsigned n);

/* @live, with a gate wherever a disk or its backing chain uses the LUN that
 * @definition names for that disk.  Other LUNs stay as they are, and
 * links are replaced by their gates.
 * @targets (may be NULL) gets the names of the disks that had no gate. */
bool qm__domxml_gate_direct(const char *live, const qm_domxml *definition,
                            char **ret_xml, GPtrArray *targets, GError **error);
/* The iSCSI disk of this name; NULL: none. */
const qm_disk *qm__gated_disk(const qm_domxml *dom, const char *target);

#endif
