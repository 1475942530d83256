/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ALUA_H
#define QM_ALUA_H

/*
 * Asymmetric access: a target says by which of its ports a LUN is reached best.
 */
#include <stddef.h>
#include <stdint.h>
#include "lun.h"

/* The group of the port that was asked, in VPD page 83h; -1: it is not there.
 */
int qm__alua_group(const uint8_t *page, size_t length);
/* Does an answer to REPORT TARGET PORT GROUPS prefer another group to ours? */
bool qm__alua_prefers_other(const uint8_t *answer, size_t length, int group);

/* Asks again, on a session that is in use.  false: it is lost, or there is
 * nothing to ask; @cb is not called.  Value 1: another path is preferred. */
bool qm__alua_ask(qm_lun *lun, qm_lun_query_cb cb, void *opaque);

#endif
