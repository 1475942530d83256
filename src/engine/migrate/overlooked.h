/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OVERLOOKED_H
#define QM_OVERLOOKED_H

#include <stdint.h>
#include <quickmig/error.h>

/* Makes Pacemaker stop each VM that has migrated to this node without its
 * knowledge.  Pacemaker is not asked unless a guest awaits its migrate_from.
 * After @ask_until, each such guest counts as overlooked. */
bool qm__overlooked_guests_report(const char *node, int64_t ask_until,
                                  int64_t deadline, GError **error);
/* When that has failed: runs @agent's stop of each such guest in the
 * background. */
void qm__overlooked_guests_save(const char *agent);

#endif
