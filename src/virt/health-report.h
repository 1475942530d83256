/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_HEALTH_REPORT_H
#define QM_HEALTH_REPORT_H

/*
 * The health of guests, as each node publishes it for all its VMs.  Pure.
 *
 * The attribute is private to Pacemaker's attribute manager: it is not in the
 * CIB, and a change runs no scheduler.  Read it with qm__cluster_get_told().
 */
#include <stdint.h>
#include <glib.h>

#define QM_ATTRIBUTE_HEALTH "quickmig-health"
/* Seconds between two publications; a report expires after four of them. */
#define QM_HEALTH_REFRESH_S 30

typedef enum {
    QM_GUEST_UNKNOWN, /* no health check, or no current result */
    QM_GUEST_GOOD,    /* it passed its last health check */
    QM_GUEST_SILENT,  /* its guest agent does not answer */
    QM_GUEST_FAILING, /* health_command fails */
    /* The kinds of a crash: */
    QM_GUEST_PANICKED,       /* reported by its panic device */
    QM_GUEST_HALTED,         /* no vCPU can receive an interrupt */
    QM_GUEST_WATCHDOG,       /* paused by its watchdog */
    QM_GUEST_INTERNAL_ERROR, /* QEMU or KVM cannot run it any further */
    QM_GUEST_SHUT_DOWN,      /* it has shut down, but its QEMU remains */
    /* It waits for its storage; see stall.h: */
    QM_GUEST_IO_ERROR,   /* by an I/O error, such as a full disk */
    QM_GUEST_NO_STORAGE, /* its file server does not respond */
    QM_GUEST_UNCHECKED,  /* its checks cannot be made */
    QM_GUEST_HEALTH_COUNT
} qm_guest_health;

/* "unknown", "good", "unresponsive", "unhealthy", "crashed", "paused",
 * "no-storage" or "unchecked" */
const char *qm__guest_health_name(qm_guest_health health);
/* A clause for messages: "the guest agent does not respond". */
const char *qm__guest_health_text(qm_guest_health health);
bool qm__guest_has_crashed(qm_guest_health health);

/* In the readers, @report is one node's attribute and may be NULL, and @now is
 * in µs since 1970. */

#define QM_ANY_GENERATION UINT64_MAX

/* In the owner's report.  @generation: of the VM's record. */
qm_guest_health qm__health_report_find(const char *report, const char *resource,
                                       uint64_t generation, int64_t now);
/* Did the VM's start fail on that node because its storage was unreachable?
 * The node then allows the start again when the storage is back. */
bool qm__health_report_awaits_storage(const char *report, const char *resource,
                                      int64_t now);
/* QM_GUEST_UNKNOWN: it does not wait for storage on that node.  @ret_text may
 * be NULL; the caller frees. */
qm_guest_health
qm__health_report_stall(const char *report, const char *resource, int64_t now,
                        char **ret_text);

/* Append to the @entries of a report. */
void qm__health_report_add(GString *entries, const char *resource,
                           uint64_t generation, qm_guest_health health);
void qm__health_report_add_waiting(GString *entries, const char *resource);
void qm__health_report_add_stall(GString *entries, const char *resource,
                                 qm_guest_health kind, const char *text);
/* The attribute's value; the caller frees. */
char *qm__health_report_format(const char *entries, int64_t now);

#endif
