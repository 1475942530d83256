/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DEFINITION_SYNC_H
#define QM_DEFINITION_SYNC_H

/*
 * Keeping the nodes' copies of a VM's definition (vault/definition.h) up to
 * date.  No action fails because a copy could not be made.
 */
#include "vault/definition.h"

/* Updates this node's copy.  @resource may be NULL. */
void qm__definition_sync(qm_vault *vault, const char *resource);
/* The same after this node has changed the definition, and notifies the other
 * nodes. */
void qm__definition_publish(qm_vault *vault, const char *resource);
/* The same for a change that leaves the XML and the disks' sources, and so the
 * node attribute, as they are. */
void qm__definition_announce(qm_vault *vault, const char *resource);
/* The node that has published a change which @d lacks; NULL: none.  Caller
 * frees. */
bool qm__definition_newer_on(const qm_definition *d, int64_t deadline,
                             char **ret_node, GError **error);
/* If @vault, which is acquired and has @record, was rolled back: puts XML and
 * disk notes back from this node's copy, for @generation. */
bool qm__definition_restore(qm_vault *vault, const qm_record *record,
                            uint64_t generation, GError **error);

#endif
