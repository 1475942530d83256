/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CARRIER_H
#define QM_CARRIER_H

/*
 * Storage that Pacemaker moves: resources that bring a file system, a volume
 * group or a DRBD device to one node at a time.  A VM on it goes where that
 * goes: stopped before, started after it.  Clones provide theirs on all nodes,
 * and a VM only has to start after them.
 */
#include <stdint.h>
#include "pacemaker/model/cib-model.h"

#define QM_DRBD_LINKS "/dev/drbd/by-res" /* udev's */

typedef enum {
    QM_CARRIER_MOUNT,   /* ocf:heartbeat:Filesystem */
    QM_CARRIER_VOLUMES, /* ocf:heartbeat:LVM-activate, or LVM */
    QM_CARRIER_DRBD,    /* ocf:linbit:drbd */
} qm_carrier_kind;

typedef struct {
    char *id;  /* for constraints: its group, its promotable clone, or itself */
    char *own; /* the resource itself */
    qm_carrier_kind kind;
    char *what;      /* directory, volume group, DRBD resource */
    char *volume;    /* the only one of the group that it activates; or NULL */
    bool promoted;   /* to be used where the clone is promoted */
    bool everywhere; /* all nodes have it at once: it moves nobody */
    bool shared;     /* volumes are activated with lvmlockd's shared locks */
} qm_carrier;

/* All of the configuration; GPtrArray of qm_carrier. */
GPtrArray *qm__carriers(const qm_cib *cib);
/* The one that moves this file, directory or block device, or NULL.
 * @drbd_links: QM_DRBD_LINKS, but for tests. */
const qm_carrier *qm__carrier_of_path(const GPtrArray *carriers,
                                      const char *path, const char *drbd_links);
/* The same, but it may be a clone. */
const qm_carrier *
qm__carrier_providing(const GPtrArray *carriers, const char *path,
                      const char *drbd_links);
/* Splits /dev/GROUP/VOLUME or /dev/mapper/GROUP-VOLUME, by the name alone.  The
 * caller frees both, also on failure. */
bool qm__volume_names(const char *path, char **ret_group, char **ret_volume);
/* The file system that this directory belongs into, also one that all nodes
 * have at once; NULL: none that Pacemaker mounts.  @links: follows them, which
 * takes as long as the file system does. */
const qm_carrier *qm__carrier_of_mount(const GPtrArray *carriers,
                                       const char *directory, bool links);
/* On how many nodes a clone is promoted; 0: it knows no such thing. */
unsigned qm__promoted_max(const qm_cib_rsc *clone);
/* "file system /vm"; the caller frees. */
char *qm__carrier_text(const qm_carrier *carrier);

/* Does @resource go where @carrier goes (@ret_with), and start after it
 * (@ret_after)?  By a group, or by constraints between the two. */
void qm__carrier_ties(const qm_cib *cib, const qm_carrier *carrier,
                      const char *resource, bool *ret_with, bool *ret_after);
/* By the history of @node. */
bool qm__carrier_has_started(const qm_cib *cib, const qm_carrier *carrier,
                             const char *node);
/* Those that @resource goes with; each id once.  Empty: its moves do not depend
 * on any. */
GPtrArray *qm__carriers_of(const qm_cib *cib, const char *resource);

/* One resource that has to move before a VM can go on. */
typedef struct {
    char *id;
    int64_t us; /* it took when it was stopped and started last; 0: not known */
} qm_carrier_step;

/* @carriers, and what they themselves need; GPtrArray of qm_carrier_step. */
GPtrArray *qm__carrier_steps(const qm_cib *cib, const GPtrArray *carriers);

/* Is anything mounted there, on this node?  @table: as /proc/self/mounts, which
 * it is if NULL. */
bool qm__is_mounted(const char *directory, const char *table);
/* The file system that @directory belongs into, if this node does not have it
 * now; else NULL.  It may be a clone. */
const qm_carrier *
qm__carrier_missing(const GPtrArray *carriers, const char *directory);

#endif
