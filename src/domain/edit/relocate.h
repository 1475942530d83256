/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_EDIT_RELOCATE_H
#define QM_EDIT_RELOCATE_H

/*
 * Edits for a domain whose files and networks have other names on another host.
 * Pure.  Those with a char **@xml replace that text.
 */
#include "domain/disks.h"

/* Puts disk @target on the files and devices of @chain. */
void qm__disk_relocate(char **xml, const char *target, const qm_disk *chain);
/* Makes @layer the top of its disk, with its encryption, labels and chain. */
void qm__disk_uncover(char **xml, const qm_disk *layer, const char *format);
void qm__drive_eject(char **xml, const char *target);

/* libvirt has no switch that disables a domain.  This element makes its start
 * fail with a message that names the file, and adds no device. */
#define QM_START_BLOCK_NAME "opt/quickmig/outdated"
#define QM_START_BLOCK_FILE "/nonexistent/outdated-copy-left-by-quickmig-send"
#define QM_START_BLOCK                                                         \
    "<sysinfo type='fwcfg'><entry name='" QM_START_BLOCK_NAME                  \
    "' file='" QM_START_BLOCK_FILE "'/></sysinfo>"

bool qm__start_is_blocked(const char *xml);
/* Adds or removes that element.  @xml must be well-formed. */
void qm__start_block(char **xml, bool blocked);

/* Applies @networks ("OLD=NEW"; may be NULL) to all interfaces.  CORRUPT. */
bool qm__networks_rename(const char *xml, const char *const *networks,
                         char **ret_xml, GError **error);

#endif
