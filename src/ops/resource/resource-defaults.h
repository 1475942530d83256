/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_RESOURCE_DEFAULTS_H
#define QM_OPS_RESOURCE_DEFAULTS_H

/*
 * What to configure for a VM of a given size.
 */
#include <stdbool.h>
#include <stdint.h>
#include <glib.h>
#include "domain/hardware.h"
#include "pacemaker/edit/vm-config.h"
#include "pacemaker/edit/vm-size.h"

/* Seconds to wait for a save or migration.  @asked: the user's value; below 0:
 * none. */
int qm__move_time(int asked, uint64_t memory, uint64_t rate);

/* A resource id made from a VM's name; caller frees. */
char *qm__resource_id(const char *vm_name);

/* A resource to be made. */
typedef struct {
    const char *id, *vault;
    const char *hypervisor; /* NULL: the default */
    uint64_t memory;        /* bytes */
    bool bound;             /* its memory cannot be saved */
    bool reserve;           /* reserve_disks=true */
    bool unfenced;          /* allow_unfenced=true */
    qm_vm_checks checks;
} qm_new_resource;

/* The command that makes it; the caller frees. */
char *qm__crm_command(const qm_new_resource *r);
char *qm__pcs_command(const qm_new_resource *r);

#endif
