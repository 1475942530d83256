/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_DEFINITIONS_H
#define QM_NODE_DEFINITIONS_H

/*
 * quickmigd's part in keeping this node's copies of definitions.
 */
#include <stdint.h>
#include <glib.h>

/* Makes the next survey read this VM's vault; an unknown VM is due anyway. */
void qm__definitions_expire(const uint8_t *uuid);
/* Deletes old copies of VMs that are not among @resources (qm_resource).
 * @dir: the survey's. */
void qm__definitions_prune(const GPtrArray *resources, const char *dir);

#endif
