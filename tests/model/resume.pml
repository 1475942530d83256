/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The monitor resumes a guest that an interrupted action has left paused
 * (qm__engine_end_own_pause()).  An outage can interrupt an action at any step, and a
 * write of the record that has timed out can arrive at any later time.
 *
 * Always: the monitor resumes only while the record is RUNNING and stays so, and never
 * ends an administrator's pause.  A monitor that completes leaves no other pause.
 *
 * WITHOUT leaves one step out.
 */
#define KEEP_LOCK    1 /* a write that has timed out keeps the vault locked */
#define SAME_RECORD  2 /* the record is compared after the vault is acquired */
#define ONLY_OURS    3 /* a pause without the note is left alone */
#define CLEAR_NOTE   4 /* the monitor removes the note of a guest that runs */
#define NOTE_RENEWAL 5 /* a renewal of lost locks writes the note, too */

mtype = { RUNNING, SAVING, SAVED };
mtype record = RUNNING;
mtype late;      /* the write that the helper is blocked in; 0: none */
bool changed;    /* the record, since the monitor has read it */
bool paused;
bool note;       /* "resume" says yes */
bool by_hand;    /* an administrator has paused the guest */
bool unchecked;  /* no monitor has completed since an action was interrupted */

#define STEP(what) if :: what :: goto interrupted fi
#define ACQUIRE    STEP(late == 0 || WITHOUT == KEEP_LOCK)

#define WRITE(state) late == 0; late = state; STEP(late == 0)

active proctype helper()
{
end:
    do
    :: atomic { late != 0 -> record = late; late = 0; changed = true }
    od
}

/* The VM's lock lets one action run at a time. */
active proctype node()
{
idle:
end:
    do
    :: !by_hand && record != SAVED -> /* a save, or the recovery of one */
        ACQUIRE;
        STEP(record != SAVED);
        WRITE(SAVING);
        STEP(note = true);
        STEP(paused = true);
        if
        :: WRITE(SAVED)
        :: WRITE(RUNNING);
            STEP(paused = false);
            STEP(note = false)
        fi
    :: !paused -> /* a start or a shutdown renews lost locks */
        ACQUIRE;
        STEP(note = note || WITHOUT != NOTE_RENEWAL);
        STEP(paused = true);
        STEP(paused = false);
        STEP(note = false)
    :: !paused && !unchecked -> paused = true; by_hand = true
    :: by_hand -> paused = false; by_hand = false
    :: atomic { record == RUNNING -> changed = false }; /* a monitor */
        if
        :: !paused -> note = note && WITHOUT == CLEAR_NOTE
        :: paused && (note || WITHOUT == ONLY_OURS) ->
            ACQUIRE;
            STEP(!changed || WITHOUT == SAME_RECORD);
            assert(record == RUNNING && late == 0);
            assert(!by_hand);
            STEP(paused = false);
            STEP(note = false)
        :: else
        fi;
        assert(paused == by_hand);
        unchecked = false
    od;
interrupted:
    unchecked = true;
    goto idle
}
