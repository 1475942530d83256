/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MODELS_H
#define QM_MODELS_H

/*
 * Models of the cluster from XML.  They live until the test program ends.
 */
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"

static inline void *
keep_reachable(void *model)
{
    static GSList *all;

    g_assert(model != NULL);
    all = g_slist_prepend(all, model);
    return model;
}

static inline qm_cib *
cib_of(const char *text)
{
    qm_cib *model = NULL;

    (void) qm__cib_parse(text, &model, NULL);
    return keep_reachable(model);
}

/* NULL: there is none, as after a query that has failed. */
static inline qm_status *
status_of(const char *text)
{
    qm_status *model = NULL;

    return text != NULL && qm__status_parse(text, &model, NULL)
               ? keep_reachable(model)
               : NULL;
}

#endif
