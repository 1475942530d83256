/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_PROTECT_INTERRUPTED_H
#define QM_OPS_PROTECT_INTERRUPTED_H

/*
 * Lets quickmigd finish a protect whose process or node has died.
 */
#include "base/runtime.h"
#include "protect.h"

/* Before libvirt or VirtualDomain loses the VM.  The caller holds @ret_lock. */
bool qm__protect_journal_begin(const qm_protect_result *p, qm_lock **ret_lock,
                               GError **error);
/* The command is about to report its result. */
void qm__protect_journal_end(const char *resource);

/* The resources whose protect was interrupted on this node. */
GStrv qm__protects_interrupted(void);
/* Does only the last step remain, and may @self take it?  Pure. */
bool qm__protect_is_unreleased(const qm_cib *cib, const char *resource,
                               const char *self);
/* Does that step wait for a probe that has failed on @self?  Pure. */
bool qm__protect_awaits_probe(const qm_cib *cib, const char *resource,
                              const char *self);
/* Finishes either.  Succeeds if there is nothing to do. */
bool qm__protect_recover(const qm_op_context *ctx, const char *resource,
                         GError **error);

#endif
