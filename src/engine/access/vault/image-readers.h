/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_IMAGE_READERS_H
#define QM_ENGINE_IMAGE_READERS_H

/*
 * Which nodes can read a VM's saved memory.
 */
#include <quickmig/vault.h>
#include "engine/engine.h"
#include "image/image.h"

/* Before a migration through the vault.  KEY: @target could not read it. */
bool qm__readers_include(qm_engine *e, const qm_node *target, GError **error);
/* The destination's part of that check: is the key that the source has for this
 * node still the right one?  KEY: no. */
bool qm__readers_check_self(qm_engine *e, GError **error);
/* In the record's state SAVING, before the image is begun: erases what earlier
 * releases have left in the clear, for as long as the save can spare.  @rate:
 * qm__engine_rate(), which is called only if there is something to erase. */
void qm__readers_scrub(qm_engine *e, uint64_t (*rate)(qm_engine *),
                       int64_t deadline);
/* In a monitor, with the VM's lock: the same for a guest that runs, a part at a
 * time. */
void qm__readers_scrub_stale(qm_engine *e);
/* A writer for the record's image, with its codec and encryption. */
bool qm__readers_new_writer(qm_engine *e, qm_store *store,
                            qm_image_writer **ret, GError **error);
/* @reader has failed with @why.  If that is for lack of a node's key, @why then
 * names the nodes that have one, or becomes CORRUPT if there are none. */
void
qm__readers_explain(qm_engine *e, const qm_image_reader *reader, GError **why);
/* Without an engine: why this node must leave the VM of @record to another one,
 * for its eligibility.  NULL: it need not, or that is unknown.  The caller
 * frees.
 */
char *qm__readers_obstacle(qm_vault *vault, const qm_record *record,
                           int64_t deadline);

#endif
