/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * An event is a line of tab-separated fields.  Its ID is also its checksum, so
 * a torn line is dropped, and the same event from two nodes is one.  Types and
 * further fields of a later release are kept.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/plain.h"
#include "event.h"

#define NAME_BYTES   255
#define DETAIL_BYTES 600
#define LATEST_US    (INT64_C(250000000000) * G_USEC_PER_SEC) /* a valid date */

enum { ID, TIME, TYPE, SUBJECT, NODE, DETAIL, BOOT, FIELDS };

#define ROW(type, name, topic, level, ...)                                     \
    [QM_EV_##type] = {name, QM_TOPIC_##topic, QM_LEVEL_##level,                \
                      .verb = __VA_ARGS__}

/* The names are stored. */
static const struct {
    const char *name;
    qm_topic topic;
    qm_level level;
    const char *verb, *plural;
} types[] = {
    ROW(UNKNOWN, "", NONE, INFO, NULL),
    ROW(NODE_FAILED, "node-failed", NODE, URGENT, "failed"),
    ROW(FENCING_FAILED, "fencing-failed", NODE, URGENT, "could not be fenced"),
    ROW(NODE_RETURNED, "node-returned", NODE, END, "is online again",
        "are online again"),
    ROW(NODE_REMOVED, "node-removed", NODE, END, "left the cluster for good"),
    ROW(NODE_LEFT, "node-left", MEMBERSHIP, INFO, "left the cluster"),
    ROW(NODE_JOINED, "node-joined", MEMBERSHIP, INFO, "joined the cluster"),
    ROW(NODE_STANDBY, "node-standby", STANDBY, INFO, "is in standby"),
    ROW(NODE_UNSTANDBY, "node-unstandby", STANDBY, INFO, "is out of standby"),
    ROW(VM_MIGRATED, "vm-migrated", MIGRATION, INFO, "arrived"),
    ROW(MIGRATION_FAILED, "migration-failed", MIGRATION, INFO,
        "had a failed migration"),
    ROW(NODE_FENCED, "node-fenced", RECOVERY, OUTAGE, "was fenced",
        "were fenced"),
    ROW(FAILOVER_FINISHED, "failover-finished", RECOVERY, END,
        "has been failed over"),
    ROW(LIBVIRT_DOWN, "libvirt-down", LIBVIRT, WARNING, "cannot reach libvirt"),
    ROW(LIBVIRT_UP, "libvirt-up", LIBVIRT, END, "reaches libvirt again",
        "reach libvirt again"),
    ROW(LINK_DOWN, "link-down", LINK, WARNING, "lost a Corosync link"),
    ROW(LINK_UP, "link-up", LINK, END, "no longer has a failed Corosync link",
        "no longer have a failed Corosync link"),
    ROW(QUORUM_LOST, "quorum-lost", QUORUM, URGENT, "lost its quorum"),
    ROW(QUORUM_REGAINED, "quorum-regained", QUORUM, END, "has a quorum again"),
    ROW(VM_LOST, "vm-lost", VM, OUTAGE, "went down"),
    ROW(VM_CRASHED, "vm-crashed", VM, OUTAGE, "ended unexpectedly"),
    ROW(VM_DOWN, "vm-down", VM, OUTAGE, "could not be started"),
    ROW(VM_FAILED_OVER, "vm-failed-over", VM, END,
        "failed over and was booted"),
    ROW(VM_BOOTED, "vm-booted", VM, END, "was booted", "were booted"),
    ROW(VM_RUNNING, "vm-running", VM, END, "runs again", "run again"),
    ROW(VM_STOPPED, "vm-stopped", VM, END, "was stopped or removed",
        "were stopped or removed"),
    ROW(VM_STALLED, "vm-stalled", STALL, OUTAGE, "had to wait for storage"),
    ROW(VM_UNSTALLED, "vm-unstalled", STALL, END, "no longer waits for storage",
        "no longer wait for storage"),
    ROW(VM_UNHEALTHY, "vm-unhealthy", HEALTH, WARNING, "became unhealthy"),
    ROW(VM_HEALTHY, "vm-healthy", HEALTH, END, "is no longer unhealthy",
        "are no longer unhealthy"),
    ROW(VM_RESTARTING, "vm-restarting", RESTARTS, OUTAGE,
        "keeps being restarted", "keep being restarted"),
    ROW(VM_STABLE, "vm-stable", RESTARTS, END, "is no longer being restarted",
        "are no longer being restarted"),
    ROW(FAILOVER_IMPOSSIBLE, "failover-impossible", PROTECTION, WARNING,
        "cannot fail over"),
    ROW(FAILOVER_POSSIBLE, "failover-possible", PROTECTION, END,
        "no longer lacks a failover node", "no longer lack a failover node"),
    ROW(VM_CONFIGURED, "vm-configured", CONFIG, INFO, "was configured",
        "were configured"),
    ROW(CONFIG_REJECTED, "config-rejected", CONFIG, WARNING,
        "could not be configured"),
    ROW(CONFIG_OK, "config-ok", CONFIG, END,
        "no longer has a configuration problem",
        "no longer have a configuration problem"),
    ROW(STORAGE_LOW, "storage-low", SPACE, WARNING, "is nearly full",
        "are nearly full"),
    ROW(STORAGE_OK, "storage-ok", SPACE, END, "is no longer nearly full",
        "are no longer nearly full"),
    ROW(BACKUP_FAILED, "backup-failed", BACKUP, WARNING,
        "could not be backed up"),
    ROW(BACKUP_OVERDUE, "backup-overdue", BACKUP, WARNING,
        "is overdue for a backup", "are overdue for a backup"),
    ROW(BACKUP_OK, "backup-ok", BACKUP, END, "no longer has a backup problem",
        "no longer have a backup problem"),
    ROW(RESTORE_TEST_FAILED, "restore-test-failed", RESTORE_TEST, WARNING,
        "failed a rehearsed restore"),
    ROW(RESTORE_TEST_OK, "restore-test-ok", RESTORE_TEST, END,
        "no longer has a failed rehearsal",
        "no longer have a failed rehearsal"),
    ROW(RESTORE_TESTED, "restore-tested", RESTORE_TEST, INFO,
        "had a rehearsed restore"),
    ROW(DELIVERY_FAILED, "delivery-failed", DELIVERY, WARNING,
        "could not be notified"),
    ROW(DELIVERY_OK, "delivery-ok", DELIVERY, END,
        "no longer misses notifications", "no longer miss notifications"),
    ROW(COMMAND, "command", COMMAND, INFO, "ran a command"),
    ROW(COMMAND_FAILED, "command-failed", COMMAND, INFO, "got an error"),
    ROW(ACKNOWLEDGED, "acknowledged", NONE, INTERNAL, NULL),
    ROW(CANCEL, "cancel", NONE, INTERNAL, NULL),
    ROW(RECEIPT, "receipt", RECEIPT, INTERNAL, NULL),
    ROW(RECEIVER, "receiver", RECEIVER, INTERNAL, NULL),
};

