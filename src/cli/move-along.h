/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_MOVE_ALONG_H
#define QM_CLI_MOVE_ALONG_H

/*
 * A move of a VM together with its storage: Pacemaker stops it (it is saved),
 * moves the storage, and starts it (it is restored).
 */
#include <glib.h>
#include "options.h"
#include "ops/vault-access.h"

/* @carriers: what it moves with, of qm__storage_resources_of().  Asks before,
 * unless it was said not to.  REFUSED: it is somewhere else. */
bool cli_move_along(const cli_options *o, const qm_vm_ref *target,
                    const char *from, const char *to, const GPtrArray *carriers,
                    GString *out, GError **error);

#endif
