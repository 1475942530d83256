/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/bounded.h"
#include "base/timeouts.h"
#include "virt-ending.h"
#include "virt-remote.h"

#define EVENT_AT_MOST (200 * QM_MS) /* after the domain is gone */
#define EVENT_EVERY   (5 * QM_MS)

static _Atomic enum { DEAF, LISTENING, NO_CRASH, CRASH } state;
static virConnectPtr conn;

static int
on_event(virConnectPtr from, virDomainPtr domain, int event, int detail,
         void *unused)
{
    bool stopped = event == VIR_DOMAIN_EVENT_STOPPED;

    if (state == LISTENING && (stopped || event == VIR_DOMAIN_EVENT_SHUTDOWN))
        state = stopped && (detail == VIR_DOMAIN_EVENT_STOPPED_FAILED ||
                            detail == VIR_DOMAIN_EVENT_STOPPED_CRASHED)
                    ? CRASH
                    : NO_CRASH;
    return 0;
}

static bool
subscribe(void *uuid, GError **error)
{
    virDomainPtr domain = virDomainLookupByUUID(conn, uuid);

    if (domain == NULL)
        return true;
    if (virConnectDomainEventRegisterAny(
            conn, domain, VIR_DOMAIN_EVENT_ID_LIFECYCLE,
            VIR_DOMAIN_EVENT_CALLBACK((void (*)(void)) on_event), NULL,
            NULL) >= 0)
        state = LISTENING;
    (void) virDomainFree(domain);
    return true;
}

void
qm__ending_listen(const char *uri, const uint8_t *uuid, int64_t deadline)
{
    void *box;

    if (conn != NULL || !qm__virt_connect(uri, false, deadline, &conn, NULL))
        return;
    box = memcpy(g_atomic_rc_box_alloc(VIR_UUID_BUFLEN), uuid, VIR_UUID_BUFLEN);
    (void) qm__bounded("listening to libvirt", subscribe, box, NULL, deadline,
                       NULL);
    g_atomic_rc_box_release(box);
}

bool
qm__ending_was_crash(void)
{
    int64_t until = qm__deadline_in(EVENT_AT_MOST);

    while (state == LISTENING && qm__poll_again(EVENT_EVERY, until))
        ;
    return state == CRASH;
}
