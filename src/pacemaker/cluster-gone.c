/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The interlock against double start: is the node that owns a VM surely gone?
 * Invariant: without proof the answer is no, and a proof is never older than
 * the record that it is held against.
 *
 * Proofs compare times of different clocks: a record's time is its owner's,
 * the end of a fencing is taken by the fencer of the node that asks.  Clocks
 * of a cluster are synchronized; QM_CLOCK_TOLERANCE is what they may be apart.
 *
 * - Owner is a member, in the boot in which it wrote the record: it lives,
 *   whatever the history says of it.
 * - Owner is a member: it may have been fenced, come back, and written the
 *   record since.  So the fencing must be later than the record by more than
 *   the clocks may be apart.  (What this leaves undecided, a record younger
 *   than QM_CLOCK_TOLERANCE when its owner died, is decided as soon as corosync
 * drops the owner.)
 * - Owner is no member: then it was not fenced and came back, except if it
 *   was lost once more.  The fencing may be earlier than the record by up to
 *   QM_CLOCK_TOLERANCE: within that time no node is fenced, boots, joins,
 * starts a VM and is lost again.
 * - Clocks that are wrong nevertheless: the record also says which fencing its
 *   owner knew of when it became that, by the fencers' clocks, not its own.  A
 *   fencing that it knew of is no proof, whenever it was.  One that it did not
 *   know of is a proof also where the record's time lies in the future, which
 *   shows that the owner's clock or this node's is wrong.  A known fencing
 *   that is dated in the future does not hide a real one after it.
 * - Pacemaker's history was cleaned: a fencing that this node has noted counts
 *   like one of the history, for records of the boot that it ended.
 * - Watchdog fencing is only a wait (sbd.c).  It counts once the reset is
 *   certain, and not for a member whose boot is unknown: sbd does not reset a
 *   node on which Pacemaker was stopped.
 * - Its boot: both times are the owner's own clock.  A boot published before
 *   the record was written is a leftover of an earlier boot: no proof.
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
#include "internal.h"
#include "placement.h"
#include "sbd.h"
#include "base/timeouts.h"

#define POLL_MIN  (50 * QM_MS)
#define POLL_MAX  (250 * QM_MS)
#define LAST_LOOK (2 * QM_S) /* time for one on a busy host; usual: 50 ms */

static bool
is_future(int64_t time_us, const qm_seen *seen)
{
    return time_us > seen->now_us + QM_CLOCK_TOLERANCE;
}

static bool
boot_differs(const qm_record *record, const qm_seen *seen)
{
    return memcmp(record->owner.boot, seen->boot, QM_UUID_LEN) != 0;
}

static bool
is_known_and_misdated(const qm_record *record, const qm_seen *seen)
{
    return is_future(seen->fenced_us, seen) &&
           seen->fenced_us <= record->fenced_us + QM_CLOCK_TOLERANCE;
}

/* The last one that may count for this record; 0: none. */
static int64_t
last_fencing(const qm_record *record, const qm_seen *seen)
{
    bool noted = seen->noted_us != 0 &&
                 memcmp(record->owner.boot, seen->noted_boot, QM_UUID_LEN) == 0;
    int64_t listed_us = is_known_and_misdated(record, seen)
                            ? seen->fenced_past_us
                            : seen->fenced_us;

    return noted ? MAX(seen->noted_us, listed_us) : listed_us;
}

static bool
was_fenced(const qm_record *record, const qm_seen *seen)
{
    int64_t fenced_us = last_fencing(record, seen);
    /* Of the future: by a wrong clock, and of no use. */
    bool knew = record->fenced_us != 0 && !is_future(record->fenced_us, seen);

    if (fenced_us == 0 ||
        (seen->member && seen->boot_known && !boot_differs(record, seen)) ||
        (knew && fenced_us <= record->fenced_us + QM_CLOCK_TOLERANCE))
        return false;
    if (knew && !seen->member && is_future(record->time_us, seen))
        return true;
    if (seen->member)
        return fenced_us - QM_CLOCK_TOLERANCE > record->time_us;
    return fenced_us + QM_CLOCK_TOLERANCE > record->time_us;
}

static bool
was_rebooted(const qm_record *record, const qm_seen *seen)
{
    static const uint8_t unknown[QM_UUID_LEN];

    return seen->member && seen->boot_known &&
           memcmp(record->owner.boot, unknown, QM_UUID_LEN) != 0 &&
           boot_differs(record, seen) && seen->boot_time_us > record->time_us;
}

