/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include <libvirt/virterror.h>
#include "base/fail.h"
#include "base/proc.h"
#include "agent-reply.h"
#include "base/timeouts.h"
#include "vm-internal.h"
#include "vm-load.h"

#define POLL_EVERY (50 * QM_MS)
#define VCPUS_MAX  4096
#define RATE_MAX   (INT64_C(1) << 30) /* MiB/s */

static bool
ask(qm_vm *vm, const char *command, int64_t deadline, char **ret_reply,
    GError **error)
{
    static const qm__vm_op op = {"measuring its load", qm__vm_run_monitor, 0};

    return qm__vm_query(vm, &op, command, deadline, ret_reply, NULL, error);
}

static bool
unexpected(const qm_vm *vm, const char *reply, GError **error)
{
    return qm__fail(error, QM_ERROR_UNSUPPORTED,
                    "domain %s: measuring its load: QEMU answers %.200s",
                    vm->uuid_text, reply);
}

/* --- dirty rate ---------------------------------------------------------- */

bool
qm__vm_sample_begin(qm_vm *vm, unsigned seconds, int64_t deadline,
                    GError **error)
{
    g_autofree char *command = g_strdup_printf(
        "{\"execute\":\"calc-dirty-rate\",\"arguments\":{\"calc-time\":%u}}",
        seconds);
    g_autoptr(JsonParser) parser = json_parser_new();
    g_autofree char *reply = NULL;

    return ask(vm, command, deadline, &reply, error) &&
           (qm__reply_result(parser, reply) != NULL ||
            unexpected(vm, reply, error));
}

bool
qm__vm_sample_result(qm_vm *vm, int64_t deadline, uint64_t *ret_rate,
                     GError **error)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    g_autofree char *reply = NULL;
    JsonNode *result, *value;
    gint64 rate;

    if (!ask(vm, "{\"execute\":\"query-dirty-rate\"}", deadline, &reply, error))
        return false;
    result = qm__reply_result(parser, reply);
    if (result == NULL)
        return unexpected(vm, reply, error);
    if (strcmp(qm__json_text_of(result, "status"), "measured") != 0)
        return qm__fail(error, QM_ERROR_BUSY,
                        "domain %s: its dirty rate is still being measured",
                        vm->uuid_text);
    /* -1 for a guest with less than 128 MiB. */
    value = qm__json_typed(result, "dirty-rate", G_TYPE_INT64);
    rate = value != NULL ? json_node_get_int(value) : -1;
    if (rate < 0 || rate > RATE_MAX)
        return unexpected(vm, reply, error);
    *ret_rate = (uint64_t) rate << 20;
    return true;
}

bool
qm__vm_dirty_rate(qm_vm *vm, int64_t deadline, uint64_t *ret_rate,
                  GError **error)
{
    GError *why = NULL;

    if (!qm__vm_sample_begin(vm, 1, deadline, error))
        return false;
    g_usleep(QM_S);
    while (!qm__vm_sample_result(vm, deadline, ret_rate, &why)) {
        if (!g_error_matches(why, QM_ERROR, QM_ERROR_BUSY) ||
            qm__passed(deadline))
            return qm__propagate(error, &why);
        g_clear_error(&why);
        g_usleep(POLL_EVERY);
    }
    return true;
}

/* --- the process --------------------------------------------------------- */

/* QEMU marks the mappings of guest memory "do not copy on fork". */
static uint64_t
sum_guest_mappings(FILE *smaps)
{
    static const char *const keys[] = {
        "Rss:", "Swap:", "Shared_Hugetlb:", "Private_Hugetlb:"};
    uint64_t all = 0, mapping = 0; /* KiB */
    char line[256];

    while (fgets(line, sizeof line, smaps) != NULL) {
        for (size_t i = 0; i < G_N_ELEMENTS(keys); i++)
            if (g_str_has_prefix(line, keys[i]))
                mapping += g_ascii_strtoull(line + strlen(keys[i]), NULL, 10);
        if (g_str_has_prefix(line, "VmFlags:")) {
            all += strstr(line, " dc") != NULL ? mapping : 0;
            mapping = 0;
        }
    }
    return all << 10;
}

uint64_t
qm__vm_touched_memory(qm_vm *vm)
{
    g_autofree char *text = NULL;
    uint64_t bytes;
    FILE *smaps;
    pid_t pid;

    if (!qm__vm_is_near(vm) || !qm__vm_process(vm->uuid_text, &pid, NULL))
        return UINT64_MAX;
    text = qm__read_text("/proc/%d/smaps", (int) pid);
    smaps = text != NULL ? fmemopen(text, strlen(text), "r") : NULL;
    if (smaps == NULL)
        return UINT64_MAX;
    bytes = sum_guest_mappings(smaps);
    (void) fclose(smaps); /* only read */
    return bytes != 0 ? bytes : UINT64_MAX;
}

static bool
run_control(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    virDomainControlInfo info;

    if (virDomainGetControlInfo(args->domain, &info, 0) != 0)
        return virGetLastErrorCode() == VIR_ERR_OPERATION_INVALID; /* is off */
    *(qm_launch *) args->data =
        info.state == VIR_DOMAIN_CONTROL_OK         ? QM_LAUNCH_IDLE
        : info.state == VIR_DOMAIN_CONTROL_OCCUPIED ? QM_LAUNCH_TALKS
                                                    : QM_LAUNCH_BUSY;
    return true;
}

qm_launch
qm__vm_launch(qm_vm *vm, int64_t deadline)
{
    static const qm__vm_op op = {"querying its monitor's state", run_control,
                                 QM_CALL_IF_DOMAIN};
    qm_launch launch;

    return qm__vm_query(vm, &op, NULL, deadline, NULL, QM_VM_OUT(&launch), NULL)
               ? launch
               : QM_LAUNCH_BUSY;
}

/* --- vCPUs --------------------------------------------------------------- */

/* An emulator may run all vCPUs on one thread. */
static void
read_threads(const char *reply, GArray *threads)
{
    g_autoptr(JsonNode) root = json_from_string(reply, NULL);
    JsonNode *cpus = qm__json_member(root, "return"), *cpu;
    pid_t last = 0;

    for (guint i = 0;
         i < VCPUS_MAX && (cpu = qm__json_element(cpus, i)) != NULL; i++) {
        pid_t id = (pid_t) qm__json_number_of(cpu, "thread-id");

        if (id != last)
            g_array_append_val(threads, id);
        last = id;
    }
}

bool
qm__vm_throttle(qm_vm *vm, int64_t deadline, qm_throttle **ret, GError **error)
{
    g_autoptr(GArray) threads = g_array_new(FALSE, FALSE, sizeof(pid_t));
    g_autofree char *reply = NULL;
    pid_t pid = 0;

    if (qm__vm_is_near(vm) && !qm__vm_process(vm->uuid_text, &pid, error))
        return false;
    if (pid == 0)
        return qm__fail(error, QM_ERROR_UNSUPPORTED,
                        "domain %s: its QEMU does not run on this host",
                        vm->uuid_text);
    if (!ask(vm, "{\"execute\":\"query-cpus-fast\"}", deadline, &reply, error))
        return false;
    read_threads(reply, threads);
    return (threads->len > 0 || unexpected(vm, reply, error)) &&
           qm__throttle_new(pid, &g_array_index(threads, pid_t, 0),
                            threads->len, ret, error);
}
