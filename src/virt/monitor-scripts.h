/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MONITOR_SCRIPTS_H
#define QM_MONITOR_SCRIPTS_H

/*
 * The programs of the parameter monitor_scripts, which check a guest from its
 * host.  REFUSED: one cannot be run, which says nothing about the guest.
 */
#include <stdint.h>
#include <quickmig/error.h>

/* Could they be run on this node? */
bool qm__scripts_check(const char *scripts, GError **error);
/* Runs them until one fails.  IO: the guest has failed the check.  @resource
 * may be NULL. */
bool qm__scripts_run(const char *scripts, const char *resource, const char *vm,
                     int64_t deadline, GError **error);

#endif
