/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What the engine does with a gate that is reconnecting or fenced.
 */
#include "config.h"
#include "unit.h"
#include "base/fail.h"
#include "engine/fencing/fencing.h"
#include "engine/access/iscsi/gate-client.h"

#pragma GCC diagnostic ignored "-Wmissing-prototypes"

static int64_t now = QM_S;
static qm_gate_state gate;

static int64_t
fake_clock(void)
{
    return now;
}

void
__wrap_g_usleep(gulong us)
{
    now += (int64_t) us;
}

const uint8_t *
__wrap_qm__engine_uuid(const qm_engine *e)
{
    return NULL;
}

bool
__wrap_qm__disk_is_direct(const qm_engine *e, const char *target)
{
    return false;
}

/* The answer takes 10 ms. */
bool
__wrap_qm__gate_poll(const uint8_t *uuid, const char *disk, int64_t deadline,
                     qm_gate_status *ret, GError **error)
{
    now += 10 * QM_MS;
    *ret = (qm_gate_status){.state = gate};
    return now <= deadline || qm__fail(error, QM_ERROR_TIMEOUT, "no answer");
}

bool
__wrap_qm__gate_get_status(const uint8_t *uuid, const char *disk,
                           int64_t deadline, qm_gate_status *ret,
                           GError **error)
{
    return __wrap_qm__gate_poll(uuid, disk, deadline, ret, error);
}

bool
__wrap_qm__gate_kill(const uint8_t *uuid, const char *disk, int64_t deadline,
                     GError **error)
{
    fail_msg("a gate that answers was killed");
    return false;
}

static qm_disk vda = {.target = (char *) "vda"};
static qm_domxml dom;
static qm_engine engine = {.dom = &dom, .t.call = 30 * QM_S};

static void
reconnecting_gate_survives_the_deadline(void **state)
{
    gate = QM_GATE_RECONNECTING;
    vda.read_only = false;
    CHECK_FAILS(qm__fencing_gate.await(&engine, now + 5 * QM_S, &err),
                QM_ERROR_TIMEOUT);
}

static void
fenced_read_only_disk_is_an_error(void **state)
{
    vda.read_only = true;
    gate = QM_GATE_STANDBY;
    CHECK_OK(qm__fencing_gate.check(&engine, 1, now + QM_S, &err));
    gate = QM_GATE_FENCED;
    CHECK_FAILS(qm__fencing_gate.check(&engine, 1, now + QM_S, &err),
                QM_ERROR_IO);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reconnecting_gate_survives_the_deadline),
        cmocka_unit_test(fenced_read_only_disk_is_an_error),
    };

    qm__set_clock(fake_clock);
    dom.disks = g_ptr_array_new();
    g_ptr_array_add(dom.disks, &vda);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
