/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ISCSI_VHOST_DISKS_H
#define QM_ISCSI_VHOST_DISKS_H

/*
 * A domain whose gates serve its guest's own queues (vhost-user).
 */
#include "domain/domxml.h"

/* Can the gate of this disk? */
typedef bool (*qm_domxml_can)(void *opaque, const char *target);

/* @xml: as qm__domxml_for_gates() made it.  virtio disks whose gates can, and
 * which need nothing else of QEMU, change over, and the guest's memory is
 * shared.  *ret_xml NULL: there is none, or its memory cannot be shared. */
bool qm__domxml_for_queues(const char *xml, qm_domxml_can can, void *opaque,
                           char **ret_xml, GError **error);

#endif
