/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLUSTER_H
#define QM_CLUSTER_H

/*
 * What the cluster knows: this node, who is a member, quorum, who was fenced,
 * and what nodes publish as attributes.  Answers the question of the
 * interlock against double start: is that owner surely gone?
 */
#include <quickmig/lifecycle.h>
#include <quickmig/error.h>
#include "config/params.h"

typedef struct qm_cluster qm_cluster;

/* Connects to corosync (cmap, quorum).  IO: corosync is not running.
 * INVALID: this node's id does not fit into 16 bits.  TIMEOUT, here and below:
 * a daemon hangs; from then on calls that ask corosync fail at once. */
bool qm__cluster_open(int64_t deadline, qm_cluster **ret, GError **error);
void qm__cluster_close(qm_cluster *c);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_cluster, qm__cluster_close)

/* This node: id, name, boot identity. */
const qm_node *qm__cluster_self(const qm_cluster *c);
/* Node id of a cluster node name, in any case; NOT_FOUND.  INVALID: id over 16
 * bits. */
bool qm__cluster_node(qm_cluster *c, const char *name, qm_node *ret_node,
                      GError **error);
/* Is @owner this host, under a node name or ID that it no longer has?  Also
 * records this boot, to recognize it after a reboot. */
bool
qm__cluster_is_former_self(qm_cluster *c, const qm_node *owner,
                           int64_t deadline, bool *ret_former, GError **error);
/* These two allow corosync 3 s. */
bool qm__cluster_quorate(qm_cluster *c, bool *ret_quorate, GError **error);
bool qm__cluster_is_member(qm_cluster *c, uint32_t node_id, bool *ret_member,
                           GError **error);
/* Keeps in mind who is a member now. */
bool qm__cluster_remember(qm_cluster *c, GError **error);
/* The whole cluster waits for a move to end before it recovers what was lost.
 * CANCELLED: one of those is no member any more, or quorum is lost. */
bool qm__cluster_still_whole(qm_cluster *c, GError **error);
/* Token + consensus + margin, µs: how long membership may lag. */
int64_t qm__cluster_lag(qm_cluster *c);
/* What of it corosync is configured with, ms. */
void qm__cluster_totem(const qm_cluster *c, uint32_t *ret_token_ms,
                       uint32_t *ret_consensus_ms);

/*
 * Is the record's owner surely gone?  Gone: a fencing has ended the record's
 * boot; or it has published "released generation g"; or it is a member in
 * another boot.  cluster-gone.c has the reasoning.
 * @ret_why: one line for the log, caller frees; set for yes and no.
 */
bool qm__cluster_owner_gone(qm_cluster *c, const uint8_t *vm_uuid,
                            const qm_record *record, int64_t deadline,
                            bool *ret_gone, char **ret_why, GError **error);
/* The same, but says no only after the membership lag, and while the owner's
 * fencing is under way only near @deadline (so @deadline should be the
 * action's, not the lag's). */
bool qm__cluster_wait_gone(qm_cluster *c, const uint8_t *vm_uuid,
                           const qm_record *record, int64_t deadline,
                           bool *ret_gone, char **ret_why, GError **error);
/* This node's own last fencing, as a record of its says it (never 0). */
bool qm__cluster_own_fencing(qm_cluster *c, int64_t deadline,
                             int64_t *ret_fenced_us, GError **error);

#define QM_CLOCK_TOLERANCE (5 * QM_S) /* between nodes */

#define QM_ATTRIBUTE_BOOT "quickmig-boot" /* BOOT@TIME */

/* Publishes this node's boot and watchdog, once it has joined.  Before the
 * first start. */
bool qm__cluster_publish_boot(qm_cluster *c, int64_t deadline, GError **error);
/* This node has destroyed the VM and stopped its gates, for good as far as
 * @generation goes.  Known to all nodes when it returns. */
bool qm__cluster_publish_released(qm_cluster *c, const uint8_t *vm_uuid,
                                  uint64_t generation, int64_t deadline,
                                  GError **error);
/* A standby attribute with the lifetime "reboot" overrides the permanent one,
 * whatever its value. */
