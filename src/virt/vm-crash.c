/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * QEMU's run state shows most crashes; libvirt reports some of them as "paused
 * (unknown)".  A panic without a panic device shows only in the vCPUs: Linux
 * halts the other CPUs with interrupts disabled, switches off its local APIC,
 * and spins.
 *
 * Invariant: a running guest counts as crashed only if no interrupt can reach
 * any of its vCPUs, and it has done no I/O, in every sample of five seconds.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/fail.h"
#include "agent-reply.h"
#include "base/timeouts.h"
#include "vm-crash.h"
#include "vm-internal.h"

#define WHAT "checking it for a crash"

/* Outlasts the moments in which libvirt resets a guest or starts a dump. */
#define CONFIRM_TIME (5 * QM_S)
#define SAMPLE_EVERY (500 * QM_MS)
#define SAMPLE_TIME  (5 * QM_S)
#define HANGS_MS     1000 /* a monitor command that is this old */
#define VCPUS_MAX    4096

#define FLAGS_IF     0x200
#define RESET_VECTOR 0xfff0
#define SPIV_ENABLED 0x100
#define LVT_MASKED   0x10000

/* A sample is its kind, and above that the sum of the guest's I/O counters. */
#define KIND_BITS       8
#define KIND_OF(sample) ((qm_guest_health) ((sample) % (1 << KIND_BITS)))

/* --- QEMU's replies ------------------------------------------------------ */

/* The hexadecimal number after @label. */
static bool
read_field(const char *text, const char *label, uint64_t *ret)
{
    const char *at = text != NULL ? strstr(text, label) : NULL;
    char *end;

    if (at == NULL)
        return false;
    at += strlen(label);
    *ret = g_ascii_strtoull(at, &end, 16);
    return end != at;
}

qm_vcpu_state
qm__vcpu_state(const char *registers)
{
    uint64_t flags, halted, privilege, ip;

    if ((!read_field(registers, " RFL=", &flags) &&
         !read_field(registers, " EFL=", &flags)) ||
        !read_field(registers, " HLT=", &halted) ||
        !read_field(registers, " CPL=", &privilege))
        return QM_VCPU_ALIVE;
    if (flags & FLAGS_IF)
        return !halted && privilege == 0 ? QM_VCPU_IN_KERNEL : QM_VCPU_ALIVE;
    if (!halted)
        return QM_VCPU_ALIVE; /* firmware and early boot run like this */
    return read_field(registers, "EIP=", &ip) && ip == RESET_VECTOR
               ? QM_VCPU_AT_RESET
               : QM_VCPU_STOPPED;
}

/* The legacy PIC's interrupts arrive through LVT0. */
bool
qm__apic_is_off(const char *lapic)
{
    uint64_t spiv, lvt0;

    return read_field(lapic, "\nSPIV", &spiv) && !(spiv & SPIV_ENABLED) &&
           read_field(lapic, "\nLVT0", &lvt0) && (lvt0 & LVT_MASKED);
}

qm_guest_health
qm__crash_of_run_state(const char *status)
{
    static const struct {
        const char *status;
        qm_guest_health crash;
    } states[] = {
        {"guest-panicked", QM_GUEST_PANICKED},
        {"watchdog", QM_GUEST_WATCHDOG},
        {"internal-error", QM_GUEST_INTERNAL_ERROR},
        {"shutdown", QM_GUEST_SHUT_DOWN},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(states); i++)
        if (g_strcmp0(status, states[i].status) == 0)
            return states[i].crash;
    return QM_GUEST_UNKNOWN;
}

/* --- on the worker thread ------------------------------------------------ */

/* The text of "info @topic"; NULL: this QEMU has none. */
static char *
query_vcpu(qm_vm *vm, virDomainPtr domain, unsigned vcpu, const char *topic)
{
    g_autofree char *command =
        g_strdup_printf("{\"execute\":\"human-monitor-command\",\"arguments\":"
                        "{\"command-line\":\"info %s\",\"cpu-index\":%u}}",
                        topic, vcpu);
    g_autofree char *reply = qm__vm_monitor(vm, domain, command, WHAT, NULL);

    return reply != NULL ? g_strcompress(reply) : NULL; /* JSON's \n and \t */
}

static bool
is_dead(qm_vm *vm, virDomainPtr domain, unsigned vcpu)
{
    g_autofree char *registers = query_vcpu(vm, domain, vcpu, "registers");
    g_autofree char *lapic = NULL;

    switch (qm__vcpu_state(registers)) {
    case QM_VCPU_STOPPED:
        return true;
    case QM_VCPU_AT_RESET:
        return vcpu != 0;
    case QM_VCPU_IN_KERNEL:
        lapic = query_vcpu(vm, domain, vcpu, "lapic");
        return qm__apic_is_off(lapic);
    default:
        return false;
    }
}

/* A live guest costs only the queries for its first vCPU. */
static bool
all_vcpus_are_dead(qm_vm *vm, virDomainPtr domain)
{
    g_autofree virVcpuInfo *vcpus = NULL;
    int count;

    if (!is_dead(vm, domain, 0))
        return false;
    count = virDomainGetVcpusFlags(domain, VIR_DOMAIN_AFFECT_LIVE);
    if (count < 1 || count > VCPUS_MAX)
        return false;
    vcpus = g_new0(virVcpuInfo, count);
    if (virDomainGetVcpus(domain, vcpus, count, NULL, 0) != count)
        return false;
    for (int i = 0; i < count; i++)
        if (vcpus[i].number != 0 && !is_dead(vm, domain, vcpus[i].number))
            return false;
    return true;
}

