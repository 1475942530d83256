/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_EFFECT_H
#define QM_PACEMAKER_EFFECT_H

/*
 * What Pacemaker would do to one resource, and why.
 */
#include <glib.h>

typedef enum {
    QM_EFFECT_START,
    QM_EFFECT_STOP,
    QM_EFFECT_RESTART,
    QM_EFFECT_MOVE, /* stopped, and started on another node */
    QM_EFFECT_MIGRATE,
    QM_EFFECT_PROMOTE,
    QM_EFFECT_DEMOTE,
    QM_EFFECT_STAY,  /* it would not leave its node, or not go to @to */
    QM_EFFECT_OTHER, /* a reload, a blocked action, or an action on a node */
} qm_effect_kind;

typedef enum {
    QM_IMPACT_EXPECTED, /* part of what was requested */
    QM_IMPACT_SIDE,     /* not requested, but nothing is interrupted */
    QM_IMPACT_HARMFUL,
} qm_impact;

/* Reference-counted; it owns its strings. */
typedef struct {
    qm_effect_kind kind;
    char *resource;   /* NULL: an action on @node */
    char *node;       /* where it runs before; NULL: nowhere */
    char *to;         /* its new node; NULL: none, or the same */
    bool promoted;    /* afterwards */
    bool vm;          /* of any resource agent */
    bool clone;       /* an instance of a clone or bundle */
    bool fence;       /* a fence device */
    char *summary;    /* as crm_simulate prints it: "Move ip ( n1 -> n2 )" */
    char *reason;     /* the scheduler's own; may be NULL */
    char *input;      /* GRefString: the CIB from which it was scheduled */
    qm_impact impact; /* set by src/rating */
    char *cause;      /* NULL: not known */
    char *fix;        /* a command that removes the cause; may be NULL */
    char *constraint; /* its id, if a constraint is the cause */
    bool capacity;    /* lack of capacity is the cause */
    char *reboot;     /* why its guest loses its memory; set by src/ops */
} qm_effect;

qm_effect *qm__effect_new(qm_effect_kind kind, const char *resource);
/* "stop", "migrate" … */
const char *qm__effect_name(qm_effect_kind kind);
/* "db would be stopped on n1 (colocation constraint apart)"; caller frees. */
char *qm__effect_text(const qm_effect *effect);
/* The same with "will", for a command that goes ahead. */
char *qm__effect_announcement(const qm_effect *effect);

/* A list of effects.  Adding one passes a reference. */
GPtrArray *qm__effects_new(void);
/* Shares the elements. */
GPtrArray *qm__effects_copy(const GPtrArray *effects);
/* The last one of @resource; or NULL. */
qm_effect *qm__effects_last(const GPtrArray *effects, const char *resource);
unsigned qm__effects_count(const GPtrArray *effects, qm_impact impact);
/* The harmful ones in one line, and a fix; NULL: none.  The caller frees. */
char *qm__effects_harm(const GPtrArray *effects);

#endif
