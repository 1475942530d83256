/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "kill.h"

const char *
qm__kill_reason_text(qm_kill_reason reason)
{
    static const char *const texts[] = {
        [QM_KILL_REQUESTED] = "requested",
        [QM_KILL_NOT_OWNER] = "this node does not own the VM",
        [QM_KILL_FAILED] = "the guest has failed",
        [QM_KILL_NO_STOP] = "it could be neither saved nor shut down",
        [QM_KILL_LEFTOVER] = "a leftover of a save or restore",
        [QM_KILL_NO_DISK] = "this node has lost its storage",
    };

    return texts[reason];
}

bool
qm__kill_qemu(int pidfd, qm_kill_reason reason)
{
    if (syscall(SYS_pidfd_send_signal, pidfd, SIGKILL, NULL, 0) != 0)
        return false;
    qm__debug("QEMU killed: %s", qm__kill_reason_text(reason));
    return true;
}
