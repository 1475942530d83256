/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Switches off the agent's protection that SIM_WITHOUT names, so that
 * sim/oracle can show that the simulator notices.  It wraps only public
 * functions, of quickmig and of its libraries.
 */
#include "config.h"
#include <libvirt/libvirt.h>
#include <libvirt/virterror.h>
#include <quickmig/lifecycle.h>

#define WRAP(name) typeof(name) __real_##name, __wrap_##name

WRAP(qm_lifecycle_owner);
WRAP(qm_lifecycle_decide);
WRAP(g_cond_wait_until);
WRAP(g_dir_open);
WRAP(virGetLastErrorCode);
WRAP(virDomainResume);

static bool
without(const char *protection)
{
    return g_strcmp0(g_getenv("SIM_WITHOUT"), protection) == 0;
}

qm_owner
__wrap_qm_lifecycle_owner(const qm_record *record, const qm_node *self,
                          bool gone)
{
    return __real_qm_lifecycle_owner(record, self,
                                     gone || without("interlock"));
}

void
__wrap_qm_lifecycle_decide(const qm_record *record, qm_event event,
                           const qm_facts *facts, qm_decision *ret)
{
    __real_qm_lifecycle_decide(record, event, facts, ret);
    if (without("invalidation") && event == QM_EVENT_RESUMED)
        ret->next.state = record->state;
}

gboolean
__wrap_g_cond_wait_until(GCond *cond, GMutex *mutex, gint64 until)
{
    if (!without("deadlines"))
        return __real_g_cond_wait_until(cond, mutex, until);
    g_cond_wait(cond, mutex);
    return TRUE;
}

/* Any error means that there is no domain, and no QEMU is looked for. */
int
__wrap_virGetLastErrorCode(void)
{
    return without("doubt") ? VIR_ERR_NO_DOMAIN : __real_virGetLastErrorCode();
}

GDir *
__wrap_g_dir_open(const char *path, guint flags, GError **error)
{
    bool blind = without("doubt") && g_str_equal(path, "/proc");

    return __real_g_dir_open(blind ? "/proc/sys" : path, flags, error);
}

int
__wrap_virDomainResume(virDomainPtr domain)
{
    return without("resume") ? 0 : __real_virDomainResume(domain);
}
