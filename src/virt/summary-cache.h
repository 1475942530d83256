/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VIRT_SUMMARY_CACHE_H
#define QM_VIRT_SUMMARY_CACHE_H

/*
 * For a process that polls the local domains.  Not thread-safe.
 */
#include <libvirt/libvirt.h>

/* As qm__domain_summary(), but libvirt is asked only if it has written one of
 * the domain's files since the last time, or that was half a minute ago. */
char *qm__domain_summary_cached(virDomainPtr domain, bool active);
void qm__summary_cache_flush(void);

#endif
