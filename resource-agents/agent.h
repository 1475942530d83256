/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_AGENT_H
#define QM_AGENT_H

/*
 * ocf:quickmig:VirtualMachine: one short-lived program an action.  The tables
 * of parameters and actions drive parsing, dispatch, meta-data and man page.
 */
#include "engine/action/hung-action.h"
#include "engine/engine.h"
#include "engine/local.h"

/* An action that is run by hand lacks this variable, and keeps its own
 * parameters. */
#define QM_SCHEDULED QM_RESKEY "CRM_meta_on_node"

/* OCF 1.1, "Return codes". */
typedef enum {
    OCF_SUCCESS = 0,
    OCF_ERR_GENERIC = 1,
    OCF_ERR_ARGS = 2,
    OCF_ERR_UNIMPLEMENTED = 3,
    OCF_ERR_PERM = 4,
    OCF_ERR_INSTALLED = 5,
    OCF_ERR_CONFIGURED = 6,
    OCF_NOT_RUNNING = 7,
    OCF_DEGRADED = 190 /* it runs, and Pacemaker shows the exit reason */
} ocf_code;

typedef struct qm_agent_action qm_agent_action;

/* What an action gets. */
typedef struct {
    const qm_agent_action *action;
    qm_params params;
    qm_engine *engine;    /* NULL: none yet */
    const char *resource; /* OCF_RESOURCE_INSTANCE */
    const char *migrate_target;
    bool probe;          /* monitor without an interval */
    int64_t interval_ms; /* of a monitor */
    bool watched;        /* quickmigd runs it, and watches the VM */
    bool unscheduled;    /* quickmigd's own monitor, not Pacemaker's */
    unsigned depth;      /* OCF_CHECK_LEVEL */
    int64_t timeout_ms;  /* of the action; 0: not given */
    int64_t began;       /* monotonic µs */
} qm_agent;

/* In the environment of an unscheduled monitor. */
#define QM_AGENT_UNSCHEDULED "QM_UNSCHEDULED"

struct qm_agent_action {
    const char *name;
    ocf_code (*run)(qm_agent *agent);
    unsigned timeout_s;  /* advised in the meta-data */
    unsigned interval_s; /* monitor */
    int depth;           /* -1: none */
    bool needs_params;
    bool may_ban; /* may answer OCF_ERR_INSTALLED, which bans this node */
};

const qm_agent_action *qm__agent_actions(size_t *ret_count);
const qm_agent_action *qm__agent_find(const char *name); /* exact; or NULL */

/* Writes the OCF 1.1 meta-data to standard output. */
ocf_code qm__metadata(qm_agent *agent);
char *qm__metadata_text(void);

/* actions.c */
ocf_code qm__do_start(qm_agent *agent);
ocf_code qm__do_stop(qm_agent *agent);
ocf_code qm__do_monitor(qm_agent *agent);
ocf_code qm__do_migrate_to(qm_agent *agent);
ocf_code qm__do_migrate_from(qm_agent *agent);
ocf_code qm__do_validate(qm_agent *agent);
ocf_code qm__do_reload(qm_agent *agent);

/* Says why the action failed, and returns what that means to Pacemaker. */
ocf_code qm__agent_failed(const qm_agent *agent, const GError *error);
/* Only the first half of it. */
void qm__agent_reason(const qm_agent *agent, const char *reason);

/* define.c, before every action.  May replace @config, and sets the agent's
 * parameters from it.  False: the action has ended, with @ret_code. */
bool qm__define_first(qm_agent *agent, char *const *environment,
                      qm_config **config, ocf_code *ret_code);

/* failed-monitor.c.  @ended: the guest does not run any more. */
void qm__after_failed_monitor(const qm_agent *a, bool ended, int64_t deadline);

/* ignored-failures.c.  After a failed probe; true: it should only say that the
 * guest is here. */
bool qm__probe_keeps_failing(const qm_agent *a);
/* After a migrate_to whose failure Pacemaker is going to see. */
void qm__after_failed_migration(const qm_agent *a);

/* later.c: a start whose turn comes too late goes on without this process. */
bool qm__start_later(qm_agent *agent, GError **error);
/* This is the process that goes on. */
bool qm__is_later(void);
/* In that one: returns when it is to start it.  It has the VM's lock. */
bool qm__wait_for_start(qm_agent *agent, GError **error);

/* stop-params.c: @environment with the parameters that the VM arrived with, if
 * this is its stop; else NULL.  The caller frees. */
GStrv qm__stop_params_apply(const qm_agent *agent, char *const *environment);
/* Before every action, and after it has ended with @code. */
void qm__stop_params_keep(const qm_agent *agent, char *const *environment);
void qm__stop_params_release(const qm_agent *agent, char *const *environment,
                             ocf_code code);

/* run.c: one action with this environment; what main() does. */
ocf_code qm__agent_run(const char *action, char *const *environment);

/* watchdog.c.  Until it is stopped, it ends the process if a failover keeps
 * waiting for the action, and @may_end agrees.  NULL: there is none. */
typedef struct qm_watchdog qm_watchdog;
qm_watchdog *qm__watchdog_start(const qm_agent *a, qm_hung_rule may_end);
void qm__watchdog_stop(qm_watchdog *w);

#endif
