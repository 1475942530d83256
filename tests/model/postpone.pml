/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Stops that are postponed during file server outages (src/engine/action/postpone.c),
 * against quickmigd's retry, a cleanup by hand and Pacemaker's next stop.
 *
 * Always: the CIB shows a failed stop only together with the hold, because the
 * scheduler would otherwise fence the node.  A hold always has its marker, so the node
 * may lose power at any step.  Once all is idle, the guest is saved and the hold is gone.
 *
 * WITHOUT leaves one step out.
 */
#define HOLD         1 /* on-fail=block is set before the stop fails */
#define MARKER_FIRST 2 /* the marker is written before the hold */
#define HOLD_LOCK    3 /* setting and removing a hold exclude each other */
#define NOT_PENDING  4 /* a hold stays until the stop's result is recorded */
#define NOT_FAILED   5 /* and until the failure is cleared */

bool hangs, saved;
bool marker, locked;        /* on the node */
bool hold, pending, failed; /* in the CIB */

inline lock()
{
    atomic { !locked || WITHOUT == HOLD_LOCK -> locked = true }
}

active proctype server()
{
    hangs = true; hangs = false;
    hangs = true; hangs = false
}

active proctype stop()
{
    do
    :: atomic { !failed && !saved -> pending = true };
        if
        :: !hangs -> saved = true
        :: hangs ->
            lock();
            marker = marker || WITHOUT != MARKER_FIRST;
            hold = WITHOUT != HOLD;
            marker = true;
            locked = false
        fi;
        atomic { pending = false; failed = !saved }
    od
}

/* Pacemaker also carries out quickmigd's request at some later time. */
bool cleanup_requested;

active proctype cleanup()
{
    do
    :: atomic { cleanup_requested -> failed = false; cleanup_requested = false }
    od
}

active proctype administrator()
{
    cleanup_requested = true
}

/* qm__postponed_stop_poll(), in quickmigd and in a probe. */
active [2] proctype poll()
{
    bool busy, conflict, retried;

    do
    :: marker && !hangs ->
        lock();
        retried = false;
        do
        :: atomic {
                busy = pending && WITHOUT != NOT_PENDING;
                conflict = failed && WITHOUT != NOT_FAILED
            };
            if
            :: !busy && conflict ->
                cleanup_requested = cleanup_requested || !retried;
                retried = true
            :: !busy && !conflict ->
                hold = false;
                marker = marker && retried;
                break
            :: break /* it is busy, times out or is killed */
            fi
        od;
        atomic { locked = false; busy = false; conflict = false; retried = false }
    od
}

active proctype invariants()
{
    do
    :: atomic { failed && !hold -> assert(!failed || hold) }
    :: atomic { hold && !marker -> assert(!hold || marker) }
    :: timeout -> assert(saved && !hold && !failed && !locked)
    od
}
