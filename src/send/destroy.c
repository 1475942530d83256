/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The one place where quickmig send ends a QEMU.
 *
 * Invariant: only a paused one is ended, and never the copy that the state file
 * names as the VM.  The domain's state is queried again here, because somebody
 * may have resumed it since the decision was made.
 */
#include "config.h"
#include <libvirt/virterror.h>
#include "send.h"
#include "base/kill.h"
#include "base/timeouts.h"

#define AGAIN     (100 * QM_MS)
#define IN(state) (1u << (state))

static const struct {
    unsigned states; /* of the state file, in which the reason can hold */
    const char *step;
} reasons[] = {
    [SEND_OLD_SOURCE] = {IN(SEND_MOVED), "stopping the old copy of the VM"},
    [SEND_UNUSED_DESTINATION] = {IN(SEND_COPYING) | IN(SEND_ASKED),
                                 "stopping the unused copy of the VM"},
    [SEND_DISK_HELPER] = {IN(SEND_COPYING) | IN(SEND_MOVED),
                          "stopping the QEMU that was started for its disks"},
};

/* libvirt waits for less than a minute, and then fails with EBUSY.  The kernel
 * may need longer to free the guest's memory. */
static bool
kill_and_wait(virDomainPtr domain)
{
    int64_t deadline = qm__deadline_in(
        qm__teardown_time((uint64_t) virDomainGetMaxMemory(domain) << 10, 0));

    while (!qm__kill_domain(domain, QM_KILL_LEFTOVER)) {
        int code = virGetLastErrorCode();

        if (code == VIR_ERR_NO_DOMAIN || code == VIR_ERR_OPERATION_INVALID)
            break; /* it has ended meanwhile */
        if (code != VIR_ERR_SYSTEM_ERROR || !qm__poll_again(AGAIN, deadline))
            return false;
    }
    return true;
}

bool
send_destroy(const send_note *note, const send_host *host, virDomainPtr domain,
             send_destroy_reason reason, GError **error)
{
    const char *step = reasons[reason].step;
    int state;

    if ((reasons[reason].states & IN(note->state)) == 0)
        return qm__refuse(error, "%s on %s: not %s in the state \"%s\"",
                          note->name, host->name, step,
                          send_state_name(note->state));
    if (virDomainGetState(domain, &state, NULL, 0) < 0)
        return virGetLastErrorCode() == VIR_ERR_NO_DOMAIN ||
               send_failed(host, step, error);
    if (state == VIR_DOMAIN_SHUTOFF)
        return true;
    if (state != VIR_DOMAIN_PAUSED)
        return qm__refuse(
            error,
            "%s on %s: not %s, because it has been resumed: "
            "check both hosts with virsh list, then repeat the command",
            note->name, host->name, step);
    return kill_and_wait(domain) || send_failed(host, step, error);
}
