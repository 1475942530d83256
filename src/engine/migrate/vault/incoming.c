/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * That the stream is read does not show that QEMU has started: libvirt may pass
 * it through a helper or a decompressor, which reads ahead.  So libvirt is
 * asked.
 *
 * Invariant: once the head has been read, the stage is STARTING for seconds
 * only, whatever libvirt waits for.
 */
#include "config.h"
#include "base/timeouts.h"
#include "virt/vm-load.h"
#include "incoming.h"

#define POLL_EVERY    (25 * QM_MS)
#define QUERY_AT_MOST (300 * QM_MS) /* libvirt locks a starting domain */
#define IDLE_AT_LEAST (150 * QM_MS)
#define BEGIN_AT_MOST (2 * QM_S)  /* from the head to the launch of QEMU */
#define START_AT_MOST (10 * QM_S) /* and to its end */

/* libvirt also looks idle for a moment before it connects to QEMU.  One that
 * opens the FIFO only once has no helper, and reads nothing ahead by then. */
static bool
is_ready(const qm_incoming *in, const qm_fifo *fifo, int64_t asked_at)
{
    return in->idle_at != 0 && (in->talked || qm__fifo_reader(fifo) == 1 ||
                                asked_at - in->idle_at >= IDLE_AT_LEAST);
}

qm_qemu_stage
qm__incoming_poll(qm_incoming *in, qm_vm *vm, const qm_fifo *fifo)
{
    int64_t now = qm__now();
    qm_launch launch;

    if (in->stage == QM_QEMU_UNREPORTED)
        in->stage = QM_QEMU_STARTING;
    if (in->stage == QM_QEMU_LOADING || qm__fifo_reader(fifo) == 0 ||
        now < in->next_poll)
        return in->stage;
    if (in->read_at == 0)
        in->read_at = now;
    launch = qm__vm_launch(vm, now + QUERY_AT_MOST);
    in->next_poll = qm__deadline_in(POLL_EVERY);
    in->talked |= launch == QM_LAUNCH_TALKS;
    in->idle_at = launch != QM_LAUNCH_IDLE ? 0 : in->idle_at ?: qm__now();
    if (is_ready(in, fifo, now))
        in->stage = QM_QEMU_LOADING;
    else if (now - in->read_at >
             (launch == QM_LAUNCH_NONE ? BEGIN_AT_MOST : START_AT_MOST))
        in->stage = QM_QEMU_STARVED;
    return in->stage;
}
