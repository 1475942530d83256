/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DEFINITION_DISK_SOURCES_H
#define QM_DEFINITION_DISK_SOURCES_H

/*
 * The VM's disks as they are now.  An external snapshot, which backup programs
 * like, sends what the guest writes to a file that the vault's XML does not
 * know, often on one host only.  Invariant: a start never uses disks that are
 * older than what the guest wrote last, unless an administrator accepts it.
 */
#include "engine/engine.h"
#include "vault/source-note.h"

/* Looks at the domain that runs here; what has changed is noted in the vault
 * before this returns.  Under the VM's lock. */
bool qm__sources_look(qm_engine *e, GError **error);
/* The same, in passing: a failure is only reported. */
void qm__sources_watch(qm_engine *e);
/* A routine monitor does that once a minute. */
bool qm__sources_are_due(const qm_engine *e);
/* As qm__sources_look(), and hot-plugged LUNs go into the vault's XML. */
bool qm__sources_adopt(qm_engine *e, GError **error);
/* The note (base/runtime.h) with the domain's summary (virt/vm-copy.h) at the
 * last look that left nothing to do. */
#define QM_NOTE_SUMMARY "summary"
/* The file in the same directory that lists the images from which libvirt's
 * hook removes the bitmaps before a revert. */
#define QM_NOTE_BITMAPS "bitmaps"

/* Since the last look at a VM that runs on this node, µs; -1: not known. */
int64_t qm__sources_age(const uint8_t *uuid);

/* A planned move: REFUSED, before anything is touched, where the newest data
 * would stay behind, or where somebody is at work on the disks. */
bool qm__sources_may_move(qm_engine *e, GError **error);
/* libvirt migrates no domain that has snapshots.  Removes their metadata, which
 * the next look at the VM restores from the vault, on whichever node. */
bool qm__sources_shelve_snapshots(qm_engine *e, GError **error);
/* A stop: ends backups and merges, which would not survive it, so that libvirt
 * can save the guest; and looks once more. */
void qm__sources_settle(qm_engine *e);
/* The guest has ended: nothing more is written.  The vault is acquired. */
void qm__sources_ended(qm_engine *e);

/* The vault is acquired.  REFUSED: this node cannot have the newest data, or
 * nobody can tell which they are.  @boot: not a restore, which brings its own
 * list of disks. */
bool qm__sources_may_start(qm_engine *e, bool boot, GError **error);
/* The same for a rehearsal, which has read the XML: writes nothing. */
bool qm__sources_would_start(qm_engine *e, GError **error);
/* Are the disks of a stopped VM what its guest last saw?  REFUSED: no. */
bool qm__sources_are_sound(qm_engine *e, GError **error);

/* The note goes on counting when the record's generation rises. */
bool qm__sources_keep(qm_engine *e, GError **error);
/* The disks are taken, and the guest does not run yet. */
bool qm__sources_taken(qm_engine *e, GError **error);

/* --- definition/checkpoints.c --------------------------------------------- */

/* @now gets the checkpoints and snapshots of a domain with disks that can have
 * some.  Those that were lost in a start come back first.  False: libvirt has
 * not answered, and @now has the vault's. */
bool qm__checkpoints_look(qm_engine *e, const GPtrArray *layers,
                          qm_source_note *now);
/* Which list is too long for a vault: "snapshots", "checkpoints" or NULL. */
const char *qm__checkpoints_overflow(GStrv checkpoints, const char *snapshots);

/* --- definition/overlay-check.c ------------------------------------------- */

/* What proves later that the guest wrote to @source last, and not to what lies
 * below it, or to the disk of the vault's XML.  NULL: nothing does. */
char *qm__proof_make(qm_engine *e, const qm_disk *source);
/* Does it still?  Before the disks are taken.  false with @error: it cannot be
 * asked now. */
bool qm__proof_holds(qm_engine *e, const qm_disk *source, bool *ret_holds,
                     GError **error);
/* qm_disk.sample for @source, which has its proof.  The caller frees. */
char *qm__proof_sample(qm_engine *e, const qm_disk *source);
/* @ret_name: a file or LUN below @source that has changed since its proof was
 * made; NULL: none is known to have.  Unlike qm__proof_holds(), it does not
 * depend on reservations. */
bool qm__proof_changed_base(qm_engine *e, const qm_disk *source,
                            char **ret_name, GError **error);

/* The vault's XML and disk overrides, which belong to @e, and the XML of the
 * running domain, which the caller frees. */
bool qm__engine_definitions(qm_engine *e, const char **ret_stored,
                            const qm_source_note **ret_sources, char **ret_live,
                            GError **error);
/* Adds to a rebuilt vault what only the running guest knows. */
bool qm__engine_record_guest(qm_engine *e, GError **error);

#endif
