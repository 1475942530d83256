/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ROLES_H
#define QM_ROLES_H

/*
 * quickmigd does in other processes whatever may hang or crash.  Each has a
 * role: a row of the table in roles.c.  runner.c starts them all.
 */
#include <sys/types.h>

typedef enum {
    QM_ROLE_LAUNCHER,
    QM_ROLE_CIB,
    QM_ROLE_WATCH,
    QM_ROLE_REPORT,
    QM_ROLE_SURVEY,
    QM_ROLE_RECONCILE,
    QM_ROLE_SEND,
    QM_ROLE_RECEIVE,
    QM_ROLE_REQUEST,
    QM_ROLE_FIRMWARE,
    QM_ROLE_REHEARSALS,
    QM_ROLE_TASK,
    QM_ROLE_SPREAD,
    QM_ROLE_COUNT
} qm_role;

typedef struct {
    const char *option; /* of quickmigd */
    int (*run)(void);
    const char *failure; /* for the log, if it cannot be started */
    /* So many may run at once, and the daemon waits for them.  0: it is
     * detached from whoever starts it. */
    unsigned limit;
    unsigned timeout_s; /* it is killed after that; 0: never */
    int at_end;         /* its signal when the daemon ends; 0: none */
    bool lifeline;      /* its input is a pipe that ends with the daemon */
    bool resident;      /* it is executed, and restarted unless detached */
    const char *title;  /* its argv[0]; NULL: quickmigd */
} qm_role_row;

extern const qm_role_row qm__roles[QM_ROLE_COUNT];

/* NULL: it is no role's option. */
const qm_role_row *qm__role_find(const char *option);
/* In the role's process.  Returns the exit code. */
int qm__role_run(const qm_role_row *row);
/* Likewise: its timeout begins again. */
void qm__role_restart_timeout(void);

/* --- in the thread of the main loop, if there is one --- */

typedef struct {
    const char *const *settings; /* of its environment: NAME, VALUE..., NULL */
    const char *const *more_settings;
    const char *input;
    /* @code: its exit code; -1: it was killed. */
    void (*ended)(int code, void *opaque);
    void *opaque;
} qm_role_order;

/* Returns the process ID, or 0: the role's limit is reached, or a failure was
 * logged.  @order and each of its members may be NULL. */
pid_t qm__role_spawn(qm_role role, const qm_role_order *order);
unsigned qm__role_count(qm_role role);
/* @pid 0: to each process of the role. */
void qm__role_signal(qm_role role, pid_t pid, int signal);
void qm__role_close_lifeline(qm_role role);
/* Those that do not run. */
void qm__roles_start_residents(void);
/* Sends each process its at_end. */
void qm__roles_end(void);

#endif
