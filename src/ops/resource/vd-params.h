/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VD_PARAMS_H
#define QM_OPS_VD_PARAMS_H

/*
 * What becomes of a VirtualDomain resource's settings, apart from the transport
 * (migration-params.h).  Pure.
 */
#include "config/params.h"
#include "pacemaker/model/cib-model.h"

/* Returns quickmig's parameters for resource @id; unref it.  Adds a text to
 * @lapses for each setting that has no equivalent.  @hypervisor: of the new
 * resource; NULL: the default. */
qm_config *qm__vd_translate(const qm_cib *cib, const char *id,
                            const char *hypervisor, GPtrArray *lapses);

#endif
