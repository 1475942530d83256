/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_FORECAST_H
#define QM_OPS_FORECAST_H

/*
 * Predicts a VM's migrations from the nodes' published facts
 * (pacemaker/model/published.h), its vault and its earlier migrations.
 */
#include "ops/op.h"
#include "pacemaker/carrier.h"
#include "domain/domxml.h"
#include "domain/needs.h"
#include "ops/plan/guest-load.h"
#include "ops/plan/planning.h"
#include "ops/lookup/vm-report.h"
#include "pacemaker/model/published.h"

typedef struct {
    qm_told *told;
    qm_rating_rules rules;
    char *node_speed; /* migration_speed of the nodes; NULL: not set */
    /* of one VM; NULL and 0 if none was named */
    qm_vm_ref *target;
    qm_vault_info info;
    qm_record record;
    qm_needs *needs;
    qm_domxml *dom;
    GStrv displays; /* addresses of one host that they listen on */
    char *bound;    /* why it cannot leave the node @bound_to; NULL: it can */
    char *bound_to;
    char *mode;                         /* the resource's */
    const qm_transport_kind *transport; /* that it is configured for */
    char *blocker, *paused;             /* see qm__move_survey_query_qemu() */
    bool suspended;                     /* likewise */
    qm_guest_load load;                 /* only if the caller measures it */
    uint64_t direct_rate;    /* of its last direct migration; 0: none yet */
    const char *where;       /* node that it runs on; NULL: none */
    qm_planner *planner;     /* NULL: the VM is no cluster resource */
    char *next;              /* see qm__move_survey_choose(); NULL: none */
    GPtrArray *next_effects; /* of a move there; NULL: the VM does not run */
    uint64_t bytes;          /* of its last image; 0: none yet */
    uint64_t rate;           /* at which that was written, bytes/s */
    uint64_t pause_us;       /* of its last move; 0: none yet */
    uint64_t save_pause_us;  /* what its last save had of that */
    uint64_t restore_us;     /* that its last restore took */
    GPtrArray *steps; /* qm_carrier_step: storage that moves with it; or NULL */
} qm_move_survey;

/* @vm NULL: of the nodes alone. */
bool
qm__move_survey_read(const qm_op_context *ctx, const char *vm,
                     bool with_planner, qm_move_survey *ret, GError **error);
void qm__move_survey_clear(qm_move_survey *outlook);

/* Overrides the resource's mode, unless @mode is NULL. */
void qm__move_survey_set_mode(qm_move_survey *outlook, const char *mode);
/* Adds what only the VM's node knows, if that answers; see qm_vault_contents.
 * No qm_peer may be open. */
void
qm__move_survey_query_qemu(const qm_op_context *ctx, qm_move_survey *outlook);

/* Finds the node that a move takes if none is named. */
bool qm__move_survey_choose(qm_move_survey *outlook, GError **error);

/* NULL: there is no VM, it is no cluster resource, or it runs on @node. */
const qm_rehearsal *
qm__move_survey_rehearsal(const qm_move_survey *outlook, const char *node);
/* A node's published facts; NULL: none.  The caller frees. */
qm_node_facts *
qm__move_survey_facts(const qm_move_survey *outlook, const char *node);
/* Rates @node for the VM (or for any VM, if none was named). */
void qm__move_survey_rate(const qm_move_survey *outlook, const char *node,
                          const qm_node_facts *facts, qm_rating *ret);
/* Why it should not run on @node; NULL: no known reason.  @ret_doubt: this is
 * only a warning. */
const char *qm__move_survey_obstacle(const qm_move_survey *outlook,
                                     const char *node, bool *ret_doubt);

/* Why a migration to @node would be refused or fail, with the guest still
 * running; NULL: no known reason.  The caller frees. */
char *qm__move_survey_refusal(const qm_move_survey *outlook, const char *node);

typedef enum {
    QM_METHOD_LIVE,
    QM_METHOD_QUICK,  /* the guest runs while its memory is copied once */
    QM_METHOD_PAUSED, /* it is paused for the whole copy */
    QM_METHOD_SAVE,   /* Pacemaker stops and starts it; it keeps its memory */
    QM_METHOD_REBOOT,
} qm_method;

const char *qm__method_name(qm_method method);

/* What a move would be, as far as it was measured.  A reboot has no figures. */
typedef struct {
    qm_method method;
    char why[256];  /* it is not live; may be empty */
    uint64_t bytes; /* of the image */
    uint64_t rate;  /* bytes/s */
    enum { QM_FROM_NOTHING, QM_FROM_LAST, QM_FROM_NODES } from; /* the rate */
    bool limited; /* the rate is the bandwidth limit instead */
    uint64_t took_us, pause_us;
    unsigned throttle; /* percent of its CPU time that the guest would lose */
    bool diverges;     /* even so the copy would not end without a long pause */
    bool restores_later; /* the destination has no quickmigd */
    /* Parts of the pause, with QM_METHOD_SAVE; else 0. */
    uint64_t save_us, storage_us, restore_us;
} qm_forecast;

/* Uses the rates that both nodes published, else the VM's last migration.
 * @effects: of that move, after qm__effects_find_reboots(); NULL: unknown. */
void qm__forecast_move(const qm_move_survey *outlook, const char *node,
                       const GPtrArray *effects, qm_forecast *ret);

#endif
