/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_STORAGE_RETRY_H
#define QM_NODE_STORAGE_RETRY_H

/*
 * Starts VMs again after a storage outage.
 */
#include <glib.h>

/* Begins the polls that are due, in child processes, and adds the VMs that wait
 * to the @entries of a health report. */
void qm__storage_retry(GString *entries);

#endif
