/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One libvirt domain, as far as quickmig uses it.
 *
 * Invariant: QM_VM_NONE means that libvirt itself said that no such domain is
 * active, and that no QEMU of it was found either.  Whenever it cannot be
 * asked, gives an answer that is not understood, or one that the processes
 * contradict, that is an error, never "not running".
 */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include <libvirt/virterror.h>
#include "base/fail.h"
#include "virt-open.h"
#include "vm-tpm.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "vm-states.h"

#define LOOK_AGAIN (20 * QM_MS) /* while waiting for a domain to end */
#define ASK_AGAIN  (2 * QM_S)   /* a booting guest misses power buttons */
#define ONE_CALL                                                               \
    (100 * QM_MS) /* no call is begun with less left: one                      \
                    that is late blocks the fallback */
#define CLOSE_AT_MOST QM_S
#define RESUME_TRIES  2 /* of a guest that is to shut down */
/* How often libvirt and the processes may contradict each other: a QEMU comes
 * and goes a little before or after its domain. */
#define LOOKS_MAX     100
#define BETWEEN_LOOKS (5 * QM_MS)

/* --- on the worker threads --- */

bool
qm__vm_lookup(qm_vm *vm, virConnectPtr conn, virDomainPtr *ret_domain,
              GError **error)
{
    virDomainPtr domain = virDomainLookupByUUID(conn, vm->uuid);

    if (domain == NULL && virGetLastErrorCode() != VIR_ERR_NO_DOMAIN)
        return qm__vm_failed(vm, "looking it up", error);
    *ret_domain = domain;
    return true;
}

/* What libvirt says. */
static bool
ask_libvirt(qm_vm *vm, virConnectPtr conn, const qm_state_row **ret_row,
            GError **error)
{
    g_autoptr(virDomain) domain = NULL;
    int state = VIR_DOMAIN_SHUTOFF, reason = 0;

    if (!qm__vm_lookup(vm, conn, &domain, error))
        return false;
    if (domain != NULL && virDomainGetState(domain, &state, &reason, 0) != 0) {
        if (virGetLastErrorCode() != VIR_ERR_NO_DOMAIN)
            return qm__vm_failed(vm, "querying its state", error);
        state = VIR_DOMAIN_SHUTOFF;
    }
    *ret_row = qm__state_row(state, reason);
    return *ret_row != NULL ||
           qm__fail(error, QM_ERROR_IO,
                    "domain %s: libvirt reports the unknown state %d",
                    vm->uuid_text, state);
}

bool
qm__uri_is_local(const char *uri)
{
    return uri == NULL || strstr(uri, ":///") != NULL;
}

bool
qm__vm_is_near(const qm_vm *vm)
{
    return qm__uri_is_local(vm->uri);
}

static bool
find_row(qm_vm *vm, virConnectPtr conn, const qm_state_row **ret_row,
         GError **error)
{
    pid_t pid = 0;

    for (int i = 0; i < LOOKS_MAX; i++) {
        if (i > 0)
            g_usleep(BETWEEN_LOOKS);
        if (!ask_libvirt(vm, conn, ret_row, error))
            return false;
        if ((*ret_row)->kind != QM_VM_NONE || !qm__vm_is_near(vm))
            return true;
        if (!qm__vm_process(vm->uuid_text, &pid, error))
            return false;
        if (pid == 0)
            return true;
    }
    return qm__fail(
        error, QM_ERROR_MISMATCH,
        "domain %s: its QEMU runs, process %d, but libvirt does not "
        "know it (see libvirt's log); only stopping the VM kills it",
        vm->uuid_text, (int) pid);
}

bool
qm__vm_look(qm_vm *vm, virConnectPtr conn, qm_vm_state *ret_state,
            GError **error)
{
    const qm_state_row *row;

    if (!find_row(vm, conn, &row, error))
        return false;
    *ret_state = row->kind;
    return true;
}

