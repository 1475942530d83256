/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The one rule for "a fencing has ended this boot".  tests/model/owner.pml is
 * its model.  Invariants: a fencing is judged once, and no date is evidence.
 *
 * Which boot?  When Pacemaker reports a fencing, it erases the node's resource
 * history and expects it down, until the node joins again.  So that status is
 * about the node's last boot.  The fencer's history must have a new entry as
 * well, because replacing the CIB can erase the same.
 *
 * By which means?  The history names only a confirmation.  Anything else may
 * have been a wait for the watchdog, if one was configured, unless the reporter
 * saw it end sooner.  A wait counts if the node's sbd was armed when it was
 * last seen, and the node did not leave cleanly.  Otherwise only a
 * confirmation, or a later fencing that was certainly no wait, ends the doubt.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "verdict.h"

#define BOOT_DIGITS 32

bool
qm__same_boot(const char *one, const char *other)
{
    return one != NULL && other != NULL && strlen(one) >= BOOT_DIGITS &&
           strncmp(one, other, BOOT_DIGITS) == 0;
}

qm_standing
qm__standing(const qm_cib *cib, const char *node)
{
    if (qm__cib_node(cib, node) == NULL)
        return QM_STANDING_REMOVED;
    QM_EACH (s, cib->states) {
        if (g_ascii_strcasecmp(s->name, node) != 0)
            continue;
        if (s->online && s->joined)
            return QM_STANDING_MEMBER;
        if (s->expected_down && !s->has_history)
            return QM_STANDING_FENCED;
        if (!s->online && s->expected_down)
            return QM_STANDING_SHUT_DOWN;
        if (!s->online && s->expected_up)
            return QM_STANDING_UNCLEAN;
    }
    return QM_STANDING_UNSEEN;
}

static bool
is_judged(const qm_verdict *v)
{
    return v->fate >= QM_FATE_UNPROVEN;
}

static bool
was_seen_leaving(const qm_verdict *v)
{
    return v->fate == QM_FATE_LOST || v->fate == QM_FATE_LEFT;
}

/* An entry's date only tells it from others. */
static bool
history_changed(const qm_verdict *v, const qm_sighting *s)
{
    return s->history.done != v->known.done ||
           s->history.last_us != v->known.last_us;
}

static void
close_verdict(qm_verdict *v, qm_fate fate, const qm_sighting *s)
{
    int64_t date_us = s->history.last_us;

    v->witnessed |= v->notified || was_seen_leaving(v);
    if (!is_judged(v) || history_changed(v, s))
        v->time_us =
            date_us != 0 && !v->notified ? MIN(date_us, s->now_us) : s->now_us;
    v->fate = fate;
    v->known = s->history;
    v->counted = true;
    v->notified = false;
    v->certain = 0;
}

static void
begin_boot(qm_node_notes *n, const char *boot)
{
    if (is_judged(&n->now) && (n->now.witnessed || *n->now.boot != '\0'))
        n->before = n->now;
    n->now = (qm_verdict){0};
    (void) g_strlcpy(n->now.boot, boot != NULL ? boot : "", sizeof n->now.boot);
}

/* --- a node that is not fenced ------------------------------------------- */

/* No other node may have lived to record it.  The date only rules out an older
 * entry, which this node's fencer had not received when it was last counted. */
static bool
finds_own_fencing(const qm_verdict *v, const qm_sighting *s)
{
    const char *published_us = strchr(v->boot, '@');

    return s->own && !is_judged(v) && v->counted && published_us != NULL &&
           s->history.done > v->known.done &&
           s->history.last_us > g_ascii_strtoll(published_us + 1, NULL, 10);
}

static void
see_member(qm_node_notes *n, const qm_sighting *s)
{
    qm_verdict *v = &n->now;
    bool rebooted = s->boot != NULL && !qm__same_boot(s->boot, v->boot);

    v->notified |= rebooted && finds_own_fencing(v, s);
    /* It is back before its fencing was judged.  That is still an event. */
    if ((was_seen_leaving(v) && v->counted &&
         s->history.done > v->known.done) ||
        (!is_judged(v) && v->notified && rebooted))
        close_verdict(v, QM_FATE_UNPROVEN, s);
    if (is_judged(v) || rebooted)
        begin_boot(n, s->boot);
    if (qm__same_boot(s->boot, n->before.boot)) /* it has survived */
        n->before.fate = QM_FATE_UNPROVEN;
    v->fate = QM_FATE_UP;
}

static void
see_absent(qm_verdict *v, const qm_sighting *s)
{
    if (s->standing == QM_STANDING_SHUT_DOWN ||
        (s->standing == QM_STANDING_UNSEEN && v->fate == QM_FATE_UNWATCHED))
        v->fate = QM_FATE_LEFT;
    else if (s->standing == QM_STANDING_UNCLEAN && v->fate != QM_FATE_LEFT)
        v->fate = QM_FATE_LOST;
}

/* --- a fencing ----------------------------------------------------------- */

static qm_watchdog_flaw
flaw_of(const qm_verdict *v, const qm_sighting *s)
{
    if (s->doubt.flaw != QM_WATCHDOG_SOUND)
        return s->doubt.flaw;
    if (v->fate == QM_FATE_LEFT || s->standing == QM_STANDING_REMOVED)
        return QM_WATCHDOG_STOPPED;
    if (v->fate == QM_FATE_UNWATCHED && s->watchdog.flaw == QM_WATCHDOG_SOUND)
        return QM_WATCHDOG_UNWATCHED;
    return s->watchdog.flaw;
}

