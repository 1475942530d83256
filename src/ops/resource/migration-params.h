/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MIGRATION_PARAMS_H
#define QM_OPS_MIGRATION_PARAMS_H

/*
 * The parameters with which a new resource migrates directly.  Pure.
 */
#include "pacemaker/model/cib-model.h"

typedef struct {
    char *uri;     /* migration_uri; NULL: through the vault */
    char *address; /* migration_address; may be NULL */
    bool tls;
} qm_migration_params;

void qm__migration_params_clear(qm_migration_params *params);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_migration_params,
                                 qm__migration_params_clear)

/* Those that migrate as VirtualDomain resource @id does; none if it does not
 * migrate.  UNSUPPORTED: there are none that do the same. */
bool qm__migration_params_of_vd(const qm_cib *cib, const char *id,
                                qm_migration_params *ret, GError **error);

#endif
