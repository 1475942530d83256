/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DOMAIN_OBJECTS_H
#define QM_DOMAIN_OBJECTS_H

/*
 * Single facts from the XML of libvirt's domains, snapshots and checkpoints.
 * Pure; callers free the results.
 */
#include <stdint.h>
#include "disks.h"

/* NULL: it has none, or does not parse. */
char *qm__object_name(const char *xml);
/* Appends a qm_disk for every file, device and volume that @xml names, whatever
 * uses it.  Only path, pool, volume and format are set.  CORRUPT. */
bool qm__object_files(const char *xml, GPtrArray *files, GError **error);
GStrv qm__checkpoint_bitmaps(const char *xml);
/* The targets of the disks that have those bitmaps. */
GStrv qm__checkpoint_disks(const char *xml);
/* The secret of an <encryption>.  @ret_uuid false: the result is its usage. */
char *qm__encryption_secret(const char *xml, bool *ret_uuid);

bool qm__domain_agent_connected(const char *xml);
/* Those of <qemu:commandline>. */
GStrv qm__domain_arguments(const char *xml);
/* Its <os><type> and <emulator>, for a helper domain; "": none.  CORRUPT. */
bool qm__domain_machine(const char *xml, char **ret_type, char **ret_emulator,
                        GError **error);
/* Is @text libvirt's status file of this process and this VM? */
bool qm__status_is_of(const char *text, const char *pid, const uint8_t *uuid);

#endif
