/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_SCHEMA_H
#define QM_DISK_SCHEMA_H

/*
 * The parts of a <disk> element that quickmig send understands.  Pure.
 */
#include "disks.h"

/* The first unknown element or attribute in @layer, as "<slices>"; NULL: none.
 * The caller frees. */
char *qm__disk_unknown_part(const qm_disk *layer);

#endif
