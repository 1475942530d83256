/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SOURCES_H
#define QM_SOURCES_H

/*
 * Which file or LUN each disk of a VM is at the moment.  An external snapshot,
 * or a copy that libvirt has switched to, makes it another one than the VM was
 * started with; what the guest writes from then on is there.  Pure.
 */
#include <stdbool.h>
#include <quickmig/error.h>

typedef enum {
    QM_SOURCE_SHARED, /* on storage that other hosts reach, too */
    QM_SOURCE_HOST,   /* on one host only */
} qm_source_kind;

typedef struct {
    char *target;  /* "vda" */
    char *source;  /* its file, device or address: for people, and to compare */
    char *disk;    /* XML by which libvirt opens it again: the source and what
                      lies below it */
    char *element; /* the whole <disk> of a LUN that could get a gate; else
                      NULL */
    bool local;    /* a file or device: @source is its path */
    bool snapshot; /* the disk that the VM was started with lies below it */
    bool shallow;  /* and something else below that, perhaps of other VMs, too:
                      a merge must end in between */
    bool merging;  /* it is being written to the one below, which may take its
                      place at any moment */

    /* Not known to qm__sources_read(). */
    qm_source_kind kind;
    char *proof; /* what lies below was like this while the guest wrote here; as
                    long as it is, this is the newest.  NULL: no proof */
    char *sample; /* "SIZE:HASH" of the gated LUN below it; NULL: none */
} qm_source;

void qm__source_free(void *source);

/* The hard disks of a domain XML, as GPtrArray of qm_source.  CORRUPT. */
bool qm__sources_read(const char *xml, GPtrArray **ret, GError **error);
/* Those of @now that are not as @started, or will soon not be; takes them from
 * @now. */
GPtrArray *qm__sources_changed(const GPtrArray *started, GPtrArray *now);
/* Those of @now that were not there at the start; takes them from @now. */
GPtrArray *qm__sources_added(const GPtrArray *started, GPtrArray *now);
/* "iscsi://host:port/iqn/lun" of a LUN that QEMU reaches by itself; NULL: it is
 * none.  The caller frees. */
char *qm__source_lun(const qm_source *source);
/* The one with this @target; NULL: none. */
const qm_source *qm__sources_find(const GPtrArray *sources, const char *target);
/* Files and devices that lie below it, nearest first. */
GStrv qm__source_below(const qm_source *source);
/* @xml with these disks as they are in @sources. */
bool qm__sources_apply(const char *xml, const GPtrArray *sources,
                       char **ret_xml, GError **error);

#endif
