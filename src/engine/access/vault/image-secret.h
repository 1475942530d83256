/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_IMAGE_SECRET_H
#define QM_ENGINE_IMAGE_SECRET_H

#include "engine/engine.h"

/* Stores the name of the VM's image_secret in its vault, from which a resource
 * is recreated.  For its owner, with the VM's lock. */
bool qm__engine_record_secret(qm_engine *e, GError **error);

#endif
