/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_PROTECT_H
#define QM_OPS_PROTECT_H

/*
 * Turns a libvirt VM into a cluster resource.
 */
#include "domain/domxml.h"
#include "image/image-crypt.h"
#include "virt/vm.h"
#include "ops/lookup/pool.h"
#include "ops/resource/virtual-domain.h"
#include "pacemaker/model/cib-model.h"
#include "ops/handover/handover-plan.h"
#include "ops/registry.h"
#include "ops/cluster/storage-owner.h"
#include "ops/handover/handover.h"

typedef struct {
    const char *vm;    /* its name in libvirt */
    const char *vault; /* address; NULL: in a pool */
    const char *pool;  /* its name; NULL: the only one that suits */
    const char *xml;   /* file with its domain XML; NULL: libvirt has it */
    const char *image_secret; /* of the VM that it is a copy of; or NULL */
    const char *health_check; /* that parameter; NULL: by the VM's XML */
    const char *migration_uri, *stop_action; /* the same; NULL: not given */
    unsigned preflight;                      /* qm_preflight_flag */
    bool force;           /* ignore warnings, and overwrite data in the vault */
    bool ignore_warnings; /* only those about its devices */
    bool restart;         /* shut a running guest down instead of saving it */
    bool stopped;         /* do not start it */
    bool as_listed; /* @stopped says whether it was off: it must still be */
    bool approved;  /* @stopped may stop a running guest */
    bool recover; /* only recreate the resource of @vault, in whatever state */
    bool dry_run;
    const char *resource; /* that an administrator has written; see define.h */
} qm_protect_request;

/* What the operation found and planned; also its working state. */
typedef struct {
    const qm_op_context *ctx; /* NULL afterwards */
    const qm_protect_request *request;
    qm_url *url;         /* of the vault; NULL until one is chosen */
    GPtrArray *pools;    /* qm_pool, of the cluster; NULL: unknown */
    const qm_pool *pool; /* in which the vault has to be created; or NULL */
    bool checked;        /* all checks have passed */
    char *node;          /* where it was started */
    /* The resource of an interrupted run that was only completed; or NULL.  If
     * set,
     * @info is the only other result. */
    char *completed;
    bool has_info;
    qm_vault_info info;
    char *xml; /* with secrets */
    qm_domxml *dom;
    GPtrArray *carriers; /* qm_carrier, of the cluster; NULL: unknown */
    qm_hardware *hardware;
    qm_vm *vm;         /* in this host's libvirt */
    unsigned defined;  /* qm_defined */
    GPtrArray *checks; /* qm_disk_check */
    bool formatted;    /* the vault was already this VM's */
    bool reprotect;    /* its resource was deleted; only the vault is left */
    bool resuming;     /* an interrupted protect is resumed */
    bool live;         /* it keeps its memory, here or in its vault */
    qm_record record;
    qm_handover_plan handover;
    bool off;          /* it is not started */
    qm_vd *before;     /* its VirtualDomain resource; NULL: none */
    GStrv changes;     /* to that resource and the rest of the CIB */
    bool stays_put;    /* the site does not allow it to migrate */
    bool lapses;       /* some of that resource's settings are not translated */
    char *secret;      /* its image_secret, as far as it is chosen here */
    qm_image_key *key; /* of that secret; NULL: none */
    qm_node self;
    uint64_t rate; /* of its last save, bytes a second; 0: unknown */
    qm_vm_config *plan;
    unsigned size_flags; /* qm_preflight_flag, for the size of the vault */
    qm_op_context timed; /* @ctx, whose time limit follows the VM's size */
    qm_op_entry *entry;
    qm_lock *journal;
    qm_handover_state guest;
    const qm_newcomers *others; /* of its wave; may be NULL */
    bool staged;                /* only its new resource is missing */
    GError *error;              /* until the operation has ended */
} qm_protect_result;

/* Zero @ret before the call, and clear it even on failure. */
bool qm__op_protect(const qm_op_context *ctx, const qm_protect_request *request,
                    qm_protect_result *ret, GError **error);
void qm__protect_result_clear(qm_protect_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_protect_result, qm__protect_result_clear)

/* The steps of qm__op_protect(), for a wave of VMs.  Each sets the error of a
 * VM that fails, and skips one that has.  The first changes nothing, unless it
 * completes an interrupted run. */
void qm__protect_plan(const qm_op_context *ctx,
                      const qm_protect_request *request, qm_protect_result *p);
void qm__protect_prepare(qm_protect_result *p);
void qm__protect_commit(const GPtrArray *wave);
void qm__protect_watch(const GPtrArray *wave);

/* Does it start a VM that is off?  Once that is planned. */
bool qm__protect_boots(const qm_protect_result *p);

/* Sets @p->secret to the image_secret that the VM has had, if any. */
bool qm__protect_find_secret(qm_protect_result *p, GError **error);
/* protect-migration.c: adds to @p->plan. */
bool qm__protect_plan_migration(qm_protect_result *p, const qm_cib *cib,
                                GError **error);

/* Its first part, in protect-checks.c. */
bool qm__protect_check(qm_protect_result *p, GError **error);

/* protect-pool.c.  Sets @p->url if the VM has a vault in a pool already. */
bool qm__protect_find_vault(qm_protect_result *p, GError **error);
/* Once its XML is known: sets it in any case. */
bool qm__protect_choose_vault(qm_protect_result *p, GError **error);

#endif
