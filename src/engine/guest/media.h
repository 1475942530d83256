/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_GUEST_MEDIA_H
#define QM_GUEST_MEDIA_H

/*
 * Whether this node can open what is in a VM's CD-ROM and floppy drives.
 */
#include "domain/disks.h"
#include "engine/engine.h"

typedef struct {
    qm_engine *engine;
    const char *xml; /* of the domain */
} qm_media_check;

/* For qm_fit_host.is_missing, with a qm_media_check. */
bool qm__medium_is_missing(const qm_disk *medium, void *check);

#endif
