/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_EDIT_H
#define QM_DISK_EDIT_H

/*
 * Adding a disk to a domain's XML, and taking one away.  Pure.
 */
#include "domain/domxml.h"

/* A <disk> without a target, on @lun, or else on the file or device @path.  The
 * caller frees. */
char *qm__disk_at(const qm_url *lun, const char *path, const char *format);
/* @xml with another disk.  @ret_target: its name, which is chosen if @element
 * has no target. */
bool qm__disk_add(const char *xml, const char *element, char **ret_xml,
                  char **ret_target, GError **error);
/* @xml with @disk, an element of a running domain. */
bool qm__disk_copy(const char *xml, const char *disk, char **ret_xml,
                   GError **error);
/* NOT_FOUND: it has none of that name. */
bool qm__disk_remove(const char *xml, const char *target, char **ret_xml,
                     GError **error);
/* The element <disk>, as text; NULL: none.  The caller frees. */
char *qm__disk_text(const char *xml, const char *target);
/* Storage that a disk is to get, with a format.  INVALID: @element is not a
 * hard disk with a source. */
bool qm__storage_parse(const char *element, qm_disk **ret, GError **error);
/* The disk of @xml that is on @storage; NULL: none.  The caller frees. */
char *qm__storage_user(const qm_disk *storage, const char *xml);
/* @xml with disk @target on @storage.  The caller frees. */
char *
qm__storage_apply(const qm_disk *storage, const char *xml, const char *target);
/* The same for the storage that the disk has in the domain XML @from, if any.
 */
char *
qm__disk_with_storage(const char *xml, const char *from, const char *target);

/* @snapshot for a VM, defined by @xml, that leaves the cluster.  A revert must
 * find neither marks nor gates, nor the labels that leave files to quickmig.
 * The caller frees. */
char *qm__snapshot_release(const char *snapshot, const char *xml);

/* @xml with disk @target in the file @path (NULL: where it is), and with the
 * backing chain left to the image's header.  The caller frees. */
char *qm__disk_set_file(const char *xml, const char *target, const char *path,
                        const char *format);

#endif
