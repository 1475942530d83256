/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_FIRMWARE_H
#define QM_ENGINE_FIRMWARE_H

/*
 * UEFI variables and the TPM's state: files of the host where the VM runs, and
 * a copy in its vault, which the next host gets.  Each copy tells the
 * generation in which the VM ran when it was made (see vault/part.h).
 */
#include "domain/firmware.h"
#include "engine/engine.h"
#include "image/image-crypt.h"
#include "firmware-choose.h"
#include "virt/state-file.h"
#include "vault/part.h"

/* --- the node's files and the vault's copy -------------------------------- */

/* Did @self have it last, and its guest run? */
bool qm__fw_ran_here(const qm_record *record, uint32_t self);

typedef struct {
    qm_part part;
    const char *name; /* "UEFI variables" */
    const char *path; /* NULL: the VM has none */
    size_t most;      /* bytes, of the file */
    size_t room;      /* bytes, in the vault */
} qm_fw_item;

#define QM_FW_ITEMS 2

/* They point to @files' paths. */
void qm__fw_items(const qm_firmware *files, qm_fw_item items[QM_FW_ITEMS]);

/* What is to be had from the vault, and as whose. */
typedef struct {
    qm_vault *vault;
    qm_record record; /* before this node takes it */
    uint32_t self;
    const qm_image_key *key;
    uid_t uid; /* QEMU's */
    gid_t gid;
    bool load; /* the guest's memory brings its own: QEMU only needs a file to
                  write them to, of the right size */
} qm_fw_fetch;

/* Its file, if there is one, is of the record's run from now on. */
void qm__fw_label(const qm_fw_item *item, const uint8_t *vm_uuid,
                  const qm_record *record);

/* Puts the vault's copy in its place on this node, where that one counts.
 * @ret_text (caller frees): what was done, for the log; NULL: nothing.  KEY. */
bool qm__fw_fetch(const qm_fw_fetch *f, const qm_fw_item *item, bool *ret_doubt,
                  char **ret_text, GError **error);
/* Would it leave them as they are, since the guest wrote them last? */
bool qm__fw_is_latest(const qm_fw_fetch *f, const qm_fw_item *item, bool *ret,
                      GError **error);
/* Makes @data the contents of its file on this node. */
bool qm__fw_write(const qm_fw_item *item, GBytes *data, GError **error);

/* Writes what was read from @item's file into the vault, which is acquired.
 * NO_SPACE: it is too large. */
bool qm__fw_store(qm_vault *vault, const qm_fw_item *item, GBytes *data,
                  uint64_t generation, const qm_image_key *key, GError **error);
/* The vault does not get what changes in @generation from now on. */
bool qm__fw_outdate(qm_vault *vault, qm_part part, uint64_t generation,
                    GError **error);
/* The vault's copy, if it is of generation @from, counts as one of @to. */
bool qm__fw_restamp(qm_vault *vault, qm_part part, uint64_t from, uint64_t to,
                    GError **error);

/* --- what the vault has, as far as this node knows ------------------------ */

/* /run/quickmig/vm/UUID/firmware.  So whoever looks for changes needs neither
 * vault nor XML. */
typedef struct {
    char *path;                 /* NULL: the VM has none */
    uint64_t generation;        /* in which it was stored; 0: it was not */
    qm_stamp stamp;             /* of the file, then */
    bool left_out;              /* it did not fit */
    char mark[QM_KEY_MARK_MAX]; /* of the secret */
} qm_fw_seen;

typedef struct {
    uint64_t generation; /* for which the paths were looked up */
    bool told;           /* that the vault does not get them; once will do */
    qm_fw_seen items[QM_FW_ITEMS];
} qm_fw_note;

bool qm__fw_note_read(const uint8_t *uuid, qm_fw_note *ret);
bool
qm__fw_note_write(const uint8_t *uuid, const qm_fw_note *note, GError **error);
void qm__fw_note_remove(const uint8_t *uuid);
void qm__fw_note_clear(qm_fw_note *note);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_fw_note, qm__fw_note_clear)
/* Has a file changed since?  Costs a look at each. */
bool qm__fw_note_is_due(const qm_fw_note *note);
/* This one, for the vault's copy of @generation. */
bool qm__fw_seen_is_due(const qm_fw_seen *item, uint64_t generation);

/* Something did not get into the vault: is that news? */
bool qm__fw_note_first(const uint8_t *uuid);

/* --- steps of the actions ------------------------------------------------- */

/* Does the XML name any?  Then nothing of the domain may be made before the
 * vault is ours. */
bool qm__firmware_is_there(qm_engine *e);
/* Nodes may share a TPM's directory: does another one's guest use it?  Then
 * nothing of the domain can be made here. */
bool qm__firmware_is_taken(qm_engine *e);
/* Before the domain is made here: this node gets what the vault keeps, where
 * that counts.  @boot: the guest begins with it, so it has to work; else it
 * comes with the guest's memory, and the files only have to be there. */
bool qm__firmware_fetch(qm_engine *e, bool boot, GError **error);
/* The record names this node, the guest has not begun: this node's files are
 * that run's, and stored as such. */
void qm__firmware_boots(qm_engine *e);
/* The guest has ended, and the record is about to say so: what it wrote last.
 */
void qm__firmware_ended(qm_engine *e);
/* libvirt runs it by itself from now on, and tells no vault what changes. */
void qm__firmware_leaves(qm_engine *e);
/* The record says RESTORING here, the guest does not run yet: the copy that it
 * was saved with is this generation's. */
void qm__firmware_renew(qm_engine *e);
/* It runs, and QEMU has written what its memory brought along. */
void qm__firmware_resumed(qm_engine *e);
/* Stores what has changed.  The guest is paused.  Only the vault's failure is
 * one. */
bool qm__firmware_save(qm_engine *e, GError **error);
/* The same while the guest runs.  Where nothing has changed that costs a look
 * at the files, else the vault is acquired.  A file that is being written to is
 * left for the next time. */
void qm__firmware_watch(qm_engine *e);

#endif
