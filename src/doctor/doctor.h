/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_DOCTOR_H
#define QM_CLI_DOCTOR_H

/*
 * The checks of an installation.  First everything is looked at
 * (doctor-gather.c); then pure checks say what they find in it, each a row of
 * the table in doctor.c.
 */
#include "base/units.h"
#include "domain/domxml.h"
#include "virt/inventory.h"
#include "ops/diagnose/cluster-status.h"
#include "ops/lookup/lvm.h"
#include "ops/lookup/pool.h"
#include "ops/check/weak-locks.h"
#include "storage/scsi/attached.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"
#include "pacemaker/sbd.h"
#include "ops/remote/remote.h"
#include "rating/facts.h"

typedef enum {
    CLI_FINE, /* of a check without a finding */
    CLI_INFO, /* worth knowing; nothing to mend */
    CLI_WARNING,
    CLI_ERROR,
} cli_severity;

const char *cli_severity_name(cli_severity severity);

/* One LUN of one VM, looked at without registering. */
typedef struct {
    char *resource;
    char *what; /* "vault", "disk vda" */
    char *name; /* "iqn…/1", the same for the same LUN */
    bool vault;
    bool unfenced;      /* a disk that need not take reservations */
    GError *error;      /* NULL: reached, supports reservations */
    bool read_only;     /* write protected at the target */
    uint32_t immediate; /* see qm_lun_info */
    bool untuned;
    uint64_t holder; /* key of the reservation; 0: none */
    unsigned keys;
} cli_lun;

/* A disk or vault on a device that the hosts have attached, as this one sees
 * it. */
typedef struct {
    char *resource;
    char *what; /* "vault", "disk vda" */
    char *path;
    qm_attached *at; /* NULL: @error */
    GError *error;   /* NOT_FOUND: it is not here; UNSUPPORTED: no whole LUN */
    bool reserved;   /* by the VM's owner */
} cli_attached_lun;

/* A disk whose name is that of a logical volume. */
typedef struct {
    char *resource, *group, *name;
    bool active; /* on this node */
    qm_vg_guard guard;
} cli_volume;

/* A file or directory of this host that must be right. */
typedef struct {
    const char *path;
    unsigned forbidden; /* mode bits that must not be there */
    bool must_exist;
    const char *why; /* what could happen */
} cli_path_rule;

typedef struct {
    char *path;
    unsigned mode; /* found */
    bool foreign;  /* owned by another user than root */
    bool missing;
    const cli_path_rule *rule;
} cli_path_state;

#define CLI_HOOK QM_SYSCONFDIR "/libvirt/hooks/qemu.d/quickmig"
/* The units have other names in each distribution. */
#define CLI_SET_NTP "timedatectl set-ntp true"

/* How the distribution runs this host; see doctor-host.c. */
typedef struct {
    char *
        units; /* Pacemaker's order, as systemctl prints it; NULL: no systemd */
    char *denial; /* by AppArmor or SELinux; NULL: none */
    char *closed; /* directory that QEMU's user cannot pass; NULL: none */
    bool no_rule; /* AppArmor has none for the gates */
    struct cli_selinux *selinux; /* NULL: it is not enforcing */
    bool no_hook;                /* it is missing, or not executable */
    const char *full; /* a local directory without free space; NULL: none */
} cli_setup;

typedef struct {
    char *path;
    char *header; /* as "sbd dump" prints it; NULL: it cannot be read */
} cli_sbd_disk;

/* Fencing through a shared disk and a watchdog; see doctor-sbd.c. */
typedef struct {
    const char *file; /* where it is set up; NULL: there is none */
    bool runs;
    char *watchdog;   /* "/dev/null": none */
    bool soft;        /* the kernel's own */
    GPtrArray *disks; /* cli_sbd_disk; NULL: not looked at */
    qm_watchdog fencing;
} cli_sbd;

