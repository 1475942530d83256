/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MERGE_H
#define QM_MERGE_H

/*
 * One file again of a disk and the overlays that the guest has written to.
 */
#include "send-note.h"
#include "virt-host.h"

/* In a domain that is active.  @base: the file that remains.  Nothing to merge:
 * true. */
bool send_merge(const send_host *host, virDomainPtr domain, const char *target,
                const char *base, GError **error);
/* Here, while nothing has the disk open.  @domain: is off; NULL: there is
 * none. */
bool send_merge_offline(const send_host *here, virDomainPtr domain,
                        const send_copy *disk, unsigned rounds, GError **error);
/* Here, when they are merged. */
void send_overlays_remove(const send_copy *disk, unsigned rounds);

#endif
