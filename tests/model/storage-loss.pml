/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * on_storage_loss=failover on files (src/node/reconcile/decide.c).  Two nodes of three each
 * run a guest.  Their links to the storage fail and return at any moment; so does that of
 * the third node, the witness.  Delays are left out: they only remove behaviors.
 *
 * Always: no write arrives after a takeover, the quorum stays, and a guest is given up only
 * after the witness has reached the storage during that guest's outage.
 *
 * WITHOUT leaves one step out.
 */
#define FENCE       1 /* the node is fenced; to kill QEMU leaves its writes in the kernel */
#define WITNESS     2 /* another node confirms its access */
#define ANNOUNCE    3 /* a node announces its fencing before it looks for other such nodes */
#define VOTES_LAST  4 /* the votes are read after the announcements */
#define AWAIT_IDLE  5 /* a withdrawn request stays announced until Pacemaker is idle */

bool down[2], cut[2], queued[2], taken[2];
bool announced[2], requested[2], fencing[2];
bool witness_cut, confirmed[2];

inline take_over(n)
{
    assert(confirmed[n]);
    taken[n] = true
}

proctype link(byte n)
{
end:
    do
    :: atomic { !cut[n] -> cut[n] = true; queued[n] = !down[n] && !taken[n] }
    :: atomic { cut[n] -> cut[n] = false; assert(!queued[n] || !taken[n]); queued[n] = false }
    :: atomic { cut[n] && !witness_cut -> confirmed[n] = true }
    :: witness_cut = !witness_cut
    od
}

proctype reconciler(byte n)
{
    bool due, rival, quorate;

end:
    do
    :: atomic { !down[n] -> due = cut[n] && (confirmed[n] || WITHOUT == WITNESS); quorate = !down[1 - n] };
        rival = announced[1 - n] && !down[1 - n];
        quorate = (WITHOUT == VOTES_LAST -> quorate : !down[1 - n]);
        atomic {
            if
            :: due && WITHOUT == FENCE -> take_over(n)
            :: due && quorate && !rival ->
                requested[n] = announced[n] || WITHOUT == ANNOUNCE;
                announced[n] = true
            :: due && quorate && rival && (requested[n] || n == 0) -> skip
            :: else ->
                announced[n] = announced[n] && WITHOUT != AWAIT_IDLE && (requested[n] || fencing[n]);
                requested[n] = false
            fi;
            due = false; rival = false; quorate = false
        }
    od
}

proctype pacemaker(byte n)
{
end:
    atomic { requested[n] -> fencing[n] = true };
    atomic { down[n] = true; queued[n] = false; assert(!down[1 - n]); take_over(n) }
}

init
{
    atomic {
        run link(0); run reconciler(0); run pacemaker(0);
        run link(1); run reconciler(1); run pacemaker(1)
    }
}
