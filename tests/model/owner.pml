/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * "A fencing has ended the owner's boot" (src/pacemaker/verdict.c).  One owner
 * fails, is cut off or stops Pacemaker under its guest, and returns.  The
 * administrator changes the watchdog's property, confirms, and cleans up the
 * history.  The model has no dates, because the rule uses none.
 *
 * Always: no start is allowed while the guest of the record's boot runs.
 * Always: a start is allowed after a confirmation, after a device's fencing
 * while no wait was configured, and after a wait that has reset the node.
 *
 * With WATCHED a reporter judges each step.  Without it the start judges, so
 * nobody sees a clean stop, and those are left out.  WITHOUT leaves one step out.
 */
#define STATUS    1 /* the status shows a fencing since the node last joined */
#define ARMED     2 /* a wait counts only if the node had published "armed" */
#define LEFT      3 /* and only if it did not leave cleanly */
#define ONCE      4 /* a verdict is kept, whatever the property says later */
#define COUNTED   5 /* only a confirmation after the doubt counts */
#define CONFIRM   6 /* it ends the doubt */
#define WHICH     7 /* a verdict names its boot */
#define PUBLISHED 8 /* the node publishes whether a wait applies to it */

#ifndef WATCHED
#define WATCHED 1
#endif

mtype = { member, unclean, shut_down, fenced, none, unproven, gone };

/* The owner. */
byte boot = 1;
bool runs = true; /* the guest; the record names this boot */
bool armed;       /* its watchdog would reset it */
bool says_armed, says_waits;

/* Pacemaker. */
mtype status = member;
bool waits; /* the property */
byte done, confirmed;

/* The notes. */
mtype verdict = none;
byte judged_boot, known_confirmed;
bool left;

bool must_start;
byte steps;

/* Without a reporter, a change before the first start may cost the proof. */
#define STILL (must_start && (WATCHED || (verdict == gone && IS_CURRENT)))
#define IS_CURRENT (judged_boot == boot || WITHOUT == WHICH)
#define CONFIRMED                                                              \
    (WITHOUT != CONFIRM && confirmed > 0 &&                                    \
     (confirmed == done || WITHOUT == COUNTED ||                               \
      (verdict == unproven && confirmed > known_confirmed)))
#define BY_WAIT (waits || (says_waits && WITHOUT != PUBLISHED))
#define SOUND ((says_armed || WITHOUT == ARMED) && (!left || WITHOUT == LEFT))

/* @certain: the reporter knows that it was no wait. */
inline judge(certain)
{
    if
    :: !IS_CURRENT || WITHOUT == ONCE -> verdict = none
    :: else
    fi;
    if
    :: verdict != gone && done > 0 && (status == fenced || WITHOUT == STATUS) ->
        if
        :: certain || CONFIRMED -> verdict = gone
        :: else ->
            if
            :: verdict == none ->
                verdict = (!BY_WAIT || SOUND -> gone : unproven);
                known_confirmed = confirmed
            :: else
            fi
        fi;
        judged_boot = boot
    :: else
    fi
}

inline report(certain)
{
    done++;
    status = fenced;
    if
    :: WATCHED -> judge(certain)
    :: else
    fi
}

inline join()
{
    if
    :: armed = true
    :: armed = false
    fi;
    status = member;
    says_armed = armed;
    says_waits = waits;
    left = false;
    must_start = false;
    runs = true
}

active proctype cluster()
{
    atomic { join() };
end:
    do
    :: atomic { steps < 9 -> steps++;
        if
        :: status == member -> status = unclean; runs = false /* it fails */
        :: status == member -> status = unclean               /* it is cut off */
        :: status == member && WATCHED ->
            status = shut_down; armed = false; left = true
        :: status != member && !runs -> boot++; join()
        :: status == shut_down && runs -> join()
        /* A node publishes its settings again within half a minute. */
        :: status == member -> waits = !waits; says_waits = waits
        :: status == fenced || (status != member && WATCHED) ->
            waits = !waits;
            must_start = STILL
        :: status != member -> /* a device */
            runs = false;
            must_start = STILL || (!waits && !says_waits &&
                                   (WATCHED || status != fenced));
            report(!waits)
        :: status != member && waits && (WATCHED || status != fenced) ->
            runs = runs && !armed;
            must_start = must_start || (armed && status != fenced);
            report(false)
        :: status != member -> /* the administrator has powered it off */
            runs = false;
            must_start = must_start || WATCHED || done == confirmed ||
                         (verdict == unproven && IS_CURRENT &&
                          confirmed >= known_confirmed);
            confirmed++;
            report(WITHOUT != CONFIRM)
        :: done = 0; confirmed = 0; must_start = STILL
        fi }
    :: atomic { /* a start on another node */
        judge(false);
        assert(!(verdict == gone && IS_CURRENT && runs));
        assert(!must_start || verdict == gone) }
    od
}
