/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_LUN_INTERNAL_H
#define QM_VAULT_LUN_INTERNAL_H

/*
 * Shared by vault-lun.c and vault-lun-image.c only.
 */
#include "storage/scsi/lun-lanes.h"
#include "vault/vault-backend.h"

#define AT_IMAGE  (4 * UINT64_C(1048576)) /* where the image area begins */
#define BLOCK_MAX 4096 /* one copy of the record has to hold blocks */

typedef struct {
    qm_backend base;
    qm_store store;    /* the open image */
    qm_lun *on;        /* the nexus it is on; NULL: lost, or no image open */
    const qm_url *url; /* the vault's */
    char *initiator;
    char *secret;
    uint16_t node_id;
    qm_lun *reader;  /* never NULL */
    qm_lun *writer;  /* NULL: not acquired */
    bool doubt;      /* the writer was told something: verify it */
    int64_t heard;   /* monotonic µs: the last answer for the image */
    bool flushing;   /* the image, while more of it is written */
    uint64_t busy;   /* bytes of the image that `on` has under way */
    uint64_t asked;  /* bytes that were to be read since it was widened */
    unsigned wider;  /* sessions that may help with that; 0: none, or they do */
    qm_lanes *lanes; /* those that do; NULL: none */
    qm_lane_open open_lane;
    int64_t deadline;
} lun_backend;

static inline lun_backend *
from_base(qm_backend *base)
{
    return (lun_backend *) base;
}

/* Sets LOST; returns false. */
bool lun_set_lost(GError **error);
/* Is there a session that may write, as far as known?  Reading needs no right:
 * a writer that was lost is no reason to fail. */
bool lun_has_writer(const lun_backend *b);
/* A reader has nothing to lose: another session is as good. */
bool lun_fresh_reader(lun_backend *b, GError **error);

bool lun_image(qm_backend *base, uint64_t image_id, bool for_writing,
               qm_store **ret, GError **error);
/* Back to one session. */
void lun_narrow(lun_backend *b);
bool lun_room(qm_backend *base, uint64_t *ret_size, uint64_t *ret_image,
              GError **error);

#endif
