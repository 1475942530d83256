/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The pause during a renewal of lost locks is never taken for an
 * administrator's, and an administrator's never for ours.
 */
#include "config.h"
#include "scratch_dir.h"
#include "engine/fencing/fencing.h"
#include "virt/qemu-locks.h"
#include "virt/remote-disks.h"
#include "virt/vm-states.h"

static const uint8_t uuid[QM_UUID_LEN] = {0xb2};
static qm_engine engine = {.record.state = QM_STATE_RUNNING};
static qm_vm_state guest;
static bool hangs;

typeof(qm__engine_uuid) __wrap_qm__engine_uuid;
typeof(qm__cluster_quorate) __wrap_qm__cluster_quorate;
typeof(qm__vault_acquired) __wrap_qm__vault_acquired;
typeof(qm__fencing_right) __wrap_qm__fencing_right;
typeof(qm__qemu_locks_find_lost) __wrap_qm__qemu_locks_find_lost;
typeof(qm__qemu_locks_renew) __wrap_qm__qemu_locks_renew;
typeof(qm__vm_remote_disks) __wrap_qm__vm_remote_disks;
typeof(qm__vm_get_state) __wrap_qm__vm_get_state;
typeof(qm__vm_wake) __wrap_qm__vm_wake;
typeof(qm__vm_suspend) __wrap_qm__vm_suspend;
typeof(qm__vm_resume) __wrap_qm__vm_resume;
typeof(qm__disks_all_gated) __wrap_qm__disks_all_gated;

const uint8_t *
__wrap_qm__engine_uuid(const qm_engine *e)
{
    return uuid;
}

bool
__wrap_qm__cluster_quorate(qm_cluster *c, bool *ret, GError **error)
{
    *ret = true;
    return true;
}

bool
__wrap_qm__vault_acquired(qm_vault *v)
{
    return true;
}

bool
__wrap_qm__fencing_right(void *e, GError **error)
{
    return true;
}

bool
__wrap_qm__qemu_locks_find_lost(qm_vm *vm, GPtrArray **ret, GError **error)
{
    *ret = g_ptr_array_new();
    g_ptr_array_add(*ret, NULL);
    return true;
}

bool
__wrap_qm__qemu_locks_renew(const GPtrArray *lost, GError **error)
{
    assert_int_equal(guest, QM_VM_PAUSED);
    if (hangs)
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT, "the server hangs");
    return !hangs;
}

bool
__wrap_qm__vm_remote_disks(qm_vm *vm, int64_t deadline, qm_remote_disks *ret,
                           GError **error)
{
    *ret = (qm_remote_disks){0};
    return true;
}

bool
__wrap_qm__vm_get_state(qm_vm *vm, int64_t deadline, qm_vm_state *ret,
                        GError **error)
{
    *ret = guest;
    return true;
}

bool
__wrap_qm__vm_wake(qm_vm *vm, int64_t deadline, GError **error)
{
    return true;
}

bool
__wrap_qm__vm_suspend(qm_vm *vm, int64_t deadline, GError **error)
{
    guest = QM_VM_PAUSED;
    return true;
}

bool
__wrap_qm__vm_resume(qm_vm *vm, int64_t deadline, GError **error)
{
    guest = QM_VM_RUNNING;
    return true;
}

bool
__wrap_qm__disks_all_gated(const qm_engine *e)
{
    return false;
}

static void
renew(qm_vm_state before, bool server_hangs)
{
    guest = before;
    hangs = server_hangs;
    assert_int_equal(qm__fencing_file.repair(&engine, INT64_MAX, NULL), !hangs);
}

static bool
is_paused_by_administrator(void)
{
    bool suspended;

    assert_int_equal(guest, QM_VM_PAUSED);
    CHECK_OK(qm__engine_see_pause(&engine, &suspended, &err));
    return suspended;
}

static void
interrupted(void **state)
{
    renew(QM_VM_RUNNING, true);
    assert_false(is_paused_by_administrator());
    qm__engine_pause_ended(&engine);
}

static void
completed_and_then_paused(void **state)
{
    renew(QM_VM_RUNNING, false);
    assert_int_equal(guest, QM_VM_RUNNING);
    renew(QM_VM_PAUSED, true);
    assert_true(is_paused_by_administrator());
}

static void
during_a_save(void **state)
{
    assert_false(qm__engine_pause_begins(&engine));
    renew(QM_VM_RUNNING, false);
    assert_true(qm__pause_is_ours(uuid));
}

static int
set_up(void **state)
{
    return scratch_enter(state) == 0 && qm__runtime_prepare(uuid, NULL) ? 0
                                                                        : -1;
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(interrupted),
        cmocka_unit_test(completed_and_then_paused),
        cmocka_unit_test(during_a_save),
    };

    return cmocka_run_group_tests(tests, set_up, scratch_leave);
}
