/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_TIES_H
#define QM_CLI_TIES_H

/*
 * What binds a VM to storage that Pacemaker moves: a colocation, and an order.
 */
#include "pacemaker/carrier.h"
#include "hardware.h"
#include "pacemaker/vm-config.h"

/* Files and devices that the VM needs; @vault: directory, or NULL.  With the
 * names that they have where links lead. */
GStrv cli_ties_paths(const cli_hardware *hardware, const char *vault);
/* Those of @resource, which need not be there yet, by @paths; GPtrArray of
 * qm_storage_dep. */
GPtrArray *
cli_ties_find(xmlNode *cib, const char *resource, const char *const *paths);

/* The same, for a VM with this hardware and vault (a directory, or NULL). */
GPtrArray *cli_ties_for(xmlNode *cib, const char *resource,
                        const cli_hardware *hardware, const char *vault);

/* Is the constraint one of these? */
bool cli_ties_made(const char *constraint, const char *resource);

/* What is on storage of @carriers (NULL: not known) is no obstacle: it moves
 * along. */
void cli_ties_settle(cli_hardware *hardware, const GPtrArray *carriers);
/* As cli_hardware_read(), of a VM of this host, with that. */
bool cli_ties_hardware(const char *xml, const GPtrArray *carriers,
                       cli_hardware **ret, GError **error);

#endif
