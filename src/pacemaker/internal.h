/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLUSTER_INTERNAL_H
#define QM_CLUSTER_INTERNAL_H

/*
 * Private to src/pacemaker and its unit tests.
 */
#include "base/spawn.h"
#include "cib.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"
#include "base/xml-walk.h"
#include "cib-news.h"
#include "verdict.h"

#define QM_EXIT_NO_SUCH 105 /* CRM_EX_NOSUCH, of Pacemaker's tools */

/* What can be seen of the node that owns a VM. */
typedef struct {
    bool member;        /* of corosync's present membership */
    bool removed;       /* the CIB has no node of its name */
    bool fencing;       /* its fencing is in progress */
    qm_verdict verdict; /* on the record's boot */
    int64_t now;        /* monotonic µs */
    uint64_t released;  /* generation it says it let go of; 0: none */
    bool boot_ended;    /* it has said so of the record's boot */
    bool boot_known;    /* it is a member, and has published its boot: */
    uint8_t boot[QM_UUID_LEN];
} qm_seen;

typedef enum {
    QM_GONE_NO,       /* not surely */
    QM_GONE_FENCED,   /* in the record's boot */
    QM_GONE_RELEASED, /* it said so itself, for this generation */
    QM_GONE_REBOOTED  /* it has joined in a later boot */
} qm_gone;

/* The interlock against double start, pure. */
qm_gone qm__gone_decide(const qm_record *record, const qm_seen *seen);

/* cluster-identity.c, pure.  @owner has one of this host's boot IDs: may @self
 * replace its name and ID?  @nodes: that section of the CIB. */
bool qm__identity_is_former(const qm_node *owner, const qm_node *self,
                            const qm_cib *nodes);
/* The IDs of this host's last boots before @boot, separated by spaces; NULL:
 * none is known.  The caller frees. */
char *qm__identity_ended_boots(const uint8_t *boot);

/* cib-load.c.  crm_mon's XML; @brief: only nodes and resources. */
bool
qm__status_query(bool brief, int64_t deadline, char **ret_xml, GError **error);
/* The CIB's nodes section. */
bool qm__cib_load_nodes(int64_t deadline, qm_cib **ret, GError **error);
/* model/status-model.c: of a part of another document. */
qm_status *qm__status_of_element(xmlNode *root);

/* cluster.c */
bool qm__cluster_member_until(qm_cluster *c, uint32_t node_id, int64_t deadline,
                              bool *ret_member, GError **error);

/* cluster-attributes.c */
/* A transient attribute of @node.  @ret_value NULL: it is not set. */
bool qm__attribute_query(const char *name, const char *node, int64_t deadline,
                         char **ret_value, GError **error);
/* What every node that is up says of its boot: name to value, unref it. */
bool
qm__attribute_boots(int64_t deadline, GHashTable **ret_boots, GError **error);
/* Pure: attrd_updater's XML, host to value.  CORRUPT. */
bool
qm__attribute_hosts(const char *xml, GHashTable **ret_hosts, GError **error);
bool qm__attribute_boot(const char *node, int64_t deadline, bool *ret_known,
                        uint8_t *ret_boot, GError **error);
/* Has @node published that?  @nodes: that section of the CIB. */
bool qm__attribute_boot_has_ended(const qm_cib *nodes, const char *node,
                                  const uint8_t *boot);
/* @boot as that attribute's value.  The caller frees. */
char *qm__boot_value(const uint8_t *boot);
/* The generation that @node has released; 0: none.  @nodes: that section of the
 * CIB. */
uint64_t qm__attribute_released(const qm_cib *nodes, const char *node,
                                const uint8_t *vm_uuid);
/* Pure parts of it, for tests. */
/* An extended regular expression for these attributes and no others. */
char *qm__attribute_pattern(const char *prefix, GStrv names);
/* Of the first attribute in attrd_updater's XML. */
bool qm__attribute_value(const char *xml, char **ret_value);
bool qm__boot_value_parse(const char *value, uint8_t *ret_boot,
                          int64_t *ret_time_us);

/* cluster-capacity.c; pure parts. */
char *qm__capacity_value(int64_t cpu, int64_t memory);
/* May it be replaced?  @cpu, @memory: the node's utilization; @ours: what was
 * written last; each may be NULL.  @now: what is to be written. */
bool qm__capacity_is_ours(const char *cpu, const char *memory, const char *ours,
                          const char *now);

/* tool.c: the only place that starts processes. */
/* Makes a @request of client-main.c through Pacemaker's libraries.  Safe in any
 * thread.  @input and @ret_out may be NULL.  @what: "read the CIB".  TIMEOUT: a
 * change may still take effect.  AUTH: Pacemaker's ACLs deny it. */
bool qm__library_call(const char *const *request, const char *input,
                      const char *what, int64_t deadline, char **ret_out,
                      GError **error);
/* The path of quickmig-pcmk. */
const char *qm__library_program(void);
/* As qm__spawn_fed(); @input may be NULL. */
bool
qm__tool_run(const char *const *argv, const char *input, int64_t deadline,
             int *ret_exit, char **ret_out, char **ret_err, GError **error);
/* As qm__spawn_with_file(). */
bool qm__tool_run_with_file(const char *const *argv, const char *input,
                            const char *file, int64_t deadline, int *ret_exit,
                            char **ret_out, char **ret_err, GError **error);
/* qm__tool_run() for crm_simulate on a copy of the cluster's CIB. */
bool qm__tool_simulate(const char *const *argv, const char *cib,
                       int64_t deadline, int *ret_exit, char **ret_out,
                       char **ret_err, GError **error);
/* The same for a tool that must exit with 0.  @what: "set a fail count". */
bool qm__tool_check(const char *const *argv, const char *input,
                    const char *what, int64_t deadline, GError **error);

/* cib-news.c, pure: adds what a notification of Pacemaker's says.  It ignores
 * node attributes that status does not show, constraints of moves, and probes
 * and monitors with expected results. */
void qm__cib_news_read(xmlNode *notification, qm_cib_news *news);

#endif