static qm_ev_type
type_of(const char *name)
{
    for (size_t i = 0; i < G_N_ELEMENTS(types); i++)
        if (strcmp(types[i].name, name) == 0)
            return (qm_ev_type) i;
    return QM_EV_UNKNOWN;
}

static char *
id_of(const char *rest)
{
    char *hash = g_compute_checksum_for_string(G_CHECKSUM_SHA256, rest, -1);

    hash[QM_EV_ID_LEN] = '\0';
    return hash;
}

static void
add_field(GString *line, const char *text, size_t most)
{
    g_autofree char *part = g_strndup(text != NULL ? text : "", most);

    g_string_append_printf(line, "\t%s",
                           g_strdelimit(qm__one_line(part), "\t", ' '));
}

/* All but the ID. */
static GString *
new_line(int64_t time_us, qm_ev_type type, const char *subject,
         const char *node, const char *detail)
{
    GString *line = g_string_new(NULL);

    g_string_printf(line, "\t%" PRIi64 "\t%s", CLAMP(time_us, 1, LATEST_US),
                    types[type].name);
    add_field(line, subject, NAME_BYTES);
    add_field(line, node, NAME_BYTES);
    add_field(line, detail,
              types[type].level == QM_LEVEL_INTERNAL
                  ? QM_EV_LINE_MAX - QM_EV_ID_LEN - line->len - 1
                  : DETAIL_BYTES);
    return line;
}

static qm_ev *
from_line(GString *line)
{
    g_autofree char *id = id_of(line->str);

    return qm__ev_parse(g_string_prepend(line, id)->str);
}

qm_ev *
qm__ev_new(int64_t time_us, qm_ev_type type, const char *subject,
           const char *node, const char *detail)
{
    g_autoptr(GString) line = new_line(time_us, type, subject, node, detail);

    return from_line(line);
}

