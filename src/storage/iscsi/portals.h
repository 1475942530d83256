/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PORTALS_H
#define QM_PORTALS_H

/*
 * Which portals a target has.  An address that names several means these. Where
 * it names one, the target is asked for the others (SendTargets), and this node
 * keeps what it told, beyond a reboot: a target is found though the portal that
 * was named is down.
 */
#include "storage/scsi/lun.h"

/* "host:port" of each; what was named comes first.  The caller frees. */
char **qm__portals(const qm_url *url);

/* Asks the target, unless it was asked less than @age µs ago, or several
 * portals were named.  Until @deadline at most; what cannot be learned is left
 * as it was.  False: this attempt or the last one may have timed out.
 * @initiator NULL: this host's. */
bool qm__portals_learn(const qm_url *url, const char *initiator, int64_t age,
                       int64_t deadline);

/* Is this an address that other hosts mean, too?  (For tests.) */
bool qm__portal_is_usable(const char *portal, const char *named);

#endif
