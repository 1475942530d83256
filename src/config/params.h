/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CONFIG_PARAMS_H
#define QM_CONFIG_PARAMS_H

/*
 * A VM's resource parameters, parsed once for the agent, the CLI and quickmigd.
 * Parsing never fails: an invalid value is replaced, and listed as a problem.
 */
#include <stdint.h>
#include <quickmig/error.h>
#include "codec.h"

/* From the least harmful to the most. */
typedef enum { QM_STOP_SAVE, QM_STOP_SHUTDOWN, QM_STOP_POWEROFF } qm_stop;
typedef enum { QM_FAILURE_BOOT, QM_FAILURE_BLOCK } qm_failure;
typedef enum {
    QM_MODE_AUTO,
    QM_MODE_QUICK,
    QM_MODE_LIVE,
    QM_MODE_DIRECT
} qm_mode;
typedef enum {
    QM_ON_CRASH_RESTART,
    QM_ON_CRASH_PRESERVE,
    QM_ON_CRASH_IGNORE
} qm_on_crash;
typedef enum { QM_CHECK_OFF, QM_CHECK_REPORT, QM_CHECK_RESTART } qm_check_mode;
typedef enum {
    QM_ON_LOSS_AUTO,
    QM_ON_LOSS_FAILOVER,
    QM_ON_LOSS_WAIT
} qm_on_loss;
typedef enum { QM_TLS_AUTO, QM_TLS_OFF, QM_TLS_ON } qm_tls;

/* The values in effect.  Strings belong to the qm_config. */
typedef struct {
    const char *vault;  /* see qm__config_check_vault() */
    const char *config; /* file with the domain XML; NULL: none */
    const char *hypervisor;
    qm_stop stop_action; /* auto counts as save here, */
    bool stop_by_cause;  /* and sets this; see engine/state/stop-request.h */
    qm_failure on_restore_failure;
    qm_failure on_lost_snapshot;
    unsigned restore_attempts;
    unsigned shutdown_timeout_s;
    unsigned boot_time_s;
    qm_codec compress;
    unsigned threads; /* for a saved state; 0: as many as there are to spare */
    qm_on_loss on_storage_loss;
    unsigned reconnect_limit_s;
    bool allow_unfenced; /* disks: a target without reservations is taken */
    bool guest_queues;   /* … their gates serve the guest's own queues */
    bool reserve_disks;  /* those that the host has attached, too */
    qm_mode mode;
    unsigned downtime_limit_ms;
    unsigned max_throttle;         /* percent; 0: never */
    bool keep_downtime_limit;      /* on_downtime_exceeded=cancel */
    bool stays_off;                /* on_guest_shutdown=stop */
    const char *migration_uri;     /* NULL: no direct migration */
    const char *migration_address; /* NULL: libvirt chooses */
    qm_tls migration_tls;
    unsigned migration_channels; /* 0: one */
    unsigned migration_speed;    /* MiB/s; 0: no limit */
    const char *image_secret;    /* UUID of a libvirt secret; NULL: none */
    const char *network_map;     /* see netmap.h; NULL: none */
    bool protect_networks;
    qm_on_crash on_guest_crash;
    qm_check_mode health_check;
    bool health_check_set; /* it is not the default */
    unsigned health_misses;
    unsigned health_timeout_s;
    unsigned health_grace_s;
    const char *health_command;  /* NULL: none */
    const char *monitor_scripts; /* likewise */
} qm_params;

/* What plans and reports need to know of a transport. */
typedef struct {
    const char *name;
    bool flag;        /* qm_job.direct, in messages between nodes */
    bool uses_image;  /* the memory takes space in the vault, at its speed */
    bool can_precopy; /* its end can wait until Pacemaker asks for it */
} qm_transport_kind;

const qm_transport_kind *qm__transport_kind(bool flag);
/* The one that a migration tries first. */
const qm_transport_kind *qm__params_transport(const qm_params *p);
/* Does a migration fail unless migration_uri works? */
bool qm__params_need_uri(const qm_params *p);
/* Do stops or migrations write the guest's memory to the vault? */
bool qm__params_need_image(const qm_params *p);
/* The bandwidth limit of one of a node's @count migrations, bytes/s; 0: none.
 * @node_speed: migration_speed of ocf:quickmig:Node; may be NULL. */
uint64_t
qm__params_speed(const qm_params *p, const char *node_speed, unsigned count);
/* Does a health check ping the guest agent? */
bool qm__params_ping_agent(const qm_params *p);
/* Parses a value of the parameter "mode".  False: NULL, or no such mode. */
bool qm__mode_parse(const char *text, qm_mode *ret);

/* A parameter that is unknown, missing or invalid. */
typedef struct {
    char *name;
    char *cause;  /* names the parameter, and what is expected */
    char *effect; /* "using 300" */
    bool unknown;
    bool serious; /* it is not a tuning parameter */
} qm_param_problem;

/* Immutable and reference-counted.  NULL is one in which nothing is set. */
typedef struct qm_config qm_config;

#define QM_RESKEY "OCF_RESKEY_"
/* Without the parameter vault, this meta attribute has the address.  Pacemaker
 * would restart the VM if a parameter were added or removed. */
#define QM_META_VAULT "quickmig-vault"

/* From those entries of @list that read @prefix NAME=VALUE.  The last one of a
 * name counts. */
qm_config *qm__config_new(char *const *list, const char *prefix);
/* A copy of @base with another value; NULL unsets the parameter. */
qm_config *
qm__config_with(const qm_config *base, const char *name, const char *value);
qm_config *qm__config_ref(qm_config *config);
void qm__config_unref(qm_config *config);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_config, qm__config_unref)

const qm_params *qm__config_params(const qm_config *config);
/* A parameter as it is configured; NULL: it is not set. */
const char *qm__config_given(const qm_config *config, const char *name);
/* The value in effect, without a unit; NULL: none. */
const char *qm__config_value(const qm_config *config, const char *name);
/* NULL: @index is past the last one. */
const qm_param_problem *
qm__config_problem(const qm_config *config, unsigned index);
bool qm__config_equal(const qm_config *a, const qm_config *b);
/* The one parameter without a fallback.  INVALID: it is missing, or no address
 * that this release knows. */
bool qm__config_check_vault(const qm_config *config, GError **error);

#endif
