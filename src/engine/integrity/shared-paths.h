/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_INTEGRITY_SHARED_PATHS_H
#define QM_INTEGRITY_SHARED_PATHS_H

/*
 * Do other hosts reach this file, too?
 */
#include "disk/disk.h"
#include "domain/sources.h"

/* Of the disk and its backing chain, down to the disk that @xml defines.
 * @vault_dir: the vault's directory, which all nodes share; NULL: it is a LUN.
 * @xml: the vault's, whose files are shared, too.  @host looks up the paths of
 * libvirt's storage volumes.  A path that is in doubt: HOST. */
qm_source_kind qm__place_of(const qm_disk *source, const char *vault_dir,
                            const char *xml, const qm_disk_host *host);

#endif