virDomainPtr
qm__vm_need(qm_vm *vm, virConnectPtr conn, const char *what, GError **error)
{
    virDomainPtr domain = NULL;

    if (qm__vm_lookup(vm, conn, &domain, error) && domain == NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "domain %s: %s: libvirt has no such domain", vm->uuid_text,
                    what);
    return domain;
}

static bool
run_open(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    return true; /* the connection is all that was asked for */
}

static bool
run_close(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    virConnectPtr mine;

    g_mutex_lock(&vm->mutex);
    mine = g_steal_pointer(&vm->conn);
    g_mutex_unlock(&vm->mutex);
    if (mine != NULL)
        (void) virConnectClose(mine); /* @conn still counts: nothing is sent */
    return true;
}

static bool
run_get_state(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    return find_row(vm, conn, args->data, error);
}

static bool
run_create(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    const bool *paused = args->data;
    g_autoptr(virDomain) domain = virDomainCreateXML(
        conn, args->in, *paused ? VIR_DOMAIN_START_PAUSED : 0);

    return domain != NULL || qm__vm_failed(vm, "starting it", error);
}

static bool
run_suspend(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    return virDomainSuspend(args->domain) == 0;
}

static bool
run_resume(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    int state = VIR_DOMAIN_NOSTATE;

    if (virDomainGetState(args->domain, &state, NULL, 0) == 0 &&
        state == VIR_DOMAIN_RUNNING)
        return true; /* libvirt would call that an error */
    return virDomainResume(args->domain) == 0;
}

static bool
run_wake(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    return virDomainPMWakeup(args->domain, 0) == 0;
}

/* libvirtd 9.0 crashes where a domain is destroyed while it is still finishing
 * its restore, whoever began that.  Suspending a paused domain does nothing to
 * it, but waits for its turn. */
static void
let_restore_end(virDomainPtr domain)
{
    int state;

    if (virDomainGetState(domain, &state, NULL, 0) == 0 &&
        state == VIR_DOMAIN_PAUSED)
        (void) virDomainSuspend(domain);
}

static bool
run_destroy(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    qm_kill_reason reason = *(qm_kill_reason *) args->data;
    g_autoptr(virDomain) domain = NULL;
    int code;

    if (!qm__vm_lookup(vm, conn, &domain, error))
        return false;
    if (domain != NULL) {
        let_restore_end(domain);
        (void) qm__vm_tpm_hold(conn, domain);
        code = qm__kill_domain(domain, reason) ? VIR_ERR_OK
                                               : virGetLastErrorCode();
        if (code != VIR_ERR_OK && code != VIR_ERR_NO_DOMAIN &&
            code != VIR_ERR_OPERATION_INVALID) /* not active (any more) */
            return qm__vm_failed(vm, "destroying it", error);
        qm__vm_tpm_release(conn, domain);
        if (code == VIR_ERR_OK)
            return true;
    }
    if (qm__vm_is_near(vm))
        (void) qm__vm_kill(vm->uuid, reason); /* the caller checks */
    return true;
}

static bool
run_shutdown(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    bool *holds = args->data;
    int code;

    *holds = qm__vm_tpm_hold(conn, args->domain);
    /* Not through the guest agent: libvirt waits a minute for a hung one. */
    if (virDomainShutdownFlags(args->domain,
                               VIR_DOMAIN_SHUTDOWN_ACPI_POWER_BTN) == 0)
        return true;
    code = virGetLastErrorCode();
    return code == VIR_ERR_NO_DOMAIN || code == VIR_ERR_OPERATION_INVALID;
}

static bool
run_release(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    qm__vm_tpm_release(conn, args->domain);
    return true;
}

static const qm__vm_op op_open = {"connecting to libvirt", run_open, 0};
static const qm__vm_op op_close = {"closing", run_close, QM_CALL_ONCE};
static const qm__vm_op op_get_state = {"querying its state", run_get_state, 0};
static const qm__vm_op op_create = {"starting it", run_create, QM_CALL_ONCE};
static const qm__vm_op op_suspend = {"suspending it", run_suspend,
                                     QM_CALL_DOMAIN};
