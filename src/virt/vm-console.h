/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_CONSOLE_H
#define QM_VM_CONSOLE_H

/*
 * The serial console of a running domain.
 */
#include "vm.h"

typedef struct qm_console qm_console;
typedef void (*qm_console_output)(void *opaque, const char *data,
                                  size_t length);

/* Calls @output from a thread of its own until it is closed.  @force: takes the
 * console from another client. */
bool qm__console_open(qm_vm *vm, bool force, qm_console_output output,
                      void *opaque, qm_console **ret, GError **error);
void qm__console_close(qm_console *console);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_console, qm__console_close)

/* @length may be 0.  False: the domain has ended, or another client has it. */
bool qm__console_write(qm_console *console, const char *data, size_t length);

#endif
