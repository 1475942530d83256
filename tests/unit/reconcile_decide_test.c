/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* The reconciler's decisions. */
#include "config.h"
#include "node/reconcile/decide.h"
#include "unit.h"

#define T0 (5000 * QM_S)

static void
decide(qm_node_view *node, qm_vm_view *a, qm_vm_view *b)
{
    g_autoptr(GPtrArray) vms = g_ptr_array_new();

    g_ptr_array_add(vms, a);
    if (b != NULL)
        g_ptr_array_add(vms, b);
    node->vms = vms;
    qm__reconcile_decide(node);
}

/* Seconds; -1: not within an hour. */
static int
until_retry(qm_node_view *node, qm_vm_view *vm)
{
    for (int s = 0; s < 3600; s++, node->now += QM_S) {
        vm->storage.checked_at = node->now;
        decide(node, vm, NULL);
        if (vm->changes & QM_DO_RETRY_START)
            return s;
    }
    return -1;
}

static const qm_vm_view down = {
    .calm = true, .wanted = true, .failed = QM_FAILED_OTHER};

static void
retries_back_off(void **state)
{
    static const int blind[] = {60, 120, 240, 480, 600, 600};
    static const int outage[] = {1, 15, 30, 60, 120, 240, 480, 600, 600};
    qm_node_view node = {.now = T0, .idle = true};
    qm_vm_view vm = down;

    for (size_t i = 0; i < G_N_ELEMENTS(blind); i++)
        assert_int_equal(until_retry(&node, &vm), blind[i]);
    node.now += 3600 * QM_S; /* another incident */
    vm.failed = QM_FAILED_OUTAGE;
    vm.storage.reachable = true;
    for (size_t i = 0; i < G_N_ELEMENTS(outage); i++)
        assert_int_equal(until_retry(&node, &vm), outage[i]);
}

static void
retries_wait(void **state)
{
    qm_node_view node = {.now = T0};
    qm_vm_view vms[] = {down, down, down, down, down}, busy = down;

    assert_int_equal(until_retry(&node, &busy), -1);
    node.idle = true;
    vms[0].calm = false;
    vms[1].wanted = false;
    vms[2].failed = vms[3].failed = QM_FAILED_OUTAGE;
    vms[3].storage = (qm_access){.reachable = true, .changing = true};
    vms[4].active = vms[4].obstacle = true;
    for (size_t i = 0; i < G_N_ELEMENTS(vms); i++)
        assert_int_equal(until_retry(&node, &vms[i]), -1);
    vms[4].obstacle = false;
    assert_int_equal(until_retry(&node, &vms[4]), 0);
}

static void
reboot_is_finished_after_its_stop(void **state)
{
    qm_node_view node = {.now = T0, .idle = true};
    qm_vm_view vm = {.rebooting = true, .calm = true, .active = true};

    for (int s = 0; s <= 615; s++, node.now += QM_S) {
        vm.active = s < 600;
        decide(&node, &vm, NULL);
        assert_int_equal(vm.changes, s == 615 ? QM_DO_END_REBOOT : 0);
    }
}

static void
interrupted_command_delays_no_failover(void **state)
{
    for (int active = 0; active <= 1; active++) {
        qm_node_view node = {.now = T0, .idle = true};
        qm_vm_view vm = {.abandoned = true, .wanted = true, .active = active};

        decide(&node, &vm, NULL);
        assert_int_equal(vm.changes, active ? 0 : QM_DO_FINISH);
    }
}

static void
protect_has_time_to_remove_its_duplicate(void **state)
{
    qm_node_view node = {.now = T0, .idle = true};
    qm_vm_view managed = {.duplicate = true, .abandoned = true, .calm = true};
    qm_vm_view guarded = {.duplicate = true, .abandoned = true};

    for (int s = 0; s <= 2; s++, node.now += QM_S) {
        decide(&node, &managed, &guarded);
        assert_int_equal(managed.changes, QM_DO_DEDUPLICATE);
        assert_int_equal(guarded.changes, s == 2 ? QM_DO_DEDUPLICATE : 0);
    }
}

static void
interrupted_command_is_retried_every_minute(void **state)
{
    qm_node_view node = {.now = T0, .idle = true};
    qm_vm_view vm = {.abandoned = true, .wanted = true, .active = true};
    int attempts = 0;

    for (int s = 0; s < 640; s++, node.now += QM_S) {
        decide(&node, &vm, NULL);
        attempts += vm.changes == QM_DO_FINISH;
    }
    assert_int_equal(attempts, 10);
}

/* The VM migrates from second 30 to 100, and the DC is busy from 160 to 165. */
static void
move_is_finished_after_a_quiet_minute(void **state)
{
    qm_node_view node = {.now = T0};
    qm_vm_view vm = {.moving = true, .active = true}, other = vm;

    for (int s = 0; s <= 165; s++, node.now += QM_S) {
        vm.calm = s < 30 || s >= 100;
        other.calm = s >= 120;
        node.idle = s < 160 || s == 165;
        decide(&node, &vm, &other);
        assert_int_equal(vm.changes, s == 165 ? QM_DO_END_MOVE : 0);
        assert_int_equal(other.changes, 0);
    }
}

