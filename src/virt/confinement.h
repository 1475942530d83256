/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What AppArmor and SELinux let the QEMU of a running domain access.
 */
#ifndef QM_CONFINEMENT_H
#define QM_CONFINEMENT_H

#include <glib.h>
#include <stdint.h>

/* Where this QEMU, and no other, may create sockets.  NULL: it is not the
 * system's libvirt that runs it.  The caller frees. */
char *qm__qemu_directory(const char *name);

/* Lets libvirt's next call make the backing file @path writable. */
bool
qm__apparmor_unblock(const uint8_t *uuid, const char *path, GError **error);

#endif
