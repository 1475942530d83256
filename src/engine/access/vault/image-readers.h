/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_IMAGE_READERS_H
#define QM_ENGINE_IMAGE_READERS_H

/*
 * Which nodes can read a VM's saved memory.
 */
#include "engine/engine-private.h"

/* Before a migration through the vault.  KEY: @target could not read it. */
bool qm__readers_include(qm_engine *e, const qm_node *target, GError **error);
/* The destination's part of that check: is the key that the source has for this
 * node still the right one?  KEY: no. */
bool qm__readers_check_self(qm_engine *e, GError **error);
/* A writer for the record's image, with its codec and encryption. */
bool qm__readers_new_writer(qm_engine *e, qm_store *store,
                            qm_image_writer **ret, GError **error);
/* @reader has failed with @why.  If that is for lack of a node's key, @why then
 * names the nodes that have one, or becomes CORRUPT if there are none. */
void
qm__readers_explain(qm_engine *e, const qm_image_reader *reader, GError **why);

#endif
