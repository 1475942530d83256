/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_REASON_H
#define QM_BASE_REASON_H

/*
 * The reason of a failure, for people and for fields of a fixed size.  The
 * caller frees the results.
 */
#include <stddef.h>
#include <stdint.h>

/* @text as one line, with "VM @name" for "domain @uuid", and without QEMU's
 * timestamps, which make equal failures look different.  @uuid may be NULL. */
char *qm__reason_tidy(const char *text, const uint8_t *uuid, const char *name);
/* At most @max bytes (16 or more) of the valid UTF-8 @text.  A message ends
 * with its cause and remedy, so words from its middle give way to "...". */
char *qm__reason_fit(const char *text, size_t max);

#endif
