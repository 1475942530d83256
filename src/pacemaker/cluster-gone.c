/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The interlock against double start: is the node that owns a VM surely gone?
 * Invariant: without proof the answer is no.  A proof is about the boot that
 * the record names, and is read after the record.  No clock is evidence.
 *
 * - Fenced: verdict.c.  A member in that boot lives, whatever the verdict is,
 *   and sbd does not reset a member on which Pacemaker was stopped.
 * - Rebooted: a member has published another boot.  A node publishes its boot
 *   before its first start, and the attribute leaves with the node.  Its list
 *   of the boots that have ended stays.
 * - Released: the owner's own word for exactly this generation; generations
 *   are not used twice.  It holds whether it is a member or has left.
 * - Proofs go by the name in the record, never by the node ID alone, which
 *   another host may have now.  A renamed node updates its records itself
 *   (cluster-identity.c).
 */
#include "config.h"
#include <string.h>
#include "base/cause.h"
#include "base/fail.h"
#include "cluster-noted.h"
#include "internal.h"
#include "placement.h"
#include "base/timeouts.h"

#define POLL_MIN  (50 * QM_MS)
#define POLL_MAX  (250 * QM_MS)
#define LAST_LOOK (2 * QM_S) /* time for one on a busy host; usual: 50 ms */

static bool
is_in_same_boot(const qm_record *record, const qm_seen *seen)
{
    return seen->boot_known &&
           memcmp(record->owner.boot, seen->boot, QM_UUID_LEN) == 0;
}

qm_gone
qm__gone_decide(const qm_record *record, const qm_seen *seen)
{
    static const uint8_t unknown[QM_UUID_LEN];
    bool same = is_in_same_boot(record, seen);

    if (qm__verdict_delay(&seen->verdict, seen->now) == 0 && !same &&
        !(seen->member && seen->verdict.by_wait))
        return QM_GONE_FENCED;
    if (seen->released != 0 && seen->released == record->generation)
        return QM_GONE_RELEASED;
    if ((seen->boot_known || seen->boot_ended) && !same &&
        memcmp(record->owner.boot, unknown, QM_UUID_LEN) != 0)
        return QM_GONE_REBOOTED;
    return QM_GONE_NO;
}

/* Cheap evidence first; the CIB and the fencer only when that is no proof. */
static bool
look(qm_cluster *c, const uint8_t *vm_uuid, const qm_record *record,
     qm_inquiry *q, int64_t deadline, qm_seen *seen, GError **error)
{
    const qm_node_notes notes = qm__notes_load(q->node);
    const qm_verdict *noted = qm__verdict_on(&notes, q->boot, NULL);
    g_autoptr(qm_cib) nodes = NULL;

    if (noted != NULL)
        seen->verdict = *noted;
    if (!qm__cluster_member_until(c, record->owner.id, deadline, &seen->member,
                                  error) ||
        (seen->member &&
         !qm__attribute_boot(q->node, deadline, &seen->boot_known, seen->boot,
                             error)))
        return false;
    seen->now = qm__now();
    if (qm__gone_decide(record, seen) != QM_GONE_NO)
        return true;
    if (is_in_same_boot(record, seen)) {
        if (!qm__cib_load_nodes(deadline, &nodes, error))
            return false;
        seen->released = qm__attribute_released(nodes, q->node, vm_uuid);
        return true;
    }
    if (!qm__notes_inquire(q, deadline, error))
        return false;
    seen->now = qm__now();
    seen->verdict = q->verdict;
    seen->fencing = q->pending || qm__verdict_delay(&q->verdict, seen->now) > 0;
    seen->removed = q->removed;
    seen->boot_ended =
        qm__attribute_boot_has_ended(q->cib, q->node, record->owner.boot);
    seen->released = qm__attribute_released(q->cib, q->node, vm_uuid);
    return true;
}

static char *
wall_clock(int64_t time_us)
{
    g_autoptr(GDateTime) time = g_date_time_new_from_unix_local(time_us / QM_S);

    return time != NULL ? g_date_time_format(time, "%F %T")
                        : g_strdup("an unknown time");
}