/* All that was seen.  What could not be asked is NULL, with an error. */
typedef struct {
    qm_cib *cib;
    qm_status *monitor; /* NULL: @cluster_error */
    GError *cluster_error;
    char *self;                      /* this node's name; NULL */
    uint32_t token_ms, consensus_ms; /* 0: not known */
    qm_corosync corosync;            /* all zero: not known */
    GArray *managers;    /* uint32_t: nodes with an attribute manager; NULL */
    GPtrArray *unfenced; /* char *: nodes that no device can fence */
    GPtrArray *looks;    /* qm_vm_report: each VM's vault; NULL: @looks_error */
    GError *looks_error;
    GArray *statuses;         /* qm_vm_status of each of them; may be NULL */
    GError *simulation_error; /* node failures could not be simulated */
    GPtrArray *shortages;     /* of qm__capacity_findings(); may be NULL */
    char *loop;               /* among the order constraints; NULL: none */
    GPtrArray *luns;          /* cli_lun */
    GPtrArray *attached;      /* cli_attached_lun; NULL: not looked for */
    bool takes_keys;          /* multipathd; not asked where no LUN needs it */
    GPtrArray *volumes;       /* cli_volume; NULL: not looked for */
    char *drbd;               /* /proc/drbd; NULL: the module is not loaded */
    GError *volumes_error;    /* their groups are unknown */
    GPtrArray *secrets;       /* cli_finding; NULL: not looked for */
    GPtrArray *direct;        /* cli_finding; NULL: not tested */
    qm_inventory *host;       /* NULL: @host_error */
    GError *host_error;
    qm_rehearsal *migration; /* this node's migration test; NULL: not run */
    char *initiator;         /* NULL: @initiator_error */
    GError *initiator_error;
    GPtrArray *paths;       /* cli_path_state */
    GPtrArray *weak_mounts; /* qm_weak_mount; NULL: not looked for */
    GPtrArray *nfs;         /* qm_nfs_forecast; NULL: not looked for */
    GPtrArray *pools;       /* qm_pool_report; NULL: not looked for */
    GPtrArray *events;      /* qm_ev; NULL: not read */
    bool clock_known, clock_synchronized;
    GArray *clocks; /* qm_clock: the other nodes', and this one's; NULL */
    cli_setup setup;
    cli_sbd sbd;
    unsigned workers;         /* of this node's libvirt; 0: not looked at */
    const char *libvirt_conf; /* where that is set */
} cli_patient;

void cli_patient_gather(const qm_op_context *ctx, cli_patient *p);
/* doctor-secret.c: part of it */
void cli_patient_secrets(const qm_op_context *ctx, cli_patient *p);
/* doctor-direct.c: likewise */
void cli_patient_direct(const qm_op_context *ctx, cli_patient *p);
/* doctor-migration.c: likewise */
void cli_patient_migration(const qm_op_context *ctx, cli_patient *p);
/* doctor-attached.c: likewise */
void cli_patient_attached(cli_patient *p);
/* doctor-lvm.c: likewise */
void cli_patient_volumes(cli_patient *p);
/* doctor-host.c: likewise */
void cli_patient_setup(cli_setup *s);
void cli_setup_clear(cli_setup *s);
/* doctor-peers.c: likewise */
void cli_patient_clocks(cli_patient *p);
/* doctor-files.c: likewise; @table: of mounts, NULL: this host's */
GPtrArray *cli_weak_mounts(const GPtrArray *looks, const char *table);
void cli_patient_nfs(cli_patient *p);
/* doctor-sbd.c: likewise */
void cli_patient_sbd(cli_sbd *s);
void cli_sbd_clear(cli_sbd *s);
/* doctor-load.c: likewise */
void cli_patient_workers(cli_patient *p);
bool cli_runs_here(const cli_patient *p, const qm_vm_report *look);
void cli_patient_clear(cli_patient *p);

typedef struct {
    const struct cli_check *check;
    cli_severity severity;
    char *subject;    /* the VM, node or file it is about; "cluster" */
    char *text;       /* what was found, and what it means */
    char *mend;       /* command; NULL: none that could be named */
    GPtrArray *nodes; /* char *: who has found it; NULL: only this one looks */
} cli_finding;

void cli_finding_free(gpointer finding);

/* Where a check reports to. */
typedef struct cli_examination {
    const cli_patient *patient;
    const struct cli_check *check; /* the one that runs */
    GPtrArray *findings;           /* cli_finding */
} cli_examination;

/* @mend may be NULL; both @text and @mend are taken. */
void cli_find(cli_examination *x, cli_severity severity, const char *subject,
              char *text, char *mend) __attribute__((nonnull(3, 4)));
/* Reports findings that were made while gathering; @found may be NULL. */
void cli_find_all(cli_examination *x, const GPtrArray *found);

/* What a check needs to have been seen; else it is left out. */
typedef enum {
    CLI_NEEDS_NOTHING = 0,
    CLI_NEEDS_CLUSTER = 1 << 0, /* cib and monitor */
    CLI_NEEDS_HOST = 1 << 1,    /* libvirt here */
    CLI_NEEDS_VMS = 1 << 2,     /* looks, and what comes with them */
} cli_needs;

typedef struct cli_check {
    const char *name;
    const char *meaning; /* what is looked at, and why: one sentence */
    cli_needs needs;
    /* One of these is set. */
    void (*run)(cli_examination *x);
    void (*each_resource)(cli_examination *x, const qm_cib_rsc *vm);
    void (*each_vm)(cli_examination *x, const qm_vm_report *vm);
    void (*each_lun)(cli_examination *x, const cli_lun *lun);
} cli_check;

extern const cli_check cli_checks[];
extern const size_t cli_n_checks;

/* Was enough seen for this check? */
bool cli_check_possible(const cli_patient *p, const cli_check *check);
/* Runs the table.  @ret_skipped: how many checks could not be made. */
GPtrArray *cli_examine(const cli_patient *p, unsigned *ret_skipped);

/* --- doctor-all.c: the same on every node --- */

typedef struct {
    char *name;
    char *error;         /* why nothing is known from there; NULL */
    qm_channel *channel; /* while it is being asked */
} cli_node;

