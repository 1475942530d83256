/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Sizes and modification times that show whether an image file was changed
 * behind the VM's back: base images at any time, top images while it is off.
 */
#ifndef QM_IMAGE_STAMPS_H
#define QM_IMAGE_STAMPS_H

#include "disk-state.h"

/* The stamps of the base images among @layers; NULL: none.  @keep: those that
 * the vault has already stay as they are. */
GStrv qm__stamps_take(qm_engine *e, const GPtrArray *layers, bool keep);
/* REFUSED: a base image has changed under its overlay. */
bool qm__stamps_check(qm_engine *e, GError **error);
/* The base images count as they are now.  The caller writes @note. */
void qm__stamps_accept(qm_source_note *note, uint64_t generation);

/* Updates the definition after a merge in the running domain. */
bool
qm__stamps_follow_merges(qm_engine *e, const GPtrArray *live, GError **error);

/* QEMU has ended. */
void qm__stamps_seal(qm_engine *e);
/* While no guest runs: drops the checkpoints if a top image has changed, and a
 * backing chain that an image no longer has. */
bool qm__stamps_follow_images(qm_engine *e, GError **error);

#endif