static char *
explain(const qm_record *record, const qm_seen *seen, qm_gone gone)
{
    g_autofree char *fenced = wall_clock(seen->verdict.time_us);
    g_autofree char *since = wall_clock(record->time_us);
    const char *name = record->owner.name;

    switch (gone) {
    case QM_GONE_FENCED:
        return g_strdup_printf("%s was fenced at %s", name, fenced);
    case QM_GONE_RELEASED:
        return g_strdup_printf("%s has stopped the VM and released it, "
                               "generation %" G_GUINT64_FORMAT,
                               name, record->generation);
    case QM_GONE_REBOOTED:
        return g_strdup_printf("%s has rebooted since %s", name, since);
    case QM_GONE_NO:
        break;
    }
    if (seen->fencing)
        return g_strdup_printf("fencing of %s is in progress", name);
    if (seen->verdict.fate == QM_FATE_UNPROVEN && !seen->boot_known)
        return g_strdup_printf(
            "%s %s; Pacemaker only waited for its watchdog, but %s; power it "
            "off and run stonith_admin --confirm %s",
            name, qm__cause_text(QM_CAUSE_OWNER_ALIVE),
            qm__watchdog_flaw_text(seen->verdict.flaw), name);
    if (seen->removed)
        return g_strdup_printf("%s was renamed or removed, but not fenced: if "
                               "its QEMU has ended, stonith_admin --confirm %s",
                               name, name);
    if (seen->member)
        return g_strdup_printf(
            "%s %s: it is in the cluster, and was neither fenced "
            "nor rebooted since %s",
            name, qm__cause_text(QM_CAUSE_OWNER_ALIVE), since);
    return g_strdup_printf("%s is lost, but was not fenced since %s: "
                           "stonith_admin --fence %s, or if it is powered off, "
                           "--confirm %s",
                           name, since, name, name);
}

static bool
is_self(qm_cluster *c, const qm_record *record)
{
    qm_record owned = {.state = QM_STATE_RUNNING, .owner = record->owner};

    return qm_lifecycle_owner(&owned, qm__cluster_self(c), false) !=
           QM_OWNER_ALIVE;
}

/* For this node, only the boot counts. */
static void
self_gone(qm_cluster *c, const qm_record *record, bool *ret_gone,
          char **ret_why)
{
    const qm_node *self = qm__cluster_self(c);
    bool same = memcmp(record->owner.boot, self->boot, QM_UUID_LEN) == 0;

    *ret_gone = !same;
    *ret_why = g_strdup_printf("%s is this node, in %s boot", self->name,
                               same ? "this" : "an earlier");
}

static bool
has_owner(const qm_record *record, GError **error)
{
    if (record->owner.id != 0 && record->owner.name[0] != '\0')
        return true;
    return qm__fail(error, QM_ERROR_INVALID,
                    "the record (%s, generation %" G_GUINT64_FORMAT
                    ") names no owner",
                    qm_state_name(record->state), record->generation);
}

bool
qm__cluster_own_fencing(qm_cluster *c, int64_t deadline, int64_t *ret_fenced_us,
                        GError **error)
{
    g_autoptr(GHashTable) histories = NULL;

    if (!qm__fencing_histories(deadline, &histories, error))
        return false;
    *ret_fenced_us =
        MAX(qm__fencings_of(histories, qm__cluster_self(c)->name).last_us,
            QM_FENCED_NEVER);
    return true;
}

static bool
cannot_verify(const qm_record *record, GError **error)
{
    return qm__fail_prefixed(
        error,
        "cannot verify that %s has stopped the VM: ", record->owner.name);
}

/* Looks once, or with @wait until a "no" is final: not before the deadline
 * while fencing is under way; the lag bounds the rest. */
static bool
judge(qm_cluster *c, const uint8_t *vm_uuid, const qm_record *record, bool wait,
      int64_t deadline, bool *ret_gone, char **ret_why, GError **error)
{
    int64_t lag_end = wait ? qm__deadline_in(qm__cluster_lag(c)) : 0;
    g_autofree char *boot = qm__boot_value(record->owner.boot);
    g_auto(qm_inquiry) q = {.node = record->owner.name,
                            .boot = boot,
                            .known_us = record->fenced_us};

    if (!has_owner(record, error))
        return false;
    if (is_self(c, record)) {
        self_gone(c, record, ret_gone, ret_why);
        return true;
    }
    for (int64_t pause = POLL_MIN;; pause = MIN(pause * 2, POLL_MAX)) {
        qm_seen seen = {0};
        qm_gone gone;

        if (!look(c, vm_uuid, record, &q, deadline, &seen, error))
            return cannot_verify(record, error);
        gone = qm__gone_decide(record, &seen);
        if (gone != QM_GONE_NO || !wait ||
            (qm__passed(lag_end) && !seen.fencing) ||
            qm__remaining(deadline) < POLL_MAX + LAST_LOOK) {
            *ret_gone = gone != QM_GONE_NO;
            *ret_why = explain(record, &seen, gone);
            return true;
        }
        g_usleep((gulong) pause);
    }
}

bool
qm__cluster_owner_gone(qm_cluster *c, const uint8_t *vm_uuid,
                       const qm_record *record, int64_t deadline,
                       bool *ret_gone, char **ret_why, GError **error)
{
    return judge(c, vm_uuid, record, false, deadline, ret_gone, ret_why, error);
}

bool
qm__cluster_wait_gone(qm_cluster *c, const uint8_t *vm_uuid,
                      const qm_record *record, int64_t deadline, bool *ret_gone,
                      char **ret_why, GError **error)
{
    return judge(c, vm_uuid, record, true, deadline, ret_gone, ret_why, error);
}
