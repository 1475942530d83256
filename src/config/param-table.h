/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CONFIG_PARAM_TABLE_H
#define QM_CONFIG_PARAM_TABLE_H

/*
 * The parameters of ocf:quickmig:VirtualMachine.  The table drives parsing,
 * validation, the agent's meta-data and its manual page.
 */
#include "params.h"

typedef enum {
    QM_UNIT_NONE,
    QM_UNIT_MS,
    QM_UNIT_SECONDS,
    QM_UNIT_PERCENT,
    QM_UNIT_MIB_PER_S
} qm_unit;

typedef struct {
    const char *name;
    const char *type;          /* OCF content type: string, integer, select */
    const char *default_value; /* NULL: none */
    const char *choices;       /* select: "a b c"; else NULL */
    unsigned min, max;         /* integer */
    qm_unit unit;              /* of a number that is given without one */
    bool unique;
    bool reloadable;     /* it can change without a restart */
    const char *applies; /* at the next such event; NULL: at once */
    /* An invalid value of a tuning parameter is replaced by the default.  A
     * safety parameter has a @safest value, or a function that returns what can
     * safely be kept of the invalid one. */
    const char *safest;
    char *(*salvage)(const char *value);
    const char *if_invalid; /* the effect, unless it is "using VALUE" */
    const char *shortdesc, *longdesc;
    bool (*check)(const char *value, GError **error); /* NULL: by type */
    /* Where the value goes: to the field at @offset. */
    enum { QM_PARAM_ENUM, QM_PARAM_TEXT, QM_PARAM_NUMBER, QM_PARAM_FLAG } kind;
    size_t offset;
    const unsigned *values; /* of an enum, in the order of @choices */
} qm_parameter;

const qm_parameter *qm__parameters(size_t *ret_count);
/* NULL: this release has no such parameter. */
const qm_parameter *qm__parameter_find(const char *name);

#endif