qm_ev *
qm__ev_new_of_boot(int64_t time_us, qm_ev_type type, const char *node,
                   const char *boot)
{
    g_autoptr(GString) line = new_line(time_us, type, node, NULL, NULL);

    add_field(line, boot, NAME_BYTES);
    return from_line(line);
}

qm_ev *
qm__ev_parse(const char *line)
{
    g_autoptr(qm_ev) ev = g_new0(qm_ev, 1);
    g_autofree char *id = NULL;

    if (strlen(line) > QM_EV_LINE_MAX)
        return NULL;
    ev->fields = g_strsplit(line, "\t", FIELDS + 1);
    id = id_of(line + strcspn(line, "\t"));
    if (g_strv_length(ev->fields) <= DETAIL ||
        strcmp(id, ev->fields[ID]) != 0 ||
        !g_ascii_string_to_signed(ev->fields[TIME], 10, 1, LATEST_US,
                                  &ev->time_us, NULL))
        return NULL;
    g_strlcpy(ev->id, id, sizeof ev->id);
    ev->name = qm__one_line(ev->fields[TYPE]);
    ev->type = type_of(ev->name);
    ev->topic = types[ev->type].topic;
    ev->level = types[ev->type].level;
    ev->subject = qm__one_line(ev->fields[SUBJECT]);
    ev->node = qm__one_line(ev->fields[NODE]);
    ev->detail = qm__one_line(ev->fields[DETAIL]);
    ev->boot = ev->fields[BOOT] != NULL ? ev->fields[BOOT] : "";
    ev->key = qm__ev_key(ev->type, ev->subject);
    ev->line = g_strdup(line);
    return g_steal_pointer(&ev);
}

void
qm__ev_free(qm_ev *ev)
{
    if (ev == NULL)
        return;
    g_strfreev(ev->fields);
    g_free(ev->key);
    g_free(ev->line);
    g_free(ev);
}

char *
qm__ev_key(qm_ev_type type, const char *subject)
{
    g_autofree char *plain = g_strndup(subject, NAME_BYTES);

    return g_strdup_printf("%d %s", (int) types[type].topic,
                           qm__one_line(plain));
}

const char *
qm__ev_verb(const qm_ev *ev, bool several)
{
    if (several && types[ev->type].plural != NULL)
        return types[ev->type].plural;
    return types[ev->type].verb != NULL ? types[ev->type].verb : ev->name;
}

char *
qm__ev_text(const qm_ev *ev)
{
    return g_strconcat(*ev->subject != '\0' ? ev->subject : "The cluster", " ",
                       qm__ev_verb(ev, false), *ev->node != '\0' ? " on " : "",
                       ev->node, *ev->detail != '\0' ? ": " : "", ev->detail,
                       NULL);
}

const char *
qm__level_name(qm_level level)
{
    return level > QM_LEVEL_WARNING    ? "error"
           : level == QM_LEVEL_WARNING ? "warning"
                                       : "info";
}

void
qm__json_set_time(JsonObject *o, const char *key, int64_t time_us)
{
    g_autoptr(GDateTime) time =
        g_date_time_new_from_unix_utc(time_us / G_USEC_PER_SEC);
    g_autofree char *text =
        time_us != 0 ? g_date_time_format_iso8601(time) : NULL;
    g_autofree char *key_us = g_strconcat(key, "_us", NULL);

    json_object_set_string_member(o, key, text);
    if (time_us != 0)
        json_object_set_int_member(o, key_us, time_us);
    else
        json_object_set_null_member(o, key_us);
}

JsonObject *
qm__ev_json(const qm_ev *ev)
{
    bool of_node = ev->topic >= QM_TOPIC_NODE && ev->topic < QM_TOPIC_VM;
    const char *node = of_node ? ev->subject : ev->node;
    g_autofree char *text = qm__ev_text(ev);
    JsonObject *o = json_object_new();

    json_object_set_string_member(o, "id", ev->id);
    qm__json_set_time(o, "time", ev->time_us);
    json_object_set_string_member(o, "type", ev->name);
    json_object_set_string_member(o, "severity", qm__level_name(ev->level));
    json_object_set_string_member(o, "subject", ev->subject);
    json_object_set_string_member(o, "node", *node != '\0' ? node : NULL);
    json_object_set_string_member(
        o, "vm", ev->topic >= QM_TOPIC_VM ? ev->subject : NULL);
    json_object_set_string_member(o, "text", text);
    return o;
}
