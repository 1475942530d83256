/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PART_H
#define QM_PART_H

/*
 * What belongs to a VM beside its domain XML and its memory: the files that its
 * disks are now, its UEFI variables, its TPM.  Each part lies in room that
 * format 1 leaves free, so a node with an older quickmig opens the vault all
 * the same; but it does not keep the part up to date.  So each one tells the
 * record's generation in which it was written: older than that of the VM's last
 * start means "maybe old".
 */
#include "vault-backend.h"

typedef enum {
    QM_PART_SOURCES, /* which files and LUNs the VM's disks are */
    QM_PART_NVRAM,
    QM_PART_TPM,
    QM_PART_FINGERPRINT, /* of the disks under the saved state */
    QM_PART_SECRET,      /* the UUID in its image_secret */
    QM_PART_COUNT
} qm_part;

/* Or'ed to a part's generation: the VM has run on in it, and what has changed
 * since is not here. */
#define QM_PART_OUTDATED (UINT64_C(1) << 63)

/* @ret_data: NULL where nothing valid of this VM is. */
bool qm__part_read(qm_vault *vault, qm_part part, GBytes **ret_data,
                   uint64_t *ret_generation, GError **error);
/* Needs qm_vault_acquire().  Two copies, one after the other: a torn write
 * leaves the other one.  @length 0: nothing is there any more.  INVALID: too
 * long. */
bool qm__part_write(qm_vault *vault, qm_part part, const void *data,
                    size_t length, uint64_t generation, GError **error);

/* The image_secret that the VM had last; NULL: none.  The caller frees. */
bool qm__vault_read_secret(qm_vault *vault, char **ret, GError **error);
/* Needs qm_vault_acquire().  @secret may be NULL. */
bool
qm__vault_write_secret(qm_vault *vault, const char *secret, GError **error);

/* Pure, for part.c and its test.  @buf: QM_PART_HEADER + @length bytes. */
#define QM_PART_HEADER 64 /* bytes */

typedef struct {
    uint8_t uuid[QM_UUID_LEN]; /* the VM's */
    uint64_t sequence;         /* higher: newer */
    uint64_t generation;
    uint32_t length; /* bytes after the header */
    uint32_t crc;    /* of them */
} qm_part_header;

void qm__part_header_out(qm_part part, const qm_part_header *h, uint8_t *buf);
/* false: no valid header of this VM. */
bool qm__part_header_in(qm_part part, const uint8_t *buf, const uint8_t *uuid,
                        qm_part_header *ret);

#endif
