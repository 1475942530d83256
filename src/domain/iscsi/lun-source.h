/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ISCSI_LUN_SOURCE_H
#define QM_ISCSI_LUN_SOURCE_H

/*
 * The <source> of an iSCSI disk.  For src/domain only.
 */
#include "domain/domxml-internal.h"

/* Address and login of a <disk> or <backingStore>; NULL: invalid. */
qm_url *qm__xml_lun(xmlNodePtr disk);
/* The reverse. */
void qm__xml_add_lun(xmlNodePtr disk, const qm_url *url);
/* INVALID: @disk, which was read from @node, cannot get a gate. */
bool qm__xml_check_lun(xmlNode *node, const qm_disk *disk, GError **error);
/* Is it a pool's volume that QEMU would log in to? */
bool qm__xml_hides_lun(const xmlNode *disk);
/* Puts @layer on the LUN at @address; false: that is none. */
bool qm__lun_layer_at(const char *address, qm_disk *layer);

#endif
