/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_RESOURCE_DEFAULTS_H
#define QM_OPS_RESOURCE_DEFAULTS_H

/*
 * What to configure for a VM of a given size.
 */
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

#endif
