/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * UEFI variables and TPM state: files of the nodes, and a copy in the vault.  A
 * guest must never begin with an older state than what was kept, unless it is
 * told so; and on the node that has what it wrote last, with just that.
 *
 * That one node at a time acts on the VM is what quickmig.pml shows; so there is
 * one process here, cut off anywhere.  A state is a number: each write of the
 * guest makes a higher one.  0: none.  Who decides is qm__fw_choose().
 */
#include "steps.h"

c_decl {
#include "glue.h"
}

#define NODES 4

#define OFF       0
#define RUNNING   1
#define SAVING    2
#define SAVED     3
#define RESTORING 4

hidden byte nodes;   /* 2 or 3 */
hidden byte shared;  /* 1: they see the same files */
hidden byte labels;  /* 1: their file systems keep labels */
hidden byte plain;   /* 1: a disk without a gate: RUNNING before it resumes */
hidden byte outs;    /* 1: libvirt may have it in between, by itself */
hidden byte without; /* the step that is left out; 0: none */
#define STEP(name) (without != name)

byte actions; /* of Pacemaker */
byte writes;  /* of the guest */
byte crashes; /* of nodes: what was not synced may be lost */
byte kills;   /* of actions; the node lives */
byte bads;    /* restores that fail: then it is booted */

byte rec_state, rec_owner, rec_gen;
bit gone[NODES]; /* died since it became the owner */

/* A node's file, its label, who set that, and what of the file survives a power
 * cut. */
byte file[NODES], label[NODES], by[NODES], hard[NODES];
byte copy, copy_gen;
bit outdated; /* the guest runs on, and its changes do not get there */
byte image; /* what was saved with the memory */
bit whole;

byte runs, me, at; /* where the guest is; who acts, and with whose files */
byte source, before;
bit doubt;

/* Ghosts: what is surely kept; whose files the guest wrote last; it did so where
 * nobody stores that. */
byte kept, home;
bit behind;

#define BOOTS    1
#define WRITES   2
#define STORES   3
#define SAVES    4
#define RESTORED 5
#define DIES     6
#define KILLED   7
#define FETCHES  8
#define LEAVES   9
#define RETURNS  10

/* For a counter-example. */
inline say(what)
{
    printf("n%d %d: file %d of %d, copy %d of %d, record %d of n%d in %d\n", me,
           what, file[at], label[at], copy, copy_gen, rec_state, rec_owner,
           rec_gen)
}

inline act(node)
{
    me = node;
    at = (shared -> 1 : node)
}

inline sync()
{
    if
    :: STEP(SYNC_FILES) -> hard[at] = file[at]
    :: else
    fi
}

inline set_label()
{
    label[at] = rec_gen;
    by[at] = me
}

inline store()
{
    if
    :: file[at] != 0 ->
        sync();
        copy = file[at];
        copy_gen = rec_gen;
        outdated = 0;
        kept = copy;
        behind = 0;
        set_label();
        say(STORES)
    :: else
    fi
}

/* Files on a server are not lost with a node. */
inline die()
{
    say(DIES);
    gone[me] = 1;
    runs = 0;
    if
    :: true
    :: !shared -> file[at] = hard[at]
    :: !shared -> file[at] = hard[at]; label[at] = 0
    fi
}

inline cut()
{
    if
    :: true
    :: kills > 0 && runs == 0 -> kills--; say(KILLED); goto again
    :: crashes > 0 -> crashes--; die(); goto again
    fi
}

inline choose()
{
    c_code {
        now.source = model_firmware(
            now.file[now.at], now.copy, now.copy_gen, now.outdated, now.rec_gen,
            now.rec_owner == now.me && now.rec_state != 3 && now.rec_state != 4,
            labels, now.label[now.at], now.by[now.at] == now.rec_owner);
        now.doubt = now.source >= 4;
        now.source &= 3;
    }
}

inline fetch()
{
    before = file[at];
    choose();
    if
    :: source == 2 ->
        file[at] = copy;
        hard[at] = copy;
        label[at] = 0
    :: else
    fi;
    say(FETCHES);
    assert(doubt || file[at] >= kept);
    assert(doubt || !behind || home == at);
    assert(home != at || file[at] >= before);
    before = 0;
    source = 0;
    doubt = 0
}

inline own(state)
{
    rec_state = state;
    rec_owner = me;
    rec_gen++;
    gone[me] = 0
}

