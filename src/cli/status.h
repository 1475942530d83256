/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_STATUS_H
#define QM_CLI_STATUS_H

/*
 * What there is to say of a VM: its vault's word, and Pacemaker's.
 */
#include "ops/status/status.h"
#include "options.h"
#include "terminal/output.h"

/* An object.  @steady: without what changes all the time. */
void cli_status_json(JsonBuilder *b, const qm_vm_report *look,
                     const qm_vm_status *standing, bool steady);
/* Adds "nodes" and "blocked" to the object that is open. */
void cli_cluster_json(JsonBuilder *b, const qm_snapshot *scene);
/* @looks: qm_vm_report; @standings: qm_vm_status of each. */
void
cli_status_text(const GPtrArray *looks, const GArray *standings, GString *out);

/* The usual form: the cluster's condition, then storage and VMs. */
bool cli_status_is_brief(const cli_options *o);
void cli_brief_cluster(const qm_snapshot *cluster, GString *out);
void cli_brief_vms(const qm_status_result *result, GString *out);

/* quickmig status --watch: until nobody reads it. */
bool cli_status_watch(const cli_options *o, GError **error);

#endif
