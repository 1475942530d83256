/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LIBVIRT_OUTAGE_H
#define QM_LIBVIRT_OUTAGE_H

/*
 * Guests keep running while libvirtd is stopped or hangs.
 */
#include "engine/local.h"
#include "virt/vm.h"

/* Does it answer a question about that domain?  @uri NULL: the default. */
bool qm__libvirt_answers(const char *uri, const uint8_t *uuid, int64_t deadline,
                         GError **error);
/* QM_VM_RUNNING or QM_VM_NONE, as the node's processes show.  False: they prove
 * neither. */
bool
qm__state_by_process(const char *uri, const uint8_t *uuid, qm_vm_state *ret);

/* A monitor had to do without libvirt.  If that lasts, it is an event. */
void qm__libvirt_outage_seen(const char *cause);
/* Ends that event once no monitor has complained for a while. */
void qm__libvirt_outage_expire(void);

#endif
