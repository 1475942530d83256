/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FIRMWARE_H
#define QM_FIRMWARE_H

/*
 * Which files of a host hold a part of the VM that is on none of its disks:
 * UEFI variables, and what an emulated TPM keeps.  libvirt has places of its
 * own for them, below /var/lib/libvirt (QM_LIBVIRT_DIR in tests), where the XML
 * names none.
 */
#include <quickmig/error.h>

typedef struct {
    char *nvram; /* NULL: none, or no file */
    char *tpm;   /* swtpm's permanent state; likewise */
} qm_firmware;

bool qm__firmware_parse(const char *xml, qm_firmware *ret, GError **error);
void qm__firmware_clear(qm_firmware *f);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_firmware, qm__firmware_clear)

#endif