static bool
count_io(qm_vm *vm, virDomainPtr domain, uint64_t *ret_sum, GError **error)
{
    virDomainPtr domains[] = {domain, NULL};
    virDomainStatsRecordPtr *records = NULL;
    int n = virDomainListGetStats(
        domains, VIR_DOMAIN_STATS_BLOCK | VIR_DOMAIN_STATS_INTERFACE, &records,
        0);

    *ret_sum = 0;
    for (int i = 0; n > 0 && i < records[0]->nparams; i++) {
        const virTypedParameter *p = &records[0]->params[i];

        if (p->type == VIR_TYPED_PARAM_ULLONG &&
            (g_str_has_suffix(p->field, ".reqs") ||
             g_str_has_suffix(p->field, ".tx.pkts")))
            *ret_sum += p->value.ul;
    }
    if (n < 0)
        return qm__vm_failed(vm, WHAT, error);
    virDomainStatsRecordListFree(records);
    return true;
}

static bool
query_run_state(qm_vm *vm, virDomainPtr domain, qm_guest_health *ret_crash,
                GError **error)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    g_autofree char *reply = qm__vm_monitor(
        vm, domain, "{\"execute\":\"query-status\"}", WHAT, error);

    if (reply == NULL)
        return false;
    *ret_crash = qm__crash_of_run_state(
        qm__json_text_of(qm__reply_result(parser, reply), "status"));
    return true;
}

/* Each query of a hung QEMU would occupy one of libvirtd's threads. */
static bool
monitor_hangs(virDomainPtr domain)
{
    virDomainControlInfo info;

    return virDomainGetControlInfo(domain, &info, 0) == 0 &&
           info.state == VIR_DOMAIN_CONTROL_OCCUPIED &&
           info.stateTime > HANGS_MS;
}

static bool
is_dumping(virDomainPtr domain)
{
    virTypedParameterPtr params = NULL;
    int type, n = 0, operation = 0;

    if (virDomainGetJobStats(domain, &type, &params, &n, 0) == 0)
        (void) virTypedParamsGetInt(params, n, VIR_DOMAIN_JOB_OPERATION,
                                    &operation); /* else there is no job */
    virTypedParamsFree(params, n);
    return operation == VIR_DOMAIN_JOB_OPERATION_DUMP;
}

static bool
busy(const qm_vm *vm, const char *why, GError **error)
{
    return qm__fail(error, QM_ERROR_BUSY, "domain %s: %s", vm->uuid_text, why);
}

static bool
run_sample(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    qm_guest_health crash = QM_GUEST_UNKNOWN;
    uint64_t io = 0, *sample = args->data;
    int state;

    if (virDomainGetState(args->domain, &state, NULL, 0) != 0)
        return false;
    if (monitor_hangs(args->domain))
        return busy(vm, "its QEMU does not respond", error);
    if (state != VIR_DOMAIN_RUNNING) {
        if (!query_run_state(vm, args->domain, &crash, error))
            return false;
    } else if (all_vcpus_are_dead(vm, args->domain)) {
        crash = QM_GUEST_HALTED;
        if (!count_io(vm, args->domain, &io, error))
            return false;
    }
    if (crash != QM_GUEST_UNKNOWN && is_dumping(args->domain))
        return busy(vm, "a core dump is in progress", error);
    *sample = io << KIND_BITS | crash;
    return true;
}

/* --- for callers --------------------------------------------------------- */

static bool
take_sample(qm_vm *vm, int64_t deadline, uint64_t *ret_sample, GError **error)
{
    static const qm__vm_op op = {WHAT, run_sample, QM_CALL_DOMAIN};

    return qm__vm_query(vm, &op, NULL,
                        MIN(deadline, qm__deadline_in(SAMPLE_TIME)), NULL,
                        QM_VM_OUT(ret_sample), error);
}

bool
qm__vm_looks_crashed(qm_vm *vm, int64_t deadline)
{
    uint64_t sample;

    return take_sample(vm, deadline, &sample, NULL) &&
           KIND_OF(sample) != QM_GUEST_UNKNOWN;
}

/* Requests from before the crash may still complete, so a sample that differs
 * begins the period again. */
bool
qm__vm_find_crash(qm_vm *vm, qm_guest_health known, int64_t deadline,
                  qm_guest_health *ret_crash, GError **error)
{
    int64_t last_chance = qm__deadline_in(CONFIRM_TIME), confirmed = 0;
    uint64_t sample, before = QM_GUEST_UNKNOWN;

    while (take_sample(vm, deadline, &sample, error)) {
        if (KIND_OF(sample) == QM_GUEST_UNKNOWN || KIND_OF(sample) == known ||
            (sample == before && qm__passed(confirmed))) {
            *ret_crash = KIND_OF(sample);
            return true;
        }
        if (sample != before && qm__passed(last_chance)) {
            *ret_crash = QM_GUEST_UNKNOWN;
            return true;
        }
        if (sample != before)
            confirmed = qm__deadline_in(CONFIRM_TIME);
        before = sample;
        g_usleep((gulong) MIN(SAMPLE_EVERY, qm__remaining(deadline)));
    }
    return false;
}
