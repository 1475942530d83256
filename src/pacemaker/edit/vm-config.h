/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_VM_CONFIG_H
#define QM_PACEMAKER_VM_CONFIG_H

/*
 * The cluster configuration of one VM (resource, constraints, quickmigd's
 * clone), as CIB XML and as equivalent crm and pcs commands.  Pure.
 */
#include <stdint.h>
#include <glib.h>

#define QM_GUARD_SUFFIX                                                        \
    "-quickmig-protecting" /* ID of its is-managed=false                       \
                            */
#define QM_STICKINESS 200
#define QM_DAEMON_ID  "quickmigd"
#define QM_CLONE_ID   QM_DAEMON_ID "-clone"

/*
 * Pacemaker counts every busy vCPU as load.  Above twice this value per CPU
 * (1.6 with the default of 80 %) it runs only one action at a time in the
 * whole cluster.  Such load is normal on a VM host.
 */
#define QM_LOAD_THRESHOLD "1000%"

/* Colocation and order with a storage resource. */
typedef struct {
    char *id;         /* of the storage resource, as constraints name it */
    char *text;       /* "file system /vm" */
    const char *role; /* that it must have; NULL: Started */
    bool cloned;      /* all nodes have it, so it does not move */
    bool with, after; /* the colocation, or the order, is missing */
} qm_storage_dep;

typedef struct {
    char *id; /* of the resource */
    char *vault;
    char *hypervisor; /* NULL: default */
    unsigned vcpus;
    uint64_t memory;      /* bytes */
    int64_t teardown;     /* see qm__teardown_time() */
    unsigned start, stop; /* timeouts of actions that copy memory, seconds */
    unsigned migrate;     /* that of migrate_to, if it is longer than @stop */
    bool stopped;         /* target-role=Stopped */
    bool bound;           /* its memory cannot be saved */
    bool teamed;          /* … or only by a live migration */
    bool unfenced;        /* allow_unfenced=true */
    bool stickiness;      /* set resource-stickiness */
    bool daemon;          /* also create the clone of ocf:quickmig:Node */
    char *clone;          /* its id */
    char *properties; /* property set for load-threshold; NULL: already set */
    GStrv allowed;    /* opt-in cluster: nodes to allow it on; else NULL */
    GPtrArray *ties;  /* qm_storage_dep; may be NULL */
    GStrv chosen;     /* like @more, which these override */
    GStrv more;       /* further parameters: name, value, …; may be NULL */
} qm_vm_config;

/* The caller frees all returned strings. */

/* <configuration>, for qm__cib_apply().  @guarded: with is-managed=false. */
char *qm__vm_config_xml(const qm_vm_config *p, bool guarded);
/* All parameters that the resource gets, as NAME=VALUE. */
GStrv qm__vm_config_assignments(const qm_vm_config *p);
/* Only the clone of quickmigd. */
char *qm__daemon_clone_xml(void);
/* Commands that create the same. */
char *qm__vm_config_crm(const qm_vm_config *p);
char *qm__vm_config_pcs(const qm_vm_config *p);
/* Only the command that creates the resource, without utilization. */
char *qm__primitive_crm(const qm_vm_config *p);
char *qm__primitive_pcs(const qm_vm_config *p);
/* Append the missing storage constraints. */
void
qm__storage_deps_xml(const GPtrArray *ties, const char *resource, GString *out);
void
qm__storage_deps_pcs(const GPtrArray *ties, const char *resource, GString *out);
void
qm__storage_deps_crm(const GPtrArray *ties, const char *resource, GString *out);

/* @word, quoted only if the shell needs it. */
char *qm__shell_word(const char *word);
/* NAME=VALUE, quoted likewise. */
char *qm__shell_assignment(const char *name, const char *value);
/* " NAME=VALUE" for each of @p->more. */
char *qm__vm_config_extra(const qm_vm_config *p);

#endif
