/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The steps of an action that concern the VM's disks.  Each is passed to every
 * fencing method; the rest of the engine does not know which ones apply.
 */
#include "config.h"
#include "base/fail.h"
#include "base/crash.h"
#include "engine/integrity/disk-fingerprints.h"
#include "fencing.h"

/* Disks are acquired in this order, and released in the reverse one. */
static const qm_fencing_ops *const methods[] = {
    &qm__fencing_gate,
    &qm__fencing_attached,
    &qm__fencing_rbd,
    &qm__fencing_file,
};

#define STEP(name) offsetof(qm_fencing_ops, name)

bool
qm__fencing_right(void *engine, GError **error)
{
    qm_engine *e = engine;
    const qm_node *self = qm__cluster_self(e->cluster);
    qm_record now;

    if (!qm_vault_read_record(e->vault, &now, error))
        return false;
    if (now.generation == e->record.generation &&
        qm_lifecycle_owner(&now, self, false) == QM_OWNER_SELF)
        return true;
    return qm__fail(error, QM_ERROR_REFUSED,
                    "cannot reserve the disk: VM %s is %s%s%s",
                    qm_vault_get_info(e->vault)->name, qm_state_name(now.state),
                    now.owner.name[0] != '\0' ? " on " : "", now.owner.name);
}

static bool
run_step(qm_engine *e, size_t offset, int64_t deadline, GError **error)
{
    if (!qm__engine_need_xml(e, error))
        return false;
    for (size_t i = 0; i < G_N_ELEMENTS(methods); i++) {
        qm_fencing_step *step =
            G_STRUCT_MEMBER(qm_fencing_step *, methods[i], offset);

        if (step != NULL && !step(e, deadline, error))
            return false;
    }
    return true;
}

bool
qm__disks_standby(qm_engine *e, int64_t deadline, GError **error)
{
    if (!run_step(e, STEP(prepare), deadline, error))
        return false;
    QM_CRASH_POINT("gates-started");
    return true;
}

bool
qm__disks_check_identity(qm_engine *e, int64_t deadline, GError **error)
{
    return run_step(e, STEP(identify), deadline, error);
}

bool
qm__disks_acquire(qm_engine *e, bool hold, int64_t deadline, GError **error)
{
    for (size_t i = 0; i < G_N_ELEMENTS(methods); i++)
        if (methods[i]->acquire != NULL &&
            !methods[i]->acquire(e, hold, deadline, error))
            return false;
    QM_CRASH_POINT("disks-acquired");
    return true;
}

/* Each method gets the time of one call. */
bool
qm__disks_rehearse(qm_engine *e, GError **error)
{
    for (size_t i = 0; i < G_N_ELEMENTS(methods); i++)
        if (methods[i]->rehearse != NULL &&
            !methods[i]->rehearse(e, qm__engine_call(e, e->t.end), error))
            return false;
    return true;
}

void
qm__disks_changed(qm_engine *e)
{
    (void) run_step(e, STEP(changed), qm__engine_call(e, e->t.end), NULL);
}

bool
qm__disks_hand_back(qm_engine *e, GError **error)
{
    return run_step(e, STEP(hand_back), qm__engine_storage(e), error);
}

bool
qm__disks_hand_over(qm_engine *e, GError **error)
{
    return run_step(e, STEP(hand_over), qm__engine_call(e, e->t.work), error);
}

bool
qm__disks_need_pause(qm_engine *e)
{
    for (size_t i = 0; i < G_N_ELEMENTS(methods); i++)
        if (methods[i]->needs_pause != NULL && methods[i]->needs_pause(e))
            return true;
    return false;
}

bool
qm__disks_started(qm_engine *e, int64_t deadline, GError **error)
{
    return run_step(e, STEP(started), deadline, error);
}

bool
qm__disks_open(qm_engine *e, int64_t deadline, GError **error)
{
    if (!run_step(e, STEP(allow_writes), deadline, error))
        return false;
    QM_CRASH_POINT("disks-opened");
    return true;
}

bool
qm__disks_drain(qm_engine *e, int64_t deadline, GError **error)
{
    if (!run_step(e, STEP(drain), deadline, error))
        return false;
    QM_CRASH_POINT("disks-drained");
    return true;
}

bool
qm__disks_mend(qm_engine *e, int64_t deadline, GError **error)
{
    return run_step(e, STEP(repair), deadline, error);
}

bool
qm__disks_await(qm_engine *e, int64_t deadline, GError **error)
{
    return run_step(e, STEP(await), deadline, error);
}

bool
qm__disks_check(qm_engine *e, uint64_t generation, int64_t deadline,
                GError **error)
{
    if (!qm__engine_need_xml(e, error))
        return false;
    for (size_t i = 0; i < G_N_ELEMENTS(methods); i++)
        if (methods[i]->check != NULL &&
            !methods[i]->check(e, generation, deadline, error))
            return false;
    return true;
}

char *
qm__disks_trouble(qm_engine *e, int64_t deadline)
{
    g_autoptr(GString) text = g_string_new(NULL);

    if (!qm__engine_need_xml(e, NULL))
        return NULL;
    for (size_t i = 0; i < G_N_ELEMENTS(methods); i++)
        if (methods[i]->describe_errors != NULL)
            methods[i]->describe_errors(e, deadline, text);
    return text->len > 0 ? g_string_free(g_steal_pointer(&text), FALSE) : NULL;
}

void
qm__disks_kill_stale(qm_engine *e)
{
    for (size_t i = 0; i < G_N_ELEMENTS(methods); i++)
        if (methods[i]->kill_stale != NULL)
            methods[i]->kill_stale(e);
}

void
qm__disks_stop(qm_engine *e, int64_t deadline)
{
    if (e->record.state == QM_STATE_SAVED)
        qm__fingerprint_collect(e, deadline);
    for (size_t i = G_N_ELEMENTS(methods); i-- > 0;)
        if (methods[i]->release != NULL)
            methods[i]->release(e, deadline);
}