static const qm__vm_op op_resume = {"resuming it", run_resume, QM_CALL_DOMAIN};
static const qm__vm_op op_wake = {"waking it", run_wake,
                                  QM_CALL_ONCE | QM_CALL_DOMAIN};
static const qm__vm_op op_destroy = {"destroying it", run_destroy, 0};
static const qm__vm_op op_shutdown = {"asking it to shut down", run_shutdown,
                                      QM_CALL_IF_DOMAIN};
static const qm__vm_op op_release = {"cleaning up after it", run_release,
                                     QM_CALL_IF_DOMAIN};

/* --- for callers --- */

bool
qm__vm_open(const char *uri, const uint8_t *uuid, int64_t deadline,
            qm_vm **ret_vm, GError **error)
{
    static gsize once;
    g_autoptr(qm_vm) vm = g_new0(qm_vm, 1);

    if (g_once_init_enter(&once)) {
        qm__virt_silence();
        g_once_init_leave(&once, 1);
    }
    g_atomic_ref_count_init(&vm->refs);
    g_mutex_init(&vm->mutex);
    g_cond_init(&vm->unstuck);
    vm->uri = g_strdup(uri);
    memcpy(vm->uuid, uuid, QM_UUID_LEN);
    uuid_unparse_lower(vm->uuid, vm->uuid_text);
    qm__unblock_saves(uuid_is_null(uuid) ? NULL : uuid);
    if (!qm__vm_call(vm, &op_open, NULL, deadline, NULL, NULL, error))
        return false;
    *ret_vm = g_steal_pointer(&vm);
    return true;
}

void
qm__vm_close(qm_vm *vm)
{
    bool open;

    if (vm == NULL)
        return;
    g_mutex_lock(&vm->mutex);
    open =
        vm->conn != NULL && vm->stuck == 0 && virConnectIsAlive(vm->conn) == 1;
    g_mutex_unlock(&vm->mutex);
    if (open) /* closing waits for the daemon: also with a deadline */
        (void) qm__vm_call(vm, &op_close, NULL, qm__deadline_in(CLOSE_AT_MOST),
                           NULL, NULL, NULL);
    qm__vm_unref(vm);
}

bool
qm__vm_get_row(qm_vm *vm, int64_t deadline, const qm_state_row **ret_row,
               GError **error)
{
    return qm__vm_call(vm, &op_get_state, NULL, deadline, NULL,
                       QM_VM_OUT(ret_row), error);
}

bool
qm__vm_get_state(qm_vm *vm, int64_t deadline, qm_vm_state *ret_state,
                 GError **error)
{
    const qm_state_row *row;

    if (!qm__vm_get_row(vm, deadline, &row, error))
        return false;
    *ret_state = row->kind;
    return true;
}

bool
qm__vm_wake(qm_vm *vm, int64_t deadline, GError **error)
{
    const qm_state_row *row;

    for (bool asked = false; qm__vm_get_row(vm, deadline, &row, error);
         asked = true) {
        if (row->stop != QM_ON_STOP_WAKE)
            return true;
        if (!asked &&
            !qm__vm_call(vm, &op_wake, NULL, deadline, NULL, NULL, error))
            break;
        g_usleep(LOOK_AGAIN);
    }
    return false;
}

bool
qm__vm_create(qm_vm *vm, const char *xml, bool paused, int64_t deadline,
              GError **error)
{
    return qm__vm_call(vm, &op_create, xml, deadline, NULL, QM_VM_IN(&paused),
                       error);
}

bool
qm__vm_suspend(qm_vm *vm, int64_t deadline, GError **error)
{
    return qm__vm_call(vm, &op_suspend, NULL, deadline, NULL, NULL, error);
}

