/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_POOLS_H
#define QM_POOLS_H

/*
 * Storage pools that a start can repair.
 */
#include <stdint.h>

/* Makes libvirt at @uri (NULL: the default) know the volumes of a domain @xml.
 * What fails is left to the start, which reports it. */
void qm__pools_prepare(const char *uri, const char *xml, int64_t deadline);

#endif
