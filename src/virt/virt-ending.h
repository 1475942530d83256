/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VIRT_ENDING_H
#define QM_VIRT_ENDING_H

/*
 * How a domain has ended.  libvirt forgets a transient one at once, so only its
 * event tells.  For a process that serves one VM: it listens until it exits.
 */
#include <stdint.h>

/* @uri NULL: the default.  After a failure, no crash is seen. */
void qm__ending_listen(const char *uri, const uint8_t *uuid, int64_t deadline);
/* Once the domain is gone: did QEMU fail before its guest had shut down? */
bool qm__ending_was_crash(void);

#endif
