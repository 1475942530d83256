/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_STORAGE_DEPS_H
#define QM_OPS_STORAGE_DEPS_H

/*
 * Colocation and order between a VM and the resources that provide its storage.
 */
#include "pacemaker/carrier.h"
#include "domain/hardware.h"
#include "pacemaker/edit/vm-config.h"
#include "pacemaker/model/cib-model.h"

/* Those of @resource, which need not be there yet, by @paths and what they link
 * to; GPtrArray of qm_storage_dep. */
GPtrArray *qm__storage_deps_find(const qm_cib *cib, const char *resource,
                                 const char *const *paths);

/* The same, for a VM with this hardware and vault (a directory, or NULL). */
GPtrArray *qm__storage_deps_for(const qm_cib *cib, const char *resource,
                                const qm_hardware *hardware, const char *vault);

/* Is the constraint one of these? */
bool qm__is_storage_dep(const char *constraint, const char *resource);

/* Files on the storage resources @carriers (NULL: unknown) are no obstacle
 * if they move with the VM; nor are shared logical volumes. */
void qm__storage_deps_accept(qm_hardware *hardware, const GPtrArray *carriers);
/* As qm__hardware_read(), of a VM of this host, with that. */
bool qm__local_hardware(const char *xml, const GPtrArray *carriers,
                        qm_hardware **ret, GError **error);

#endif
