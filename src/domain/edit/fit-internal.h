/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FIT_INTERNAL_H
#define QM_FIT_INTERNAL_H

/*
 * Shared by fit*.c.  What is changed for one host is kept in the XML's
 * metadata, as the vault has it:
 *
 *   <quickmig:fitted xmlns:quickmig="urn:quickmig:fitted:1">
 *     <quickmig:was place="graphics 0" value="10.77.0.1" now="10.77.0.2"/>
 */
#include <libxml/tree.h>
#include "fit.h"

typedef struct {
    const qm_fit_host *host;
    xmlNode *root, *devices;
    xmlNode *old;  /* what was changed for the last host; NULL: nothing */
    xmlNode *kept; /* the same, for this one */
    GStrv changes;
} qm_fitting;

/* What the vault has at @place, where the XML says @now.  What somebody has
 * changed since counts as it is.  The caller frees. */
char *qm__fit_wanted(const qm_fitting *f, const char *place, const char *now);
/* Here it is @there, and not that. */
void qm__fit_keep(qm_fitting *f, const char *place, const char *wanted,
                  const char *there);

void qm__fit_pins(qm_fitting *f);

#endif
