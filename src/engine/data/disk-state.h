/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The vault's view of a VM's images: what the other modules of this folder read
 * and change.  All of it needs the VM's lock and its XML.
 */
#ifndef QM_DISK_STATE_H
#define QM_DISK_STATE_H

#include "engine/engine.h"
#include "vault/source-note.h"

/* The engine's copy; any other call of the engine may replace it. */
qm_source_note *qm__engine_sources(qm_engine *e);
/* Acquires the vault if necessary. */
bool
qm__sources_write(qm_engine *e, const qm_source_note *note, GError **error);

/* The definition with the disks in use.  The caller frees. */
bool qm__engine_current_xml(qm_engine *e, char **ret_xml, GError **error);
/* The layers of the writable disks, with their paths.  @live: the running
 * domain's XML; NULL: the vault and the images' headers are read. */
bool qm__engine_layers(qm_engine *e, const char *live, GPtrArray **ret,
                       GError **error);

/* Makes the file @path the defined source of disk @target, in place of any that
 * was recorded.  Writes the engine's note as well. */
bool
qm__engine_define_source(qm_engine *e, const char *target, const char *path,
                         const char *format, GError **error);
/* The path of its defined source; NULL: it has none.  The caller frees. */
char *qm__engine_defined_path(qm_engine *e, const char *target);
/* qm__place_of() for this VM. */
qm_source_kind qm__engine_place_of(qm_engine *e, const qm_disk *source);

/* Adds an entry to the VM's history, if it can. */
void qm__engine_amend(qm_engine *e, const char *text);
/* The same for an event that is also reported. */
void qm__engine_add_history(qm_engine *e, const char *format, ...)
    G_GNUC_PRINTF(2, 3);

#endif
