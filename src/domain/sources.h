/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SOURCES_H
#define QM_SOURCES_H

/*
 * Which file or LUN each disk of a VM is at the moment.  An external snapshot,
 * or a copy that libvirt has switched to, makes it another one than the VM was
 * started with; what the guest writes from then on is there.  Pure.
 */
#include <quickmig/error.h>
#include "disks.h"

/* Is it a hard disk whose source can be compared?  A transient one is another
 * file in each run. */
bool qm__source_is_tracked(const qm_disk *disk);
/* Those disks of a domain XML, with chain_xml and adoptable.  CORRUPT. */
bool qm__sources_read(const char *xml, GPtrArray **ret, GError **error);
/* The file @path as disk @target, with chain_xml.  It is an overlay on @below,
 * which has chain_xml too; NULL: its header says what backs it. */
qm_disk *qm__source_new(const char *target, const char *path,
                        const char *format, const qm_disk *below);
/* Appends the destinations of a running domain's block copies.  CORRUPT. */
bool qm__sources_copies(const char *xml, GPtrArray *copies, GError **error);
/* Those of @now that are not as @started, or will soon not be; takes them from
 * @now. */
GPtrArray *qm__sources_changed(const GPtrArray *started, GPtrArray *now);
/* Those of @now that were not there at the start; takes them from @now. */
GPtrArray *qm__sources_added(const GPtrArray *started, GPtrArray *now);
/* "iscsi://host:port/iqn/lun" of a LUN that QEMU reaches by itself; NULL: it is
 * none.  The caller frees. */
char *qm__source_lun(const qm_disk *source);
/* Is @address meant to be of that form? */
bool qm__is_lun_address(const char *address);
/* Files and devices that lie below it, nearest first. */
GStrv qm__source_below(const qm_disk *source);
/* @xml with these disks as they are in @sources. */
bool qm__sources_apply(const char *xml, const GPtrArray *sources,
                       char **ret_xml, GError **error);

#endif
