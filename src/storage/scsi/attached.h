/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ATTACHED_H
#define QM_ATTACHED_H

/*
 * LUNs that this host's kernel has attached (Fibre Channel, SAS, open-iscsi),
 * by one path or, with dm-multipath, by several.  QEMU uses the device itself;
 * the reservation is that of the kernel's own logins, and holds until it is
 * taken or given back, whatever processes there are.
 */
#include "reservation.h"

typedef struct {
    char *name;      /* the device, as it was named */
    char *wwid;      /* of the LUN, the same on every host: "naa.6001405…";
                        NULL: the kernel knows none */
    char *map;       /* its name with dm-multipath; NULL: without */
    GStrv paths;     /* SCSI disks that work, as the kernel calls them: "sda" */
    unsigned broken; /* paths that do not */
} qm_attached;

/* NOT_FOUND: there is no such device here; UNSUPPORTED: it is no whole LUN, or
 * none of SCSI: a partition, a volume of LVM, a loop device … */
bool qm__attached_find(const char *path, qm_attached **ret, GError **error);
/* Would that succeed?  @path may be NULL. */
bool qm__attached_is_lun(const char *path);
void qm__attached_free(qm_attached *a);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_attached, qm__attached_free)
/* The same, by the kernel's @device ("dm-3", "sda") in @sys (/sys/class/block).
 */
bool qm__attached_read(const char *sys, const char *device, const char *path,
                       qm_attached **ret, GError **error);

/* What the LUN is: its serial number and size. */
bool qm__attached_identify(const qm_attached *a, int64_t deadline,
                           qm_lun_info *ret_info, GError **error);

typedef struct {
    uint64_t holder; /* its key; 0: nobody has reserved it */
    unsigned joined; /* registrations with the holder's key: one a path */
    bool foreign;    /* somebody is registered who is not quickmig */
} qm_attached_state;

/* Who may write?  A few ms, or until @deadline where no path answers. */
bool qm__attached_look(const qm_attached *a, int64_t deadline,
                       qm_attached_state *ret_state, GError **error);

/* qm__pr_acquire(), after which all paths that work may write, and nobody else,
 * also when the target has lost power.  UNSUPPORTED: it cannot promise that,
 * and nothing was taken; FOREIGN: nor is it quickmig's to take.  This host must
 * not write meanwhile. */
bool qm__attached_take(const qm_attached *a, uint16_t node_id,
                       qm_pr_right right, void *opaque, int64_t deadline,
                       uint64_t *ret_key, GError **error);
/* Paths that have come since get @key, too, if it is still the holder's.
 * CONFLICT: it is not.  This host must not write meanwhile. */
bool qm__attached_join(const qm_attached *a, uint64_t key, int64_t deadline,
                       GError **error);
/* For whoever writes without a reservation: nobody of quickmig's has one on the
 * device @path any more, and none of their earlier writes can come. */
bool qm__attached_free_path(const char *path, uint16_t node_id,
                            int64_t deadline, GError **error);
/* This host's registrations go, and its reservation with them.  Another host's
 * stays. */
bool qm__attached_leave(const qm_attached *a, int64_t deadline, GError **error);

#endif
