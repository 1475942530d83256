/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_CAUSE_H
#define QM_BASE_CAUSE_H

/*
 * Codes for the causes that code has to recognize.  Records, history entries
 * and Pacemaker's exit reasons store only text, which nodes of other releases
 * write and read.  So these texts are a format: never change them.
 */
#include <glib.h>

typedef enum {
    QM_CAUSE_OTHER,
    QM_CAUSE_POWERED_OFF,    /* a stop powered the guest off */
    QM_CAUSE_RESTORE_FAILED, /* a start could not restore the memory */
    QM_CAUSE_BOOT_FAILED,    /* a start could not boot the guest */
    QM_CAUSE_OWNER_ALIVE,    /* a start was refused: a member owns the VM */
    QM_CAUSE_MIGRATED,       /* a direct migration's commit or takeover */
    QM_CAUSE_UNPROTECTED,    /* the VM was returned to libvirt */
    QM_CAUSE_BOOTED,         /* a cold boot */
    QM_CAUSE_STOPPING,       /* a save that is not part of a migration */
    QM_CAUSE_GIVES_WAY,      /* a stop is postponed for a failover */
    QM_CAUSE_ENDED,          /* the domain was found gone */
    QM_CAUSE_CRASHED,        /* during a shutdown that was asked for */
} qm_cause;

/* In the cause of a commit, before the percentage. */
#define QM_CAUSE_THROTTLED "; guest throttled by "

/* In the cause of a boot or restore, after the name of a drive. */
#define QM_CAUSE_EJECTED " ejected: "

/* At the end of the cause of an OFF record that is an outage. */
#define QM_CAUSE_UNASKED      "; not requested"
#define QM_CAUSE_NODE_FAILURE "; node failure"

/* The words by which @cause is recognized; not for QM_CAUSE_OTHER. */
const char *qm__cause_text(qm_cause cause);
/* The cause in a record or history entry. */
qm_cause qm__cause_of_record(const char *text);
/* The throttle that it names, in percent; 0: none. */
unsigned qm__cause_throttle(const char *text);
/* Its parts that report an ejected medium.  The caller frees. */
GStrv qm__cause_ejections(const char *text);
/* The cause in the exit reason of a Pacemaker action. */
qm_cause qm__cause_of_exit(const char *reason);

#endif