extern const qm_remote_op qm__remote_doctor;

/* Asks the other nodes to examine themselves.  GPtrArray of cli_node. */
GPtrArray *cli_round_begin(const qm_op_context *ctx);
/* Waits for them, and adds their findings to those of this node. */
void cli_round_end(const qm_op_context *ctx, GPtrArray *nodes,
                   const cli_patient *patient, GPtrArray *findings);
/* Adds one node's answer, which has five texts for each finding: its check,
 * severity, subject, text and fix.  Pure. */
void cli_round_take(char *const *answer, const char *node, GPtrArray *findings);

/* --- the checks --- */

/* doctor-cluster.c */
void cli_check_cluster(cli_examination *x);
void cli_check_stonith_enabled(cli_examination *x);
void cli_check_stonith_devices(cli_examination *x);
void cli_check_stonith_nodes(cli_examination *x);
void cli_check_quorum(cli_examination *x);
void cli_check_maintenance(cli_examination *x);
void cli_check_detection(cli_examination *x);
void cli_check_links(cli_examination *x);
void cli_check_nodes(cli_examination *x);
void cli_check_attributes(cli_examination *x);
void cli_check_node_daemon(cli_examination *x);
void cli_check_leftovers(cli_examination *x);
void cli_check_ordering(cli_examination *x);
void cli_check_capacity(cli_examination *x);
void cli_check_utilization(cli_examination *x);

/* doctor-vm.c */
void cli_check_stickiness(cli_examination *x, const qm_cib_rsc *n);
void cli_check_allow_migrate(cli_examination *x, const qm_cib_rsc *n);
void cli_check_operations(cli_examination *x, const qm_cib_rsc *n);
void cli_check_timeouts(cli_examination *x, const qm_cib_rsc *n);
void cli_check_on_fail(cli_examination *x, const qm_cib_rsc *n);
void cli_check_guest_agent(cli_examination *x, const qm_cib_rsc *n);
void cli_check_storage_loss(cli_examination *x, const qm_vm_report *vm);
void cli_check_failures(cli_examination *x);
void cli_check_vaults(cli_examination *x);
void cli_check_vault_size(cli_examination *x, const qm_vm_report *look);
void cli_check_reservations(cli_examination *x, const cli_lun *l);
void cli_check_unfenced(cli_examination *x, const qm_vm_report *vm);
void cli_check_target(cli_examination *x, const cli_lun *l);
void cli_check_one_lun_one_vm(cli_examination *x);
void cli_check_ungated(cli_examination *x);
void cli_check_attached(cli_examination *x);
void cli_check_snapshots(cli_examination *x, const qm_vm_report *look);
void cli_check_moving_storage(cli_examination *x, const qm_vm_report *vm);
/* Is it stopped and started where its storage goes? */
bool cli_moves_along(const cli_patient *p, const char *resource);

/* doctor-readiness.c */
void cli_check_failover(cli_examination *x);
void cli_check_guest_health(cli_examination *x);
void cli_check_uplinks(cli_examination *x);

/* doctor-load.c */
void cli_check_load(cli_examination *x);
void cli_check_workers(cli_examination *x);

/* doctor-sbd.c */
void cli_check_sbd(cli_examination *x);
void cli_check_boards(cli_examination *x);

/* doctor-migration.c */
void cli_check_migration(cli_examination *x);

/* doctor-peers.c */
void cli_check_clocks(cli_examination *x);
void cli_check_versions(cli_examination *x);
/* What @node has published; NULL: nothing. */
qm_node_facts *cli_facts_of(const cli_patient *p, const char *node);

/* doctor-files.c */
void cli_check_file_locks(cli_examination *x);
void cli_check_nfs(cli_examination *x);

/* doctor-ceph.c */
void cli_check_rbd(cli_examination *x);

/* doctor-lvm.c */
void cli_check_volumes(cli_examination *x);
void cli_check_drbd(cli_examination *x);

/* doctor-events.c */
void cli_check_notifications(cli_examination *x);
void cli_check_incidents(cli_examination *x);

/* doctor-pools.c */
void cli_check_pools(cli_examination *x);

/* doctor-secret.c */
void cli_check_image_secret(cli_examination *x);
void cli_check_direct(cli_examination *x);

/* doctor-host.c */
void cli_check_daemons(cli_examination *x);
void cli_check_shutdown_order(cli_examination *x);
void cli_check_local_space(cli_examination *x);
void cli_check_runtime_directory(cli_examination *x);
void cli_check_security_module(cli_examination *x);

/* doctor-node.c */
/* The node that is looked at, for people. */
const char *cli_self_name(const cli_patient *p);
void cli_check_libvirt(cli_examination *x);
void cli_check_initiator(cli_examination *x);
void cli_check_permissions(cli_examination *x);
void cli_check_clock(cli_examination *x);
void cli_check_gates(cli_examination *x, const qm_vm_report *look);
void cli_check_definitions(cli_examination *x);
void cli_check_backups(cli_examination *x, const qm_vm_report *look);

#endif
