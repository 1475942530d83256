/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_LABEL_H
#define QM_DISK_LABEL_H

/*
 * libvirt's security labels of disks.  @model is "dac", which decides who owns
 * the files, or "selinux".  Pure.
 */
#include <glib.h>

/* Does @xml leave the label of disk @target to libvirt's defaults?  @chain: and
 * those of its backing files. */
bool qm__label_is_default(const char *xml, const char *target,
                          const char *model, bool chain);
/* @xml with relabel='no' for disk @target and its backing chain; NULL: it has
 * a label already.  The caller frees. */
char *qm__label_keep(const char *xml, const char *target, const char *model);
/* The reverse; NULL: it has no such label. */
char *qm__label_release(const char *xml, const char *target, const char *model);

#endif
