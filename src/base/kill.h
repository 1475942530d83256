/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_KILL_H
#define QM_KILL_H

/*
 * The only way to end a QEMU, and the only reasons for it: invariant 8 of
 * doc/internals/architecture.md.  tests/style/test-kill.sh keeps other code
 * from doing so.
 */
#include <libvirt/libvirt.h>
#include "log.h"

typedef enum {
    QM_KILL_REQUESTED, /* quickmig poweroff, or stop_action=poweroff */
    QM_KILL_NOT_OWNER, /* this node has lost the VM or a disk */
    QM_KILL_FAILED,    /* it has crashed, or failed its health check */
    QM_KILL_NO_STOP,   /* a stop could neither save it nor shut it down */
    QM_KILL_LEFTOVER,  /* a paused copy that never ran, or lives on elsewhere */
    QM_KILL_NO_DISK,   /* on_storage_loss=failover */
} qm_kill_reason;

const char *qm__kill_reason_text(qm_kill_reason reason);

/* As virDomainDestroy(): libvirt's last error says why it failed.  Inline, so
 * that the gate does not link libvirt. */
static inline bool
qm__kill_domain(virDomainPtr domain, qm_kill_reason reason)
{
    qm__debug("destroying domain %s: %s", virDomainGetName(domain),
              qm__kill_reason_text(reason));
    return virDomainDestroy(domain) == 0;
}

/* SIGKILL, where libvirt cannot or must not be waited for.  Sets errno. */
bool qm__kill_qemu(int pidfd, qm_kill_reason reason);

#endif
