/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A live save from the outside: may it be done, how far is it, for how long
 * may it pause the guest at its end.
 */
#include "config.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <json-glib/json-glib.h>
#include <libvirt/libvirt-qemu.h>
#include <libvirt/virterror.h>
#include "agent-reply.h"
#include "vm-internal.h"
#include "base/timeouts.h"

/* QEMU's emulator regularly loses dirty pages in the fast path of its dirty
 * bitmap, which it takes for memory in whole units of BITMAP_UNIT.  9.0 fixed
 * that, but only for the first memory backend: NUMA nodes and DIMMs have more.
 *
 * libvirt rounds memory up to MiB, so only a test guest that overrides QEMU's
 * command line gets the slow path.  That can lose a page, too, but rarely. */
#define FIXED_VERSION UINT64_C(9000000) /* as libvirt counts: 9.0.0 */
#define BITMAP_UNIT   (256 * 1024)      /* bytes */

/* --- progress ------------------------------------------------------------ */

static uint64_t
get(virTypedParameterPtr params, int n, const char *name)
{
    unsigned long long value = 0;

    if (virTypedParamsGetULLong(params, n, name, &value) != 1)
        return 0;
    return value;
}

/* In µs. */
static int64_t
get_ms(virTypedParameterPtr params, int n, const char *name)
{
    return (int64_t) MIN(get(params, n, name), (uint64_t) G_MAXINT32) * QM_MS;
}

static void
read_progress(int type, virTypedParameterPtr params, int n,
              qm_vm_progress *ret_progress)
{
    uint64_t page = get(params, n, VIR_DOMAIN_JOB_MEMORY_PAGE_SIZE);
    uint64_t pages = get(params, n, VIR_DOMAIN_JOB_MEMORY_DIRTY_RATE);

    ret_progress->active =
        type == VIR_DOMAIN_JOB_BOUNDED || type == VIR_DOMAIN_JOB_UNBOUNDED;
    ret_progress->total = get(params, n, VIR_DOMAIN_JOB_MEMORY_TOTAL);
    ret_progress->processed = get(params, n, VIR_DOMAIN_JOB_MEMORY_PROCESSED);
    ret_progress->remaining = get(params, n, VIR_DOMAIN_JOB_MEMORY_REMAINING);
    ret_progress->rate = get(params, n, VIR_DOMAIN_JOB_MEMORY_BPS);
    ret_progress->iteration = get(params, n, VIR_DOMAIN_JOB_MEMORY_ITERATION);
    ret_progress->dirty_rate = pages * (page != 0 ? page : 4096);
    ret_progress->elapsed = get_ms(params, n, VIR_DOMAIN_JOB_TIME_ELAPSED);
}

static bool
run_progress(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    virTypedParameterPtr params = NULL;
    int type = VIR_DOMAIN_JOB_NONE, n = 0;

    if (virDomainGetJobStats(args->domain, &type, &params, &n, 0) < 0)
        return false;
    read_progress(type, params, n, args->data);
    virTypedParamsFree(params, n);
    return true;
}

bool
qm__vm_progress(qm_vm *vm, int64_t deadline, qm_vm_progress *ret_progress,
                GError **error)
{
    static const qm__vm_op op = {"querying its progress", run_progress,
                                 QM_CALL_DOMAIN};

    return qm__vm_query(vm, &op, NULL, deadline, NULL, QM_VM_OUT(ret_progress),
                        error);
}

/* --- its end: how fast, how long a pause --------------------------------- */

static bool
run_set_downtime(qm_vm *vm, virConnectPtr conn, qm__vm_args *args,
                 GError **error)
{
    const unsigned *ms = args->data;

    return virDomainMigrateSetMaxDowntime(args->domain, *ms, 0) == 0;
}

bool
qm__vm_set_downtime(qm_vm *vm, unsigned ms, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"setting its maximum downtime",
                                 run_set_downtime, QM_CALL_DOMAIN};

    return qm__vm_call(vm, &op, NULL, deadline, NULL, QM_VM_IN(&ms), error);
}

/* libvirt counts it in MiB/s, and refuses more than QEMU can count in bytes. */
#define SPEED_UNIT (UINT64_C(1) << 20)
#define SPEED_MAX  ((unsigned long) (INT64_MAX / (INT64_C(1) << 20)))

static bool
run_set_speed(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    unsigned long speed = *(uint64_t *) args->data / SPEED_UNIT;

    if (speed == 0 || speed > SPEED_MAX)
        speed = SPEED_MAX;
    return virDomainMigrateSetMaxSpeed(args->domain, speed, 0) == 0;
}

