/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FILE_FILE_SHIELD_H
#define QM_FILE_FILE_SHIELD_H

/*
 * Keeps this node's libvirt from changing the owners and labels of files that
 * another node's QEMU uses.  The caller holds the VM's lock.
 */
#include <glib.h>
#include <stdint.h>

/* Only for a QEMU that will never run again.  False: some are not shielded. */
bool qm__shield_raise(const uint8_t *uuid, GStrv paths);
/* Also after a process that was killed.  False: it has to be repeated. */
bool qm__shield_lower(const uint8_t *uuid);

#endif