void
qm__clock_falls_behind(const uint8_t *uuid)
{
    g_autofree char *dir = qm__vm_path(uuid, NULL);

    if (g_file_test(dir, G_FILE_TEST_IS_DIR)) /* no resume fails for it */
        (void) qm__note_stamp(uuid, QM_NOTE_CLOCK, NULL);
}

bool
qm__vm_resume(qm_vm *vm, int64_t deadline, GError **error)
{
    qm__clock_falls_behind(vm->uuid);
    return qm__vm_call(vm, &op_resume, NULL, deadline, NULL, NULL, error);
}

/* Looks until the domain is gone or @until.  @ret_gone: which. */
static bool
wait_gone(qm_vm *vm, int64_t until, int64_t deadline, bool *ret_gone,
          GError **error)
{
    qm_vm_state state;

    for (;;) {
        if (!qm__vm_get_state(vm, deadline, &state, error))
            return false;
        *ret_gone = state == QM_VM_NONE;
        if (*ret_gone || qm__remaining(until) < LOOK_AGAIN)
            return true;
        g_usleep(LOOK_AGAIN);
    }
}

bool
qm__vm_destroy(qm_vm *vm, qm_kill_reason reason, int64_t deadline,
               GError **error)
{
    bool gone;

    if (!qm__vm_call(vm, &op_destroy, NULL, deadline, NULL, QM_VM_IN(&reason),
                     error) ||
        !wait_gone(vm, deadline - ONE_CALL, deadline, &gone, error))
        return false;
    return gone ||
           qm__fail(error, QM_ERROR_TIMEOUT,
                    "domain %s: was destroyed, but libvirt still lists it",
                    vm->uuid_text);
}

/* Only a guest that runs can shut down.  @tries: in a row, to make it. */
static bool
make_it_run(qm_vm *vm, int64_t deadline, unsigned *tries, GError **error)
{
    const qm_state_row *row;

    if (!qm__vm_get_row(vm, deadline, &row, error))
        return false;
    if (row->stop == QM_ON_STOP_NORMAL || row->stop == QM_ON_STOP_NOTHING) {
        *tries = 0;
        return true;
    }
    if (row->stop == QM_ON_STOP_POWER_OFF || ++*tries > RESUME_TRIES)
        return qm__fail(error, QM_ERROR_REFUSED,
                        "domain %s cannot shut down: it is %s", vm->uuid_text,
                        row->name);
    /* The next round shows whether it has worked. */
    (void) qm__vm_call(vm, row->stop == QM_ON_STOP_WAKE ? &op_wake : &op_resume,
                       NULL, deadline, NULL, NULL, NULL);
    return true;
}

bool
qm__vm_shutdown(qm_vm *vm, int64_t deadline, GError **error)
{
    return qm__vm_shutdown_while(vm, deadline, NULL, NULL, error);
}

bool
qm__vm_shutdown_while(qm_vm *vm, int64_t deadline,
                      bool (*keep_waiting)(void *, GError **), void *opaque,
                      GError **error)
{
    unsigned tries = 0;
    bool gone = false, held = false, holds;

    while (!gone && qm__remaining(deadline) > ONE_CALL) {
        int64_t until = MIN(qm__deadline_in(ASK_AGAIN), deadline - ONE_CALL);

        if (!make_it_run(vm, deadline, &tries, error) ||
            !qm__vm_call(vm, &op_shutdown, NULL, deadline, NULL,
                         QM_VM_OUT(&holds), error) ||
            !wait_gone(vm, until, deadline, &gone, error) ||
            (!gone && keep_waiting != NULL && !keep_waiting(opaque, error)))
            return false;
        held |= holds;
    }
    if (gone && held) /* what this leaves, the next start takes away */
        (void) qm__vm_call(vm, &op_release, NULL, deadline, NULL, NULL, NULL);
    return gone || qm__fail(error, QM_ERROR_TIMEOUT,
                            "domain %s: the guest did not shut down in time",
                            vm->uuid_text);
}
