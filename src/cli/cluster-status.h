/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_CLUSTER_STATUS_H
#define QM_CLI_CLUSTER_STATUS_H

/*
 * A snapshot of the cluster, and one VM's status in it.
 */
#include "look.h"
#include "ops/op.h"

/* The cluster as it is at one moment. */
typedef struct {
    xmlDoc *cib_doc, *monitor_doc;
    xmlNode *cib, *monitor; /* both NULL: it does not answer */
    GHashTable *storage;    /* node -> what it tells of its VMs' disks */
} cli_scene;

bool cli_scene_read(const qm_op_context *ctx, cli_scene *ret, GError **error);
void cli_scene_clear(cli_scene *scene);

/* Pacemaker's word, and that of the VM's node. */
typedef struct {
    cli_outage *down;    /* why it is; NULL: it is not, or nobody knows */
    char *doing;         /* "starting" …; NULL: nothing */
    bool known;          /* else the next one says nothing */
    bool wanted;         /* false: somebody has stopped it */
    const char *storage; /* "open" …; NULL: not known, or it does not run */
} cli_standing;

void cli_standing_read(const cli_scene *scene, const cli_look *look,
                       int64_t deadline, cli_standing *ret);
void cli_standing_clear(cli_standing *standing);

#endif
