/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_INTEGRITY_SHARED_PATHS_H
#define QM_INTEGRITY_SHARED_PATHS_H

/*
 * Do other hosts reach this file, too?
 */
#include "domain/sources.h"

/* Of the disk and all that lies below it.  @vault_dir: the vault's directory,
 * which all nodes share; NULL: it is a LUN.  @xml: the vault's, whose files are
 * shared, too.  In doubt: HOST. */
qm_source_kind
qm__place_of(const qm_disk *source, const char *vault_dir, const char *xml);

#endif
