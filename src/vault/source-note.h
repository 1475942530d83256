/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SOURCE_NOTE_H
#define QM_SOURCE_NOTE_H

/*
 * The vault's note of what is not as the domain XML says.  Disks, because of an
 * external snapshot or the like: without it a start would use data that are
 * older than what the guest wrote last.  And what people have plugged into the
 * running guest, so that they are told before its next boot lacks it; and the
 * checkpoints and snapshots of its disks, which libvirt forgets.  Nearly always
 * there is nothing to note.
 */
#include "domain/sources.h"
#include "vault-backend.h"
#include "data-note.h"

/* Of a VM; all zero: not set. */
typedef struct {
    uint64_t memory; /* bytes */
    unsigned vcpus;
} qm_vm_size;

typedef struct {
    GPtrArray *disks;   /* qm_disk; empty: all are as the XML says */
    GPtrArray *unsure;  /* qm_disk: images that QEMU may have switched to */
    int64_t retired_us; /* last change of an image that is no longer in use, by
                           its storage's clock; 0: there is none */
    char *own_copy;     /* the file that move-disk is writing; NULL: none */
    GPtrArray *added;   /* qm_disk: attached past quickmig; of this
                           generation only, as the next: */
    GStrv devices;      /* other changes, a line each; never NULL */
    GStrv ungated;      /* the XML's iSCSI disks that have no gate in generation
                          @looked (hotplug/ungated-luns.h); never NULL */
    GStrv checkpoints;  /* XML of each, parents first; never NULL */
    char *snapshots;    /* see virt/vm-snapshots.h; NULL: none */
    uint64_t restored;  /* generation in which libvirt was given both lists */
    GStrv pending;      /* edits that wait for a reboot; never NULL */
    GStrv deferred;     /* settings that wait for a new QEMU; never NULL */
    char *rejected;     /* why the last edit was not stored; NULL: it was */
    char *rejected_of;  /* checksum of the XML that it was to replace */
    char *unstored;     /* what this note has no space for; NULL: nothing */
    uint64_t memory;    /* of the running guest if the XML has less; else 0 */
    qm_vm_size sized; /* that its resource is configured for, if that is not the
                         XML's */
    char *unsized;    /* why that cannot follow; NULL: nothing prevents it */
    uint64_t looked;  /* generation of the record at the last look */
    char node[QM_NAME_MAX]; /* which saw it */
    uint32_t node_id;
    int64_t time_us;     /* when it was seen first, µs since 1970 */
    uint64_t generation; /* of the record, when it was written */
    uint64_t ended; /* generation of the record in which the guest had ended:
                       as long as that is the record's, no disk was written
                       since; 0: it had not */
    qm_data_note data;
} qm_source_note;

qm_source_note *qm__source_note_new(void);
void qm__source_note_free(qm_source_note *note);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_source_note, qm__source_note_free)

/* Text, as quickmig-vault(5) describes it; the caller frees.  Pure. */
char *qm__source_note_out(const qm_source_note *note);
/* CORRUPT, FORMAT: of a newer quickmig. */
bool qm__source_note_in(const char *text, size_t length, qm_source_note **ret,
                        GError **error);
/* The same disks in the same places? */
bool qm__source_note_same(const qm_source_note *a, const qm_source_note *b);
/* Only of the disks that are not as the XML says. */
bool
qm__source_note_same_disks(const qm_source_note *a, const qm_source_note *b);
/* The first disk that a start on @node_id cannot have as it is; NULL: none. */
const qm_disk *
qm__source_note_bound(const qm_source_note *note, uint32_t node_id);

/* The administrator has decided whether QEMU had @switched to the images in
 * @note->unsure. */
void qm__source_note_decide(qm_source_note *note, bool switched);

/* Nothing to note? */
bool qm__source_note_empty(const qm_source_note *note);

/* What brings its data back to where every node has them, in few words; the
 * caller frees. */
char *qm__source_remedy(const qm_disk *source, const char *vm);
/* The same for one that was attached past quickmig. */
char *qm__source_added_remedy(const qm_disk *source, const char *vm);

/* Never NULL. */
bool
qm__source_note_read(qm_vault *vault, qm_source_note **ret, GError **error);
/* Needs qm_vault_acquire(). */
bool qm__source_note_write(qm_vault *vault, const qm_source_note *note,
                           GError **error);

#endif
