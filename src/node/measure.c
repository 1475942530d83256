/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Measures a guest's load for quickmig plan, which may run on any node. Whoever
 * may talk to corosync can ask; it changes nothing.
 */
#include "config.h"
#include "virt/vm-load.h"
#include "node.h"
#include "base/timeouts.h"
#include "pacemaker/cluster.h"

#define AT_MOST (5 * QM_S)

static bool
measure(qm_job *job, GError **error)
{
    int64_t deadline = qm__deadline_in(AT_MOST);
    g_autoptr(qm_config) config = NULL;
    g_autoptr(qm_throttle) vcpus = NULL;
    g_autoptr(qm_vm) vm = NULL;

    if (!qm__cluster_config(job->resource, deadline, &config, error) ||
        !qm__vm_open(qm__config_params(config)->hypervisor, job->uuid, deadline,
                     &vm, error) ||
        !qm__vm_throttle(vm, deadline, &vcpus, error) ||
        !qm__vm_dirty_rate(vm, deadline, &job->dirty_rate, error))
        return false;
    job->usage = qm__throttle_usage(vcpus);
    return true;
}

bool
qm__node_measure(const qm_message *request, GError **error)
{
    qm_message answer = {.kind = QM_MESSAGE_MEASURED, .job = request->job};
    g_autoptr(qm_peer) peer = NULL;
    g_autoptr(GError) why = NULL;

    if (!measure(&answer.job, &why))
        qm__job_set_text(&answer.job, why->message);
    if (!qm__peer_open(false, qm__deadline_in(AT_MOST), &peer, error))
        return false;
    qm__peer_send(peer, &answer);
    return true;
}
