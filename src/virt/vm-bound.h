/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_BOUND_H
#define QM_VM_BOUND_H

/*
 * What keeps a VM from being saved or migrated, and does not show in its XML.
 */
#include "domain/domxml.h"

/* Sets @dom->bound, unless it is set, from the libvirt at @uri: from the VM's
 * networks, and from its QEMU if it runs there.  What cannot be asked counts as
 * no obstacle; libvirt refuses the migration then.  True: it was set. */
bool qm__ask_bound(const char *uri, qm_domxml *dom, int64_t deadline);

#endif
