/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_OUTAGE_H
#define QM_CLI_OUTAGE_H

/*
 * VMs that should run and do not, and why.  Pacemaker keeps the last failure of
 * each node, but only 127 bytes of its reason; the nodes that are up have the
 * rest.  The vault's history has what is gone from there, and stands in where
 * no cluster answers.
 */
#include <quickmig/vault.h>
#include "base/xml-walk.h"

typedef struct {
    char *node;
    char *action; /* "start" */
    char *reason; /* never NULL */
} cli_failure;

typedef struct {
    char *resource;      /* NULL: not known */
    char *lost;          /* the node that ran it, which is gone and was not
                            fenced; NULL: none */
    bool cannot_fence;   /* it was tried, and failed */
    GPtrArray *failures; /* cli_failure */
} cli_outage;

/* Starts that have failed since the VM was stopped or saved, as its history
 * (qm_history, oldest first) tells: the last of each node.  Pure. */
GPtrArray *cli_failures_read(const GArray *entries);

/* Pure.  NULL: it runs, is being started, or shall not run.  @cib, @monitor
 * NULL: no cluster answers; @past: of the above, may be NULL. */
cli_outage *cli_outage_new(xmlNode *cib, xmlNode *monitor, const char *resource,
                           const GPtrArray *past);
/* Gets the whole of reasons that were cut. */
void cli_outage_complete(cli_outage *down, int64_t deadline);
void cli_outage_free(cli_outage *down);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(cli_outage, cli_outage_free)

/* "n3, which ran it, is lost …", "restore on n2: …": one line each. */
GStrv cli_outage_lines(const cli_outage *down);
/* The same in one; the caller frees. */
char *cli_outage_text(const cli_outage *down);
/* What to do about it; the caller frees. */
char *cli_outage_mend(const cli_outage *down);
/* Has fencing of @node failed last time? */
bool cli_cannot_fence(xmlNode *monitor, const char *node);

#endif
