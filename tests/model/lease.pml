/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Ending a fenced node's NFS lease (src/engine/access/file/nfs-takeover.c), against that
 * node's return.  The fencing may be false: then its guest keeps writing, and
 * the node tries to reopen the disk when it loses its locks.
 *
 * Always: the old guest never writes once the new one runs.
 * Unless STALL: a member's lease is never ended.  With STALL, the node can
 * rejoin while the request that follows the last check is in transit.
 *
 * WITHOUT leaves one step out.
 */
#define RECHECK 1 /* the membership is checked again before the confirmation */
#define LOCKS   2 /* the new guest waits until the old locks are gone */
#define RECORD  3 /* a node reopens disks only while it owns the VM */
#ifndef STALL
#define STALL 0
#endif

bool member;            /* the fenced node has rejoined */
bool old_locks = true;  /* the server accepts the old guest's writes */
bool taken;             /* the record names the survivor */
bool new_runs;

active proctype fenced()
{
    do
    :: atomic { old_locks -> assert(!new_runs) }
    :: atomic { !old_locks && (!taken || WITHOUT == RECORD) -> old_locks = true }
    :: break /* it is powered off */
    od;
    old_locks = false; /* the next boot mounts */
    member = true
}

inline confirm()
{
    assert(STALL || !member);
    old_locks = false
}

/* Each survivor does it, for any VM. */
active [2] proctype announcer()
{
end:
    !member;
end_checked:
    if
    :: atomic { !STALL && (!member || WITHOUT == RECHECK) -> confirm() }
    :: STALL && !member -> confirm()
    fi
}

active proctype starter()
{
    taken = true;
end:
    !old_locks || WITHOUT == LOCKS;
    new_runs = true
}
