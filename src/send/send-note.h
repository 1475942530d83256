/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SEND_NOTE_H
#define QM_SEND_NOTE_H

/*
 * What the source has written down of a VM on its way to another host: who may
 * run it, and all that has to be merged or cleared if nobody is left who knows.
 * It outlives a reboot: /var/lib/quickmig/send/UUID.
 */
#include <stdint.h>
#include <quickmig/error.h>
#include <quickmig/record.h>
#include "disk/image-header.h"
#include "domain/disks.h"
#include "who-runs.h"

/* The copy of a disk.  Since the n-th checkpoint the guest writes to
 * send_overlay(copy, n). */
typedef struct send_copy {
    qm_disk *from; /* here, with its backing chain */
    qm_disk *to;   /* a volume there; without a format it has the same */
    char *dir;     /* of that volume's pool */
    char *overlay; /* what names of overlays begin with, here */
    bool fixed;    /* not written to: no overlays */
    char *spool, *spool_dir; /* pool and directory of its overlays there */
    bool claimed; /* there was no such volume before: what is there is ours */
    bool made;    /* pools were made for this, and go afterwards */
    char *mark;   /* of its newest file there, before the guest was asked to
                     run; NULL: not yet */
    bool is_backing;   /* a backing image of another entry: never deleted */
    bool needs_secret; /* an image of its chain is encrypted */

    /* Not written down. */
    const struct send_copy *base; /* of its backing image; NULL: none is sent */
    qm_qcow2_header header;       /* what the copy has to preserve */
    qm_luks_header luks;
    uint64_t uploaded; /* bytes: the length of its copy; 0: none yet */
    bool mirrored;     /* copied by QEMU, during a live migration */
    bool flat;         /* copied as the guest sees it */
} send_copy;

typedef struct {
    send_state state;
    char *name; /* the VM's */
    uint8_t uuid[QM_UUID_LEN];
    char *from, *to;   /* libvirt's URIs; from: NULL: this host's */
    unsigned rounds;   /* checkpoints that were made, or begun */
    bool ran;          /* it was not off */
    bool persistent;   /* it had a definition here, */
    bool autostart;    /* and started with the host */
    bool undefine;     /* its definition here goes in the end, */
    bool delete_disks; /* and its disks */
    bool flushed;      /* the uploaded images are durable at the destination */
    GPtrArray *disks;  /* send_copy */
} send_note;

send_note *send_note_new(void);
void send_note_free(send_note *note);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(send_note, send_note_free)
/* Takes over the reference to @from. */
send_copy *send_copy_new(qm_disk *from);
void send_copy_free(void *copy);

/* Of the n-th checkpoint (from 1); here, and there.  0: the disk's own file.
 * The caller frees. */
char *send_overlay(const send_copy *disk, unsigned n);
char *send_overlay_there(const send_copy *disk, unsigned n); /* its path */
char *send_volume_name(const send_copy *disk, unsigned n);   /* its volume */
/* The pool that it is in. */
const char *send_pool_of(const send_copy *disk, unsigned n);
/* The volume with the guest's memory, in the first disk's pool of overlays. */
char *send_memory_volume(const send_note *note);

/* Durable when it returns. */
bool send_note_write(const send_note *note, GError **error);
/* @ret NULL without an error: there is none.  CORRUPT. */
bool send_note_read(const uint8_t *uuid, send_note **ret, GError **error);
void send_note_remove(const uint8_t *uuid);
/* UUIDs in text of all that there are; never NULL. */
GStrv send_notes(void);

#endif
