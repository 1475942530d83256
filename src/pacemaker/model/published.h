/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MODEL_PUBLISHED_H
#define QM_MODEL_PUBLISHED_H

/*
 * What the nodes have told of themselves in transient attributes, out of one
 * look at the CIB.  Pure.
 *
 *   quickmig-facts          facts.h
 *   quickmig-cpu            cpu.h
 *   quickmig-eligible-RES   "here" (it runs there), "doubt", "last" or "no":
 *                           see rating/verdict.h
 *   quickmig-reason-RES     why not
 *   quickmig-machine-RES    the machine type that it runs as here
 *   quickmig-initiator      its iSCSI initiator's name
 *   quickmig-storage        how its VMs' disks are: storage-word.h
 *   quickmig-uplinks        carrier of its guest networks: rating/uplinks.h
 *   quickmig-definition-UUID  it has changed that VM: definition-sync.c
 *   quickmig-rating-RES     score of a node that takes it (rating/spread.h)
 */
#include <quickmig/error.h>
#include "cib-model.h"

#define QM_TOLD_FACTS      "quickmig-facts"
#define QM_TOLD_INITIATOR  "quickmig-initiator"
#define QM_TOLD_ELIGIBLE   "quickmig-eligible-"
#define QM_TOLD_REASON     "quickmig-reason-"
#define QM_TOLD_RATING     "quickmig-rating-"
#define QM_TOLD_DEFINITION "quickmig-definition-"

typedef struct qm_told qm_told;

qm_told *qm__told_read(const qm_cib *cib);
void qm__told_free(qm_told *told);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_told, qm__told_free)

/* Every node of the cluster, sorted. */
const char *const *qm__told_nodes(const qm_told *told);
/* And may VMs be started there?  Not in standby or maintenance. */
bool qm__told_is_online(const qm_told *told, const char *node);
/* Has its quickmigd published its facts? */
bool qm__told_has_daemon(const qm_told *told, const char *node);
/* The attribute "@prefix@name" (@name NULL: "@prefix"); NULL: not told. */
const char *qm__told_get(const qm_told *told, const char *node,
                         const char *prefix, const char *name);
/* Names of @node's attributes with @prefix, without it; the caller frees. */
GStrv qm__told_names(const qm_told *told, const char *node, const char *prefix);
/* The node that says "here"; NULL: none. */
const char *qm__told_where(const qm_told *told, const char *resource);
/* Why @node should not have @resource, as it says itself; NULL: it may.
 * @ret_doubt: it might all the same. */
const char *qm__told_reason(const qm_told *told, const char *node,
                            const char *resource, bool *ret_doubt);

#endif
