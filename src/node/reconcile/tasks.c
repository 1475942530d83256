/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The reconciler's tasks for one VM.
 */
#include "config.h"
#include <unistd.h>
#include "base/fail.h"
#include "base/daemon.h"
#include "base/log.h"
#include "base/runtime.h"
#include "base/strv.h"
#include "engine/migrate/dead-worker.h"
#include "engine/outage/start-failure.h"
#include "node/node.h"
#include "engine/outage/share-outage.h"
#include "ops/move/move.h"
#include "ops/protect/interrupted.h"
#include "ops/vault/vault-move.h"
#include "pass.h"
#include "reconcile.h"
#include "terminal/terminal.h"

#define PARAMETER     "QM_TASK_PARAMETER_" /* in its environment */
#define REACH_MS      40000
#define STEADY        (3 * QM_S) /* between two looks at the disk files */
#define MIGRATE_AGAIN (30 * QM_S)

static const qm_op_context context = {.timeout = CLI_DEFAULT_TIMEOUT,
                                      .move_timeout = -1};

static qm_engine *
new_engine(const qm_config *config, const char *action, const char *resource)
{
    return qm__engine_new(
        &(qm_engine_setup){.params = qm__config_params(config),
                           .action = action,
                           .resource = resource,
                           .timeout_ms = REACH_MS});
}

static void
check_takeover(const char *resource, qm_access *ret)
{
    g_autoptr(qm_config) config = qm__config_new(environ, PARAMETER);
    g_autoptr(qm_engine) e = new_engine(config, "poll", resource);
    g_autoptr(GError) why = NULL;
    uint64_t first, second = 0;

    if (qm__config_check_vault(config, &why) && qm__engine_open(e, &why) &&
        qm__engine_reach_storage(e, &first, &why)) {
        g_usleep(STEADY);
        ret->reachable = qm__engine_reach_storage(e, &second, &why);
        ret->changing = first != second;
        ret->can_fence = ret->reachable && qm__engine_can_fence_owner(e, &why);
    }
    if (why != NULL)
        qm__debug("%s: %s", resource, why->message);
}

bool
qm__task_check(const char *resource, GError **error)
{
    const qm_access last = qm__access_load(resource);
    g_auto(qm_local) note = {0};
    g_autofree char *vault = NULL;
    int64_t began = qm__now();
    qm_access now = {0};
    bool same;

    if (qm__local_find(resource, &vault, NULL) && vault != NULL &&
        qm__local_read(vault, &note, NULL) &&
        (qm__vm_started(note.uuid) != 0 || qm__guest_is_in_transit(&note)))
        now.loss = qm__disks_loss(&note, vault, &now.silent, &now.server);
    if (now.loss != QM_LOSS_NONE ||
        (note.generation != 0 && qm__vm_started(note.uuid) != 0))
        now.generation = note.generation;
    else
        check_takeover(resource, &now);
    now.checked_at = qm__now();
    same = now.loss == last.loss && now.reachable == last.reachable;
    now.since = same && now.generation == last.generation && last.since != 0 &&
                        now.checked_at - last.checked_at <= QM_CHECK_VALID
                    ? last.since
                : now.loss != QM_LOSS_NONE ? began
                                           : now.checked_at;
    if (now.generation != 0 || now.reachable)
        qm__loss_record(resource, now.loss == QM_LOSS_FENCEABLE);
    if (!qm__access_save(resource, &now, error))
        return false;
    if (!same)
        qm__reconcile_request();
    return true;
}

/* After a failure, the task's lock delays the next attempt. */
bool
qm__task_migrate(const char *resource, GError **error)
{
    const qm_move_request request = {.vm = resource, .only_migrate = true};
    g_auto(qm_move_result) result = {0};

    qm__notice("%s: migrating it, so that this node can be fenced for the "
               "failover of VMs that have lost their storage",
               resource);
    if (qm__op_move(&context, &request, &result, error))
        return true;
    g_usleep(MIGRATE_AGAIN);
    return false;
}

static bool
recover_worker(const char *resource, GError **error)
{
    g_auto(GStrv) dead = qm__dead_workers();
    g_autoptr(qm_config) config = NULL;
    g_autoptr(qm_engine) e = NULL;

    if (!qm__strv_has(dead, resource))
        return true;
    if (!qm__cluster_config(resource, qm__deadline_in(QM_PASS_CALL), &config,
                            error))
        return false;
    e = new_engine(config, "cleanup", resource);
    return qm__engine_open(e, error) && qm__dead_worker_clean_up(e, error);
}

bool
qm__task_finish(const char *resource, GError **error)
{
    qm__notice(
        "%s: recovering from an interrupted protect, vault move or migration",
        resource);
    return qm__protect_recover(&context, resource, error) &&
           qm__vault_move_recover(&context, resource, error) &&
           recover_worker(resource, error);
}

bool
qm__pass_start_task(qm_task task, const qm_pass_vm *vm, GError **error)
{
    const qm_params *params = qm__config_params(vm->config);
    const char *const settings[] = {
        PARAMETER "vault", vm->wait != NULL ? vm->wait->vault : params->vault,
        PARAMETER "hypervisor",
        vm->wait != NULL ? vm->wait->hypervisor : params->hypervisor, NULL};

    return qm__task_start(task, vm->view.resource, settings) ||
           qm__fail(error, QM_ERROR_IO, "no process could be started");
}
