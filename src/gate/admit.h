/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_ADMIT_H
#define GATE_ADMIT_H

/*
 * Whose QEMU is that?  All QEMUs of a host share a user.
 */
#include <sys/types.h>
#include <quickmig/error.h>
#include <quickmig/record.h>

/* By libvirt's notes in @dir, process @pid is the QEMU of VM @uuid (named
 * @name, where it looks first).  REFUSED: it is not.  UNSUPPORTED: no such
 * directory: this libvirt keeps its notes elsewhere. */
bool admit_is_guest(const char *dir, const char *name, const uint8_t *uuid,
                    pid_t pid, GError **error);

#endif
