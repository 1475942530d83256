/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_ADMISSION_H
#define QM_ENGINE_ADMISSION_H

#include "engine/engine.h"

/* Claims this node's memory for the VM, for as long as the caller holds the
 * VM's lock.  REFUSED: it does not fit beside the other guests.  If libvirt
 * cannot list those, the VM is admitted. */
bool qm__engine_admit(qm_engine *e, GError **error);

#endif
