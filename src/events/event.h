/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_EVENTS_EVENT_H
#define QM_EVENTS_EVENT_H

/*
 * What has happened in the cluster.  Pure.  See doc/internals/events.md.
 */
#include <stdint.h>
#include <json-glib/json-glib.h>

#define QM_EV_ID_LEN   16
#define QM_EV_LINE_MAX 16384

typedef enum {
    QM_EV_UNKNOWN, /* of a later release */
    QM_EV_NODE_FAILED,
    QM_EV_FENCING_FAILED,
    QM_EV_NODE_RETURNED,
    QM_EV_NODE_REMOVED,
    QM_EV_NODE_LEFT,
    QM_EV_NODE_JOINED,
    QM_EV_NODE_STANDBY,
    QM_EV_NODE_UNSTANDBY,
    QM_EV_VM_MIGRATED,
    QM_EV_MIGRATION_FAILED,
    QM_EV_NODE_FENCED,
    QM_EV_FAILOVER_FINISHED,
    QM_EV_LIBVIRT_DOWN,
    QM_EV_LIBVIRT_UP,
    QM_EV_LINK_DOWN,
    QM_EV_LINK_UP,
    QM_EV_QUORUM_LOST,
    QM_EV_QUORUM_REGAINED,
    QM_EV_VM_LOST,
    QM_EV_VM_CRASHED,
    QM_EV_VM_DOWN,
    QM_EV_VM_FAILED_OVER,
    QM_EV_VM_BOOTED,
    QM_EV_VM_RUNNING,
    QM_EV_VM_STOPPED,
    QM_EV_VM_STALLED,
    QM_EV_VM_UNSTALLED,
    QM_EV_VM_UNHEALTHY,
    QM_EV_VM_HEALTHY,
    QM_EV_VM_RESTARTING,
    QM_EV_VM_STABLE,
    QM_EV_FAILOVER_IMPOSSIBLE,
    QM_EV_FAILOVER_POSSIBLE,
    QM_EV_STORAGE_LOW,
    QM_EV_STORAGE_OK,
    QM_EV_BACKUP_FAILED,
    QM_EV_BACKUP_OVERDUE,
    QM_EV_BACKUP_OK,
    QM_EV_RESTORE_TEST_FAILED,
    QM_EV_RESTORE_TEST_OK,
    QM_EV_RESTORE_TESTED,
    QM_EV_DELIVERY_FAILED,
    QM_EV_DELIVERY_OK,
    QM_EV_COMMAND,
    QM_EV_COMMAND_FAILED,
    QM_EV_ACKNOWLEDGED,
    QM_EV_CANCEL,
    QM_EV_RECEIPT,
    QM_EV_RECEIVER,
    QM_EV_VM_CONFIGURED,
    QM_EV_CONFIG_REJECTED,
    QM_EV_CONFIG_OK,
} qm_ev_type;

/* A problem lasts until an event with the same topic and subject ends it. */
typedef enum {
    QM_TOPIC_NONE,
    QM_TOPIC_QUORUM,
    QM_TOPIC_SPACE,
    QM_TOPIC_DELIVERY,
    QM_TOPIC_COMMAND,
    QM_TOPIC_RECEIPT,
    QM_TOPIC_RECEIVER,
    /* The subject is a node: */
    QM_TOPIC_NODE,
    QM_TOPIC_MEMBERSHIP,
    QM_TOPIC_STANDBY,
    QM_TOPIC_RECOVERY,
    QM_TOPIC_LIBVIRT,
    QM_TOPIC_LINK,
    /* The subject is a VM's resource: */
    QM_TOPIC_VM,
    QM_TOPIC_MIGRATION,
    QM_TOPIC_STALL,
    QM_TOPIC_HEALTH,
    QM_TOPIC_RESTARTS,
    QM_TOPIC_PROTECTION,
    QM_TOPIC_CONFIG,
    QM_TOPIC_RESTORE_TEST,
    QM_TOPIC_BACKUP,
} qm_topic;

typedef enum {
    QM_LEVEL_INTERNAL, /* never shown */
    QM_LEVEL_INFO,
    QM_LEVEL_END,
    /* Problems: */
    QM_LEVEL_WARNING,
    QM_LEVEL_OUTAGE,
    QM_LEVEL_URGENT, /* its message waits for nothing */
} qm_level;

/* Immutable.  No text is NULL. */
typedef struct {
    char id[QM_EV_ID_LEN + 1]; /* a hash of the rest */
    int64_t time_us;           /* since 1970 */
    qm_ev_type type;
    qm_topic topic;
    qm_level level;
    const char *name; /* of its type */
    const char *subject, *node, *detail;
    const char
        *boot;    /* of a node that was fenced or has returned; never shown */
    char *key;    /* see qm__ev_key() */
    char *line;   /* as it is stored and sent, without the newline */
    GStrv fields; /* owns the texts */
} qm_ev;

/* Texts may be NULL.  They are made one line, and long ones are cut. */
qm_ev *qm__ev_new(int64_t time_us, qm_ev_type type, const char *subject,
                  const char *node, const char *detail);
/* @boot: as @node has published it; may be NULL. */
qm_ev *qm__ev_new_of_boot(int64_t time_us, qm_ev_type type, const char *node,
                          const char *boot);
/* NULL: it is damaged. */
qm_ev *qm__ev_parse(const char *line);
void qm__ev_free(qm_ev *ev);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_ev, qm__ev_free)

/* Equal for a problem and its end.  The caller frees. */
char *qm__ev_key(qm_ev_type type, const char *subject);
/* "was booted", or "were booted" for @several subjects. */
const char *qm__ev_verb(const qm_ev *ev, bool several);
/* "web was booted on n1".  The caller frees. */
char *qm__ev_text(const qm_ev *ev);
/* "info", "warning" or "error" */
const char *qm__level_name(qm_level level);
JsonObject *qm__ev_json(const qm_ev *ev);
/* Sets KEY (RFC 3339) and KEY_us; both are null if @time_us is 0. */
void qm__json_set_time(JsonObject *o, const char *key, int64_t time_us);

#endif
