/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SCRATCH_H
#define QM_SCRATCH_H

/*
 * Scratch domains: harmless copies of a VM's definition, which libvirt
 * validates or builds in its place.  Pure.
 */
#include <stdint.h>
#include "domain/disks.h"

typedef enum {
    QM_SCRATCH_REHEARSAL,  /* transient and paused */
    QM_SCRATCH_VALIDATION, /* defined for a moment, never started */
    QM_SCRATCH_PROBE,      /* transient and paused; only network disks */
    QM_SCRATCH_RESTORE,    /* transient; boots copies of the disks */
    QM_SCRATCH_MIGRATION,  /* transient; no guest; saved and restored */
} qm_scratch_kind;

/* A host has one domain of each kind at most. */
const char *qm__scratch_name(qm_scratch_kind kind);
void qm__scratch_uuid(qm_scratch_kind kind, uint8_t *ret_uuid);
bool qm__is_scratch(const uint8_t *uuid);

/* What a real start needs of the host, and the scratch domain must not use. */
typedef enum {
    QM_CHECK_NONE,
    QM_CHECK_EXISTS,    /* a path */
    QM_CHECK_CREATABLE, /* a path that libvirt creates or appends to */
    QM_CHECK_COPY,      /* a file; the scratch domain expects it at @stand_in */
    QM_CHECK_SIZE,      /* the same, but QEMU needs only its size */
    QM_CHECK_PORT,      /* "PORT ADDRESS" to listen on; port 0 or less: any */
    QM_CHECK_LINK,      /* a network interface */
    QM_CHECK_NO_LINK,   /* the name of an interface that libvirt creates */
    QM_CHECK_NETWORK,   /* an active libvirt network */
    QM_CHECK_PCI,       /* "DOMAIN:BUS:SLOT:FUNCTION" */
    QM_CHECK_USB,       /* "VENDOR:PRODUCT:BUS:DEVICE"; some may be empty */
} qm_check_kind;

typedef struct {
    qm_check_kind kind;
    const char *what; /* "kernel" */
    char *subject;
    char *stand_in;
} qm_scratch_check;

typedef struct {
    struct qm_scratch_xml *xml;
    GPtrArray *disks;     /* qm_disk: with their real sources */
    bool has_nvram;       /* its XML has that element */
    GPtrArray *checks;    /* qm_scratch_check */
    GPtrArray *inspected; /* char *: the parts that were left out */
    char *unchecked;      /* one that cannot even be inspected; NULL: none */
    char *user;           /* QEMU's, from a static DAC label; NULL: default */
    bool relabel;         /* false: that label forbids changing owners */
    bool pinned;          /* a start allocates all memory at once */
} qm_scratch;

typedef struct {
    const char *dir; /* for stand-in files */
    /* libvirt networks that hand out a host device or a switch port. */
    const char *const *exclusive_networks;
    bool strict_overcommit; /* the kernel charges memory that is only mapped */
} qm_scratch_host;

/* Rewrites everything but the disks' sources and the UEFI variables, which need
 * access to the storage.  CORRUPT. */
bool qm__scratch_new(const char *xml, const qm_scratch_host *host,
                     qm_scratch **ret, GError **error);
void qm__scratch_free(qm_scratch *scratch);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_scratch, qm__scratch_free)

void qm__scratch_note_inspected(qm_scratch *scratch, const char *format, ...)
    G_GNUC_PRINTF(2, 3);
void qm__scratch_set_nvram(qm_scratch *scratch, const char *path);
char *qm__scratch_text(const qm_scratch *scratch);

/* The XML for a guest that really runs, and so must reach nothing of the host.
 * @copies: "vda=PATH" of qcow2 images; it has no other disks.  The caller
 * frees. */
char *qm__scratch_for_boot(qm_scratch *scratch, char *const *copies);

/* @xml under the identity for validation, in a form that cannot start. */
bool qm__scratch_for_validation(const char *xml, char **ret, GError **error);

/* A minimal domain with the QEMU and the security labels of @xml, which opens
 * the network disks @layers (qm_disk) as raw data, read-only.  CORRUPT. */
bool qm__scratch_for_probe(const char *xml, const GPtrArray *layers, char **ret,
                           GError **error);

/* A minimal domain with the raw image @disk.  The caller frees. */
char *qm__scratch_for_migration(const char *disk);

/* --- scratch-disks.c ----------------------------------------------------- */

/* A layer of a disk.  One that the XML does not name yet is added. */
typedef struct {
    qm_scratch *scratch;
    unsigned index; /* in scratch->disks */
    unsigned depth;
} qm_scratch_layer;

/* It comes from the NBD server at @socket, in @format (NULL: as it says). */
void qm__scratch_serve_layer(qm_scratch_layer at, const char *socket,
                             const char *format);
/* It is raw data to QEMU, whatever its format. */
void qm__scratch_make_opaque(qm_scratch_layer at);
/* Keeps libvirt and QEMU from following the image's header. */
void qm__scratch_end_chain(qm_scratch_layer at);
/* For a source that QEMU opens itself.  */
void qm__scratch_make_read_only(qm_scratch_layer at);
void qm__scratch_drop_disk(qm_scratch_layer at);

#endif