active proctype World()
{
    byte n;

    atomic {
        c_code {
            nodes = model_option("nodes", 2);
            shared = model_option("shared", 0);
            labels = model_option("labels", 1);
            plain = model_option("plain", 0);
            outs = model_option("outs", 0);
            without = model_option("without", 0);
            now.actions = model_option("actions", 4);
            now.writes = model_option("writes", 3);
            now.crashes = model_option("crashes", 0);
            now.kills = model_option("kills", 0);
            now.bads = model_option("bads", 0);
        }
    }
again:
    atomic {
        n = 0;
        if
        :: runs != 0 && writes > 0 ->
            writes--;
            act(runs);
            file[at] = 10 - writes;
            home = at;
            say(WRITES);
            goto again
        :: runs != 0 -> act(runs); store(); goto again
        :: runs != 0 && crashes > 0 -> crashes--; act(runs); die(); goto again
        :: runs != 0 && actions > 0 -> runs = 0; goto again /* it ends */
        :: runs != 0 && actions > 0 -> actions--; act(runs); goto save
        :: runs == 0 && actions > 0 ->
            actions--;
            select (n : 1 .. nodes);
            act(n);
            n = 0;
            goto start
        :: runs == 0 && actions > 0 && outs && rec_state == OFF &&
            rec_gen > 0 ->
            actions--;
            select (n : 1 .. nodes);
            act(n);
            n = 0;
            goto leave
        :: actions == 0 -> goto end
        fi
    }
save:
    atomic { rec_state = SAVING; whole = 0; cut() }
    atomic {
        if
        :: STEP(KEEP_FIRST) -> say(SAVES); store()
        :: else
        fi;
        cut()
    }
    atomic { image = file[at]; whole = 1; cut() }
    atomic { rec_state = SAVED; runs = 0; goto again }
start:
    atomic {
        if
        :: rec_state == OFF -> goto boot
        :: rec_state == SAVED -> goto restore
        :: rec_state != OFF && rec_state != SAVED ->
            if
            :: rec_owner != me && !gone[rec_owner] -> goto again
            :: (rec_owner == me || gone[rec_owner]) && rec_state == RESTORING ->
                goto restore
            :: (rec_owner == me || gone[rec_owner]) && rec_state == SAVING &&
                whole -> rec_state = SAVED; goto restore
            :: (rec_owner == me || gone[rec_owner]) && rec_state != RESTORING &&
                !(rec_state == SAVING && whole) -> goto boot
            :: rec_owner == me && rec_state == RUNNING -> goto stop
            fi
        fi
    }
stop: /* or a probe: the guest has ended, or has never begun */
    atomic {
        choose();
        if
        :: source == 1 || !STEP(WHOSE_FILES) -> store()
        :: else
        fi;
        source = 0;
        doubt = 0;
        cut()
    }
    atomic { rec_state = OFF; goto again }
restore:
    atomic { own(RESTORING); cut() }
    atomic {
        if
        :: copy_gen == rec_gen - 1 && !outdated && copy != 0 &&
            STEP(RENEW) ->
            copy_gen = rec_gen
        :: else
        fi;
        cut()
    }
    atomic {
        if
        :: true
        :: bads > 0 -> bads--; rec_state = SAVED; goto boot
        fi;
        if
        :: plain -> rec_state = RUNNING; cut()
        :: else
        fi
    }
    atomic { /* QEMU writes what the memory has brought */
        file[at] = image;
        home = at;
        kept = image;
        if
        :: STEP(LABEL) -> set_label(); sync()
        :: else
        fi;
        cut()
    }
    atomic { rec_state = RUNNING; runs = me; say(RESTORED); goto again }
boot:
    atomic {
        fetch();
        cut()
    }
    atomic { own(RUNNING); home = at; cut() } /* no way back to another one's */
    atomic {
        if
        :: STEP(LABEL) && file[at] != 0 -> set_label()
        :: else
        fi;
        cut()
    }
    atomic { store(); cut() }
    atomic {
        if
        :: file[at] == 0 -> file[at] = 1
        :: else
        fi;
        kept = file[at];
        runs = me;
        say(BOOTS);
        goto again
    }
leave: /* quickmig unprotect; libvirt's guest writes, and the host is synced */
    atomic {
        fetch();
        outdated = outdated || (copy_gen == rec_gen && STEP(OUTDATE));
        rec_owner = me;
        kept = file[at]; /* what is older has been told */
        home = at;
        behind = 0;
        say(LEAVES);
        if
        :: writes > 0 ->
            writes--;
            file[at] = 10 - writes;
            hard[at] = file[at];
            behind = 1
        :: true
        fi;
        if
        :: goto again /* its vault is used again, by hand */
        :: true
        fi
    }
    atomic { /* quickmig protect, there */
        rec_owner = me;
        if
        :: file[at] != 0 ->
            copy = file[at];
            copy_gen = rec_gen;
            outdated = 0;
            kept = copy;
            behind = 0
        :: else
        fi;
        say(RETURNS);
        goto again
    }
end:
    skip
}
