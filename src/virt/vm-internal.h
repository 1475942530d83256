/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_INTERNAL_H
#define QM_VM_INTERNAL_H

/*
 * Shared by the vm*.c only.
 */
#include "handles.h"
#include "vm.h"

/* Shared by its user and by the threads that work for it: who lets go of it
 * last frees it.  A thread that hangs in libvirt keeps it for good. */
struct qm_vm {
    gatomicrefcount refs;
    char *uri; /* NULL: qemu:///system */
    uint8_t uuid[QM_UUID_LEN];
    char uuid_text[37];
    GMutex mutex;          /* for what follows; never held across a call */
    virConnectPtr conn;    /* NULL: none yet; one reference */
    unsigned stuck;        /* calls that missed their deadline, still out */
    GCond unstuck;         /* it is 0 again */
    unsigned late_queries; /* timed out and still in progress */
};

qm_vm *qm__vm_ref(qm_vm *vm);
void qm__vm_unref(qm_vm *vm);

/* What goes into a call and comes out of it.  Owned by the call: it outlives
 * a caller who stopped waiting. */
typedef struct {
    char *in;            /* NULL: nothing */
    char *out;           /* NULL: nothing; wiped when freed */
    void *data;          /* see qm__vm_data */
    virDomainPtr domain; /* while the call runs, if its flags ask for it */
} qm__vm_args;

/* An argument or a result that is no text, and owns no memory.  The call works
 * on a copy.  A result starts as zeros, and is returned only on success. */
typedef struct {
    const void *in;
    void *out;
    size_t size;
} qm__vm_data;

#define QM_VM_IN(p)  (&(qm__vm_data){.in = (p), .size = sizeof *(p)})
#define QM_VM_OUT(p) (&(qm__vm_data){.out = (p), .size = sizeof *(p)})

/* False without @error: libvirt's last error is the reason. */
typedef bool (*qm__vm_fn)(qm_vm *vm, virConnectPtr conn, qm__vm_args *args,
                          GError **error);

enum {
    QM_CALL_ONCE = 1 << 0,      /* must not be repeated on a fresh connection */
    QM_CALL_DOMAIN = 1 << 1,    /* needs the domain: NOT_FOUND */
    QM_CALL_IF_DOMAIN = 1 << 2, /* succeeds without running if there is none */
};

typedef struct {
    const char *what; /* for messages: "suspending the domain" */
    qm__vm_fn run;    /* on the worker thread */
    unsigned flags;
} qm__vm_op;

/* Runs @op on a thread of its own until @deadline.  @in is copied; @ret_out
 * (wiped by qm__secret_free()) and @data may be NULL. */
bool
qm__vm_call(qm_vm *vm, const qm__vm_op *op, const char *in, int64_t deadline,
            char **ret_out, const qm__vm_data *data, GError **error);
/* The same for an optional query (guest agent, statistics).  One that times out
 * takes its connection with it, and later calls open a new one. */
bool
qm__vm_query(qm_vm *vm, const qm__vm_op *op, const char *in, int64_t deadline,
             char **ret_out, const qm__vm_data *data, GError **error);
/* false + TIMEOUT when an earlier call hangs.  Gives it a moment, but not
 * beyond @deadline: it may be about to come back. */
bool qm__vm_check_stuck(qm_vm *vm, const char *what, int64_t deadline,
                        GError **error);
/* @deadline on the clock of g_cond_wait_until(). */
int64_t qm__vm_real_time(int64_t deadline);
/* Starts a detached thread that takes no signals. */
bool qm__vm_thread(const char *what, void *(*run)(void *), void *data,
                   GError **error);
/* On a worker thread: the connection, opened anew where it broke; the caller
 * closes it. */
virConnectPtr qm__vm_connect(qm_vm *vm, GError **error);
/* Turns libvirt's last error of this thread into a GError; returns false. */
bool qm__vm_failed(const qm_vm *vm, const char *what, GError **error);

/* On a worker thread: the domain.  NULL without an error: libvirt says that
 * there is none. */
bool qm__vm_lookup(qm_vm *vm, virConnectPtr conn, virDomainPtr *ret_domain,
                   GError **error);
/* On a worker thread: the domain, which must be there (NOT_FOUND). @what: what
 * it is for, for the message. */
virDomainPtr
qm__vm_need(qm_vm *vm, virConnectPtr conn, const char *what, GError **error);
/* On a worker thread: sends @command to the domain's QEMU, as QMP if it begins
 * with '{', else as HMP.  Returns the reply, which may be QEMU's error; NULL if
 * there is none.  Taints the domain as custom-monitor. */
char *qm__vm_monitor(const qm_vm *vm, virDomainPtr domain, const char *command,
                     const char *what, GError **error);
/* A qm__vm_fn for it: the command is @args->in, the reply @args->out. */
bool qm__vm_run_monitor(qm_vm *vm, virConnectPtr conn, qm__vm_args *args,
                        GError **error);
/* On a worker thread: its state.  QM_VM_NONE: no domain, and no process of it
 * either; a process alone: MISMATCH. */
bool qm__vm_look(qm_vm *vm, virConnectPtr conn, qm_vm_state *ret_state,
                 GError **error);

/* From QEMU's answer to query-version, as libvirt counts: 7.2.0 is 7002000; 0:
 * not understood.  Pure. */
uint64_t qm__vm_version(const char *reply);
/* Why an emulated guest cannot be copied live; NULL: it can.  From the answers
 * to query-version, query-memdev and query-memory-size-summary.  Pure; the
 * caller frees. */
char *
qm__vm_live_hazard(const char *about, const char *backends, const char *sizes);

/* Does libvirt run on this host, so that its QEMUs show among the processes? */
bool qm__vm_is_near(const qm_vm *vm);
/* A QEMU of this VM, whatever libvirt says; 0: there is none. */
bool qm__vm_process(const char *uuid_text, pid_t *ret_pid, GError **error);
/* Kills QEMU processes of this VM which wait for a saved state since @since
 * (µs of CLOCK_BOOTTIME) or later: what a failed restore left behind without
 * libvirt knowing.  Returns how many it killed. */
unsigned qm__vm_kill_orphans(const char *uuid_text, int64_t since);
int64_t qm__boottime(void); /* µs */

#endif
