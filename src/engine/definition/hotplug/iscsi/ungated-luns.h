/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_HOTPLUG_UNGATED_LUNS_H
#define QM_HOTPLUG_UNGATED_LUNS_H

/*
 * Direct disks: iSCSI LUNs that the running QEMU has opened itself, after
 * "virsh blockcopy --pivot" or a hot-plug.  Such a LUN goes into the vault's
 * XML, so the next QEMU reaches it through a gate.  Until then its gate stays
 * in standby, because a reservation would lock the guest out.
 *
 * Functions that write need the VM's lock.
 */
#include "engine/engine-private.h"

/* Makes the vault's XML follow the domain's XML @live: pivots, direct disks
 * that were unplugged, and, with @plugged, hot-plugged LUNs. */
bool
qm__direct_follow(qm_engine *e, const char *live, bool plugged, GError **error);
/* Sets @note's direct disks.  @ret_xml: @live as the next QEMU will get it. */
bool qm__direct_find(qm_engine *e, const char *live, qm_source_note *note,
                     char **ret_xml, GError **error);
/* Before a cold boot: moves the LUNs of @note into the vault's XML. */
bool qm__direct_before_boot(qm_engine *e, qm_source_note *note, GError **error);
/* REFUSED: a disk of @xml belongs to another VM. */
bool qm__engine_check_owner(qm_engine *e, const char *xml, GError **error);

#endif
