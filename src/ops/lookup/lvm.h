/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_LVM_H
#define QM_OPS_LVM_H

/*
 * Logical volumes, as this host's kernel and LVM report them.
 */
#include <stdint.h>
#include <glib.h>

/* The parameters of an LVM-activate clone. */
#define QM_LVM_SHARED "vg_access_mode=lvmlockd activation_mode=shared"

/* Who keeps two hosts from changing a volume group at the same time. */
typedef enum {
    QM_VG_UNKNOWN,   /* this host has no such group */
    QM_VG_UNGUARDED, /* nobody */
    QM_VG_OWNED,     /* its system ID */
    QM_VG_LOCKED,    /* lvmlockd */
} qm_vg_guard;

/* Where @path leads, with "/dev/mapper/vg0-web" for "/dev/dm-3".  NULL: it does
 * not exist here.  The caller frees. */
char *qm__real_device_name(const char *path);
/* False also if it is not active here. */
bool qm__is_logical_volume(const char *path);

/* Name -> qm_vg_guard.  Takes no locks.  NOT_FOUND: LVM is not installed. */
bool qm__volume_groups(int64_t deadline, GHashTable **ret, GError **error);
/* The pure part, for the output of vgs. */
GHashTable *qm__volume_groups_parse(const char *text);

#endif