qm_gone
qm__gone_decide(const qm_record *record, const qm_seen *seen)
{
    if (was_fenced(record, seen))
        return QM_GONE_FENCED;
    if (seen->released != 0 && seen->released == record->generation)
        return QM_GONE_RELEASED;
    if (was_rebooted(record, seen))
        return QM_GONE_REBOOTED;
    return QM_GONE_NO;
}

static void
forget_fencing(qm_seen *seen)
{
    seen->fenced_us = seen->fenced_past_us = seen->noted_us = 0;
}

/* Cheap evidence first; attributes (processes) only when that is no proof. A
 * member's boot may refute it. */
static bool
look(qm_cluster *c, const uint8_t *vm_uuid, const qm_record *record,
     const qm_watchdog *watchdog, int64_t deadline, qm_seen *seen,
     GError **error)
{
    const char *name = record->owner.name;
    g_autoptr(qm_cib) nodes = NULL;
    qm_fencings history;

    if (!qm__fencing_history(name, deadline, &history, error) ||
        !qm__cluster_member_until(c, record->owner.id, deadline, &seen->member,
                                  error))
        return false;
    seen->fenced_us = history.last_us;
    seen->fenced_past_us = history.past_us;
    seen->fencing = history.pending;
    qm__noted_fencing(name, &seen->noted_us, seen->noted_boot);
    if (!qm__watchdog_has_fired(watchdog, last_fencing(record, seen),
                                seen->now_us)) {
        seen->fencing = !qm__watchdog_is_broken(watchdog);
        forget_fencing(seen);
    }
    if (!seen->member && qm__gone_decide(record, seen) != QM_GONE_NO)
        return true;
    if (!qm__cib_load_nodes(deadline, &nodes, error))
        return false;
    seen->removed = qm__cib_node(nodes, name) == NULL;
    seen->released = qm__attribute_released(nodes, name, vm_uuid);
    if (!seen->member)
        return true;
    if (!qm__attribute_boot(name, deadline, &seen->boot_known, seen->boot,
                            &seen->boot_time_us, error))
        return false;
    if (watchdog->relied_on && !seen->boot_known)
        forget_fencing(seen);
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
explain(const qm_record *record, const qm_seen *seen,
        const qm_watchdog *watchdog, qm_gone gone)
{
    g_autofree char *fenced = wall_clock(last_fencing(record, seen));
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
    if (seen->removed)
        return g_strdup_printf("%s was renamed or removed, but not fenced: if "
                               "its QEMU has ended, stonith_admin --confirm %s",
                               name, name);
    if (seen->member)
        return g_strdup_printf(
            "%s %s: it is in the cluster, and was neither fenced "
            "nor rebooted since %s",
            name, qm__cause_text(QM_CAUSE_OWNER_ALIVE), since);
    if (qm__watchdog_is_broken(watchdog))
        return g_strdup_printf(
            "%s may still run: SBD is set up so that the "
            "watchdog does not reset it; see quickmig doctor",
            name);
    if (watchdog->relied_on)
        return g_strdup_printf("%s is lost, but was not fenced since %s: power "
                               "it off, then stonith_admin --confirm %s",
                               name, since, name);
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
    qm_fencings history;

    if (!qm__fencing_history(qm__cluster_self(c)->name, deadline, &history,
                             error))
        return false;
    *ret_fenced_us = history.last_us != 0 ? history.last_us : QM_FENCED_NEVER;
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
    qm_watchdog watchdog;

    if (!has_owner(record, error))
        return false;
    if (is_self(c, record)) {
        self_gone(c, record, ret_gone, ret_why);
        return true;
    }
    if (!qm__watchdog_load(NULL, deadline, &watchdog, error))
        return cannot_verify(record, error);
    for (int64_t pause = POLL_MIN;; pause = MIN(pause * 2, POLL_MAX)) {
        qm_seen seen = {.now_us = g_get_real_time()};
        qm_gone gone;

        if (!look(c, vm_uuid, record, &watchdog, deadline, &seen, error))
            return cannot_verify(record, error);
        gone = qm__gone_decide(record, &seen);
        if (gone != QM_GONE_NO || !wait ||
            (qm__passed(lag_end) && !seen.fencing) ||
            qm__remaining(deadline) < POLL_MAX + LAST_LOOK) {
            *ret_gone = gone != QM_GONE_NO;
            *ret_why = explain(record, &seen, &watchdog, gone);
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