bool qm__node_end_transient_standby(const char *node, int64_t deadline,
                                    GError **error);
/* Sets a transient attribute of this node; @value NULL: removes it. */
bool qm__cluster_tell(const char *name, const char *value, int64_t deadline,
                      GError **error);
/* Sets all of the attributes @prefix + @names of @node, which it has already,
 * at once. */
bool qm__cluster_change(const char *node, const char *prefix, GStrv names,
                        const char *value, int64_t deadline, GError **error);
/* How the disks of its VMs are, see hints/storage-word.h. */
#define QM_ATTRIBUTE_STORAGE "quickmig-storage"
/* What every node that is up has told by that name: node to value, unref it. */
bool qm__cluster_get_told(const char *name, int64_t deadline,
                          GHashTable **ret_values, GError **error);
/* Sets a private attribute, which runs no scheduler.  A node's attributes leave
 * with it; @outlive_node sets it on up to two other nodes as well. */
bool qm__cluster_share(qm_cluster *c, const char *name, const char *value,
                       bool outlive_node, int64_t deadline, GError **error);
/* How one move shall be made ("quick", "live"), told by whoever asks for it
 * to the node that the VM leaves.  @mode NULL: as the resource says. */
bool qm__cluster_set_mode(const char *resource, const char *node,
                          const char *mode, int64_t deadline, GError **error);
/* On this node.  @ret_mode NULL: nobody has said; caller frees. */
bool qm__cluster_get_mode(const char *resource, int64_t deadline,
                          char **ret_mode, GError **error);
/* The mark of a libvirt secret on a node, and where it is asked for: NULL: it
 * has told none; the caller frees. */
bool qm__cluster_tell_secret(const char *secret, const char *mark,
                             int64_t deadline, GError **error);
bool qm__cluster_get_secret(const char *secret, const char *node,
                            int64_t deadline, char **ret_mark, GError **error);
/* The whole reason of an action's failure on this node: Pacemaker shows 127
 * bytes of it (qm__short_reason()). */
bool qm__cluster_tell_failure(const char *resource, const char *reason,
                              int64_t deadline, GError **error);
/* What every node that is up has told: node to reason, unref it. */
bool qm__cluster_get_failures(const char *resource, int64_t deadline,
                              GHashTable **ret_reasons, GError **error);
/* Writes this node's capacity (vCPUs, MiB) as Pacemaker's utilization, unless
 * an administrator has set another one. */
bool qm__cluster_publish_capacity(const char *node, int64_t cpu, int64_t memory,
                                  int64_t deadline, GError **error);
/* Ids (uint32_t) of the nodes whose pacemaker-attrd runs, as corosync has it;
 * unref it. */
bool qm__cluster_attribute_managers(int64_t deadline, GArray **ret_nodes,
                                    GError **error);
/* Does Pacemaker shut this node down? */
bool qm__cluster_shutting_down(qm_cluster *c, int64_t deadline,
                               bool *ret_shutting_down, GError **error);
/* The same without a connection; true if that is unknown. */
bool qm__node_may_be_leaving(int64_t deadline);

/* For quickmigd: saves this node's other processes the query of corosync's node
 * list for ten seconds, or ends that. */
void qm__cluster_share_nodes(bool connected);

/* --- the CIB --- */

typedef struct {
    char *id; /* resource id */
    qm_config *config;
    const qm_params *params; /* of @config */
    const char *vault;       /* the same as in @params; NULL: not set */
    char *backup_failure;    /* see backup-failure.h; may be NULL */
    char *restore_test;      /* likewise */
    int64_t backup_owed_us;  /* see backup-schedule.h */
} qm_resource;

/* The parameters of one VM on this node.  NOT_FOUND; INVALID: its vault is. */
bool qm__cluster_config(const char *resource, int64_t deadline, qm_config **ret,
                        GError **error);

/* Every ocf:quickmig:VirtualMachine in the CIB, as GPtrArray of qm_resource
 * with a free function set.  @node: where its parameters count; NULL: here. */
bool qm__cluster_resources(const char *node, int64_t deadline, GPtrArray **ret,
                           GError **error);

#endif
