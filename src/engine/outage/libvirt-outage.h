/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LIBVIRT_OUTAGE_H
#define QM_LIBVIRT_OUTAGE_H

/*
 * Guests keep running while libvirtd is stopped or hangs.
 */
#include "base/timeouts.h"
#include "engine/local.h"
#include "virt/vm.h"

/* How long it is waited for where the processes can answer instead.  A failover
 * may be waiting for that action. */
#define QM_LIBVIRT_BRIEFLY (2 * QM_S)

/* Does it answer a question about that domain?  @uri NULL: the default. */
bool qm__libvirt_answers(const char *uri, const uint8_t *uuid, int64_t deadline,
                         GError **error);

/* A monitor had to do without libvirt.  If that lasts, it is an event. */
void qm__libvirt_outage_seen(const GError *why);
/* libvirt has just answered.  Ends that event once no monitor has complained
 * for a while. */
void qm__libvirt_outage_expire(void);

#endif
