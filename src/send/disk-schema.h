/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_SCHEMA_H
#define QM_DISK_SCHEMA_H

/*
 * The parts of a <disk> element that quickmig send understands.  Pure.
 */
#include <libxml/tree.h>

/* The first unknown element or attribute in @disk, as "<slices>"; NULL: none.
 * The caller frees. */
char *send_disk_unknown_part(xmlNode *disk);

#endif
