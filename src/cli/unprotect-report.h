/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_UNPROTECT_REPORT_H
#define QM_CLI_UNPROTECT_REPORT_H

/*
 * The state of quickmig unprotect, and its output.
 */
#include "domain/domxml.h"
#include "image/image-crypt.h"
#include "ops/hand-back.h"
#include "options.h"

typedef struct {
    const cli_options *o;
    qm_vm_ref *target;
    qm_vault_info info;
    qm_record record;
    char *xml; /* with secrets */
    qm_domxml *dom;
    qm_node self;
    GStrv own;         /* constraints that go with it */
    GPtrArray *ties;   /* storage of its disks that Pacemaker moves; or NULL */
    qm_vd *before;     /* what its resource was; NULL: there was none */
    qm_image_key *key; /* of what its vault has encrypted; NULL: none */
    bool held;         /* an earlier command was cut off */
    bool running, started;
    int time; /* seconds that it may take */
} cli_unprotecting;

/* What was done, or would be with --dry-run. */
void cli_unprotect_report(const cli_unprotecting *r, GString *out);
void cli_print_handed_back(const cli_options *o, const qm_handed_back *done,
                           GString *out);

#endif
