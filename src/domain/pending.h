/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PENDING_H
#define QM_PENDING_H

/*
 * Which parts of a definition differ from the one that a guest was booted with.
 * All XML must be as libvirt prints it.  Pure; callers free the results.
 */
#include <glib.h>

/* A digest of each part of @definition, in one line. */
char *qm__pending_baseline(const char *definition);
/* The changes since @baseline that the running domain @live lacks, a line each.
 * A line begins with its element: "vcpu: 2 instead of 1".  Never NULL. */
GStrv qm__pending_changes(const char *baseline, const char *definition,
                          const char *live);
/* Do the two differ in more than the storage of their disks? */
bool qm__definitions_differ(const char *a, const char *b);

#endif
