/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DAC_LABEL_H
#define QM_DAC_LABEL_H

/*
 * libvirt's DAC labels, which decide who owns a disk's files.  Pure.
 */
#include <stdbool.h>
#include <glib.h>

/* Does @xml leave the owner of disk @target to libvirt's defaults? */
bool qm__dac_is_default(const char *xml, const char *target);
/* @xml with relabel='no' for disk @target and its backing chain; NULL: it has
 * a label already.  The caller frees. */
char *qm__dac_no_relabel(const char *xml, const char *target);

#endif