static qm_vm_view
lost(qm_loss loss)
{
    return (qm_vm_view){
        .resource = "a",
        .here = true,
        .fails_over = true,
        .has_destination = true,
        .delay = 120 * QM_S,
        .storage = {.loss = loss, .checked_at = T0, .since = T0 - 120 * QM_S}};
}

static void
failover_needs_every_condition(void **state)
{
    for (qm_loss loss = QM_LOSS_FENCEABLE; loss <= QM_LOSS_UNFENCED; loss++)
        for (int missing = 0; missing <= 6; missing++) {
            qm_node_view node = {.now = T0 + (missing == 1) * 41 * QM_S};
            qm_vm_view vm = lost(loss);

            vm.here = missing != 2;
            vm.fails_over = missing != 3;
            vm.has_destination = missing != 4;
            vm.delay += missing == 5;
            vm.server_is_back = missing == 6;
            decide(&node, &vm, NULL);
            assert_int_equal((vm.changes & QM_DO_POWER_OFF) != 0,
                             missing == 0 && loss == QM_LOSS_FENCEABLE);
            assert_int_equal(node.fence != QM_FENCE_NO,
                             missing == 0 && loss == QM_LOSS_UNFENCED);
        }
}

static void
neighbors_leave_first(void **state)
{
    qm_vm_view vm = lost(QM_LOSS_UNFENCED), neighbor = {.here = true};
    qm_node_view node = {.now = T0, .fence_obstacle = "quorum"};

    decide(&node, &vm, &neighbor);
    assert_int_equal(neighbor.changes, 0);
    node.fence_obstacle = NULL;
    decide(&node, &vm, &neighbor);
    assert_int_equal(neighbor.changes, QM_DO_MIGRATE);
    assert_int_equal(node.fence, QM_FENCE_NO);
}

static void
one_node_is_fenced_at_a_time(void **state)
{
    static const struct {
        bool lost, idle;
        qm_rival rival;
        qm_fence fence;
    } passes[] = {
        {true, true, QM_RIVAL_YIELDS, QM_FENCE_NO},
        {true, true, QM_RIVAL_NONE, QM_FENCE_ANNOUNCED},
        {true, true, QM_RIVAL_FIRST, QM_FENCE_NO},
        {true, true, QM_RIVAL_NONE, QM_FENCE_ANNOUNCED},
        {true, true, QM_RIVAL_YIELDS, QM_FENCE_ANNOUNCED},
        {true, true, QM_RIVAL_NONE, QM_FENCE_REQUESTED},
        {false, true, QM_RIVAL_NONE, QM_FENCE_ANNOUNCED},
        {true, false, QM_RIVAL_FIRST, QM_FENCE_ANNOUNCED},
        {false, false, QM_RIVAL_NONE, QM_FENCE_ANNOUNCED},
        {false, true, QM_RIVAL_NONE, QM_FENCE_NO},
    };
    qm_node_view node = {.now = T0};

    for (size_t i = 0; i < G_N_ELEMENTS(passes); i++) {
        qm_vm_view vm = lost(passes[i].lost ? QM_LOSS_UNFENCED : QM_LOSS_NONE);

        node.idle = passes[i].idle;
        node.rival = passes[i].rival;
        decide(&node, &vm, NULL);
        if (node.fence != passes[i].fence)
            fail_msg("pass %zu", i);
    }
}

static void
only_balancing_waits_for_an_idle_cluster(void **state)
{
    const unsigned both = QM_EVACUATION | QM_BALANCING;
    qm_node_view node = {.now = T0, .migrations = both};
    qm_vm_view vm = {.resource = "web"};

    decide(&node, &vm, NULL);
    assert_int_equal(node.migrations, QM_EVACUATION);
    assert_in_range(node.next_s, 1, 10);
    node = (qm_node_view){.now = T0, .migrations = both, .idle = true};
    decide(&node, &vm, NULL);
    assert_int_equal(node.migrations, both);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(retries_back_off),
        cmocka_unit_test(retries_wait),
        cmocka_unit_test(reboot_is_finished_after_its_stop),
        cmocka_unit_test(interrupted_command_delays_no_failover),
        cmocka_unit_test(protect_has_time_to_remove_its_duplicate),
        cmocka_unit_test(interrupted_command_is_retried_every_minute),
        cmocka_unit_test(move_is_finished_after_a_quiet_minute),
        cmocka_unit_test(failover_needs_every_condition),
        cmocka_unit_test(neighbors_leave_first),
        cmocka_unit_test(one_node_is_fenced_at_a_time),
        cmocka_unit_test(only_balancing_waits_for_an_idle_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