static bool
has_new_entry(const qm_verdict *v, const qm_sighting *s)
{
    if (v->notified || s->doubt.flaw != QM_WATCHDOG_SOUND)
        return true;
    if (s->history.done == 0 || s->old_history)
        return false;
    /* A restarted fencer has other dates, and no status bears it out here. */
    if (s->standing == QM_STANDING_REMOVED)
        return v->counted && s->history.done > v->known.done;
    return v->fate == QM_FATE_LOST || history_changed(v, s);
}

/* The entries have no reliable order, so they are counted. */
static bool
is_confirmed(const qm_verdict *v, const qm_sighting *s)
{
    const qm_fencings *h = &s->history;

    if (h->confirmed > 0 && h->confirmed == h->done && !h->pending)
        return true;
    if (s->doubt.flaw != QM_WATCHDOG_SOUND)
        return h->confirmed > s->doubt.confirmed;
    return v->counted && h->confirmed > v->known.confirmed;
}

static void
judge(qm_verdict *v, const qm_sighting *s)
{
    const qm_watchdog *w = &s->watchdog;
    bool certain = v->certain == s->history.done + 1 || is_confirmed(v, s);

    if (is_judged(v) &&
        (!certain || (v->fate == QM_FATE_GONE && !v->by_wait))) {
        if (v->notified)
            close_verdict(v, v->fate, s);
        return;
    }
    if (!is_judged(v) && !has_new_entry(v, s))
        return;
    v->by_wait =
        !certain && (w->wait_s > 0 || s->doubt.flaw != QM_WATCHDOG_SOUND);
    v->flaw = v->by_wait ? flaw_of(v, s) : QM_WATCHDOG_SOUND;
    v->early_s =
        v->by_wait && w->need_s > w->wait_s ? w->need_s - w->wait_s : 0;
    v->judged_at = s->now;
    close_verdict(
        v, v->flaw == QM_WATCHDOG_SOUND ? QM_FATE_GONE : QM_FATE_UNPROVEN, s);
}

/* Has the node been back since this verdict, without this node seeing it? */
static bool
is_outdated(const qm_verdict *v, const char *boot, const qm_sighting *s)
{
    if (s->standing == QM_STANDING_UNCLEAN ||
        s->standing == QM_STANDING_SHUT_DOWN)
        return true;
    if (qm__same_boot(v->boot, boot) || v->notified)
        return false;
    if (s->standing == QM_STANDING_REMOVED)
        return boot != NULL && (*v->boot != '\0' || history_changed(v, s));
    return s->standing == QM_STANDING_FENCED && s->history.done > 0 &&
           history_changed(v, s) && (boot != NULL || v->fate == QM_FATE_GONE);
}

void
qm__verdict_advance(qm_node_notes *n, const char *boot, const qm_sighting *s)
{
    bool removed = s->standing == QM_STANDING_REMOVED;
    qm_verdict *v = &n->now;

    if (s->standing == QM_STANDING_MEMBER)
        see_member(n, s);
    else if (is_judged(v) ? is_outdated(v, boot, s)
                          : v->fate == QM_FATE_UNKNOWN && !v->notified)
        begin_boot(n, boot);
    if (s->standing == QM_STANDING_FENCED || removed)
        judge(v, s);
    else
        see_absent(v, s);
    if (is_judged(v) || v->notified || s->standing == QM_STANDING_FENCED)
        return;
    if (removed)
        v->fate = QM_FATE_LEFT;
    /* An entry may be listed before the status shows its fencing.  Only a
     * reporter learns of it all the same. */
    if (removed || (s->watching && s->standing != QM_STANDING_UNSEEN)) {
        v->known = s->history;
        v->counted = true;
    }
}

const qm_verdict *
qm__verdict_on(const qm_node_notes *n, const char *boot, const qm_sighting *s)
{
    bool is_last = s != NULL && !s->old_history &&
                   (s->standing == QM_STANDING_FENCED ||
                    s->standing == QM_STANDING_REMOVED);

    if (n->before.fate == QM_FATE_GONE && qm__same_boot(n->before.boot, boot))
        return &n->before;
    return is_judged(&n->now) && (is_last || qm__same_boot(n->now.boot, boot))
               ? &n->now
               : NULL;
}

/* The doubt is published when the wait begins, so that a node without these
 * notes has it in time.  What this node has merely missed is its own doubt. */
qm_doubt
qm__verdict_doubt(const qm_node_notes *n, const qm_sighting *s)
{
    const qm_verdict *v = &n->now;
    qm_doubt doubt = {.confirmed = s->history.confirmed};

    if (s->standing == QM_STANDING_MEMBER || s->standing == QM_STANDING_REMOVED)
        return (qm_doubt){0};
    if (s->doubt.flaw != QM_WATCHDOG_SOUND)
        return s->doubt;
    if (v->fate == QM_FATE_UNPROVEN && s->standing == QM_STANDING_FENCED)
        doubt.flaw = v->flaw;
    else if (!is_judged(v) && !v->notified && s->history.pending &&
             s->watchdog.wait_s > 0)
        doubt.flaw = flaw_of(v, s);
    return doubt.flaw != QM_WATCHDOG_UNWATCHED ? doubt : (qm_doubt){0};
}

int64_t
qm__verdict_delay(const qm_verdict *v, int64_t now)
{
    int64_t since;

    if (v == NULL || v->fate != QM_FATE_GONE)
        return -1;
    /* The clock begins at 0 when this node boots. */
    since = now >= v->judged_at ? v->judged_at : 0;
    return MAX(since + v->early_s * QM_S - now, 0);
}