bool
qm__vm_set_speed(qm_vm *vm, uint64_t speed, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"setting its bandwidth limit", run_set_speed,
                                 QM_CALL_DOMAIN};

    return qm__vm_call(vm, &op, NULL, deadline, NULL, QM_VM_IN(&speed), error);
}

/* Any query of QEMU waits for that job; this is the cheapest. */
static bool
run_await_incoming(qm_vm *vm, virConnectPtr conn, qm__vm_args *args,
                   GError **error)
{
    unsigned long long ms;

    return virDomainMigrateGetMaxDowntime(args->domain, &ms, 0) == 0;
}

void
qm__vm_await_incoming(qm_vm *vm, int64_t deadline)
{
    static const qm__vm_op op = {"waiting for its migration",
                                 run_await_incoming, QM_CALL_DOMAIN};

    (void) qm__vm_query(vm, &op, NULL, deadline, NULL, NULL, NULL);
}

typedef struct {
    int64_t elapsed, downtime; /* µs */
} job_times;

static bool
run_pause(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    virTypedParameterPtr params = NULL;
    int type = VIR_DOMAIN_JOB_NONE, n = 0;
    job_times *times = args->data;

    if (virDomainGetJobStats(args->domain, &type, &params, &n,
                             VIR_DOMAIN_JOB_STATS_COMPLETED |
                                 VIR_DOMAIN_JOB_STATS_KEEP_COMPLETED) < 0)
        return false;
    times->elapsed = get_ms(params, n, VIR_DOMAIN_JOB_TIME_ELAPSED);
    times->downtime = get_ms(params, n, VIR_DOMAIN_JOB_DOWNTIME);
    virTypedParamsFree(params, n);
    return true;
}

bool
qm__vm_pause(qm_vm *vm, int64_t deadline, int64_t *ret_elapsed,
             int64_t *ret_downtime)
{
    static const qm__vm_op op = {"querying its downtime", run_pause,
                                 QM_CALL_DOMAIN};
    job_times times;

    if (!qm__vm_query(vm, &op, NULL, deadline, NULL, QM_VM_OUT(&times), NULL))
        return false;
    *ret_elapsed = times.elapsed;
    *ret_downtime = times.downtime;
    return times.downtime > 0;
}

/* --- may it be done? ----------------------------------------------------- */

/* 0: not understood. */
static uint64_t
base_memory(const char *reply)
{
    g_autoptr(JsonParser) parser = json_parser_new();

    return (uint64_t) qm__json_number_of(qm__reply_result(parser, reply),
                                         "base-memory");
}

uint64_t
qm__vm_version(const char *reply)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    JsonNode *qemu = qm__json_member(qm__reply_result(parser, reply), "qemu");

    return (uint64_t) (qm__json_number_of(qemu, "major") * 1000000 +
                       qm__json_number_of(qemu, "minor") * 1000 +
                       qm__json_number_of(qemu, "micro"));
}

static bool
has_one_backend(const char *reply)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    JsonNode *list = qm__reply_value(parser, reply, JSON_TYPE_ARRAY);

    return qm__json_element(list, 0) != NULL &&
           qm__json_element(list, 1) == NULL;
}

char *
qm__vm_live_hazard(const char *about, const char *backends, const char *sizes)
{
    uint64_t version = qm__vm_version(about);
    bool fixed = version >= FIXED_VERSION;

    if ((fixed && has_one_backend(backends)) ||
        base_memory(sizes) % BITMAP_UNIT != 0)
        return NULL;
    return g_strdup_printf("QEMU %" PRIu64 ".%" PRIu64
                           " without KVM loses memory in a live save %s",
                           version / 1000000, version / 1000 % 1000,
                           fixed ? "of a guest with NUMA nodes or DIMMs"
                                 : "(fixed in 9.0)");
}

/* The one that runs the guest: another may have been installed since. */
bool
qm__vm_check_live(qm_vm *vm, bool emulated, int64_t deadline, char **ret_why,
                  GError **error)
{
    static const qm__vm_op ask = {"querying its QEMU", qm__vm_run_monitor, 0};
    g_autofree char *about = NULL, *backends = NULL, *sizes = NULL;

    *ret_why = NULL;
    if (!emulated)
        return true;
    if (!qm__vm_query(vm, &ask, "{\"execute\":\"query-version\"}", deadline,
                      &about, NULL, error) ||
        !qm__vm_query(vm, &ask, "{\"execute\":\"query-memdev\"}", deadline,
                      &backends, NULL, error) ||
        !qm__vm_query(vm, &ask, "{\"execute\":\"query-memory-size-summary\"}",
                      deadline, &sizes, NULL, error))
        return false;
    *ret_why = qm__vm_live_hazard(about, backends, sizes);
    return true;
}
