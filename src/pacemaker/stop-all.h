/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_STOP_ALL_H
#define QM_PACEMAKER_STOP_ALL_H

/*
 * The cluster property stop-all-resources.  Several nodes may make these calls
 * at the same time.
 */
#include <stdint.h>
#include <quickmig/error.h>

/* Sets it for @seconds from now; 0: until it is cleared.  A time does not
 * shorten the latter. */
bool qm__stop_all_set(unsigned seconds, int64_t deadline, GError **error);
bool qm__stop_all_clear(int64_t deadline, GError **error);
/* Removes a setting whose time is over.  crm_attribute would update that one,
 * to no effect. */
bool qm__stop_all_expire(int64_t deadline, GError **error);

#endif
