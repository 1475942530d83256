/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig protect and unprotect of a running guest.  Two copies never run, old
 * memory never meets newer disks, the guest is booted only if its memory was
 * lost, and repeating the command finishes the handover.
 *
 * One process is the command with its helper.  Pacemaker acts between any two of
 * its steps, and an administrator between two commands.  A helper that outlives
 * its command is a kill after the helper's last step, because the next helper
 * waits for it.  Records change by the table of src/vault/lifecycle.c.
 */
#include "steps.h"

c_decl {
#include "glue.h"
}

/* As in record.h and lifecycle.h. */
#define OFF       0
#define RUNNING   1
#define SAVING    2
#define SAVED     3
#define RESTORING 4

#define EV_START   0
#define EV_STOP    1
#define EV_PROBE   2
#define EV_MOVE    3
#define EV_COMMIT  4
#define EV_LOADED  6
#define EV_RESUMED 7
#define EV_DISCARD 10

#define DO_REFUSE    1
#define DO_AGAIN     2
#define DO_COLD_BOOT 3
#define DO_RESTORE   4
#define DO_DESTROY   10

/* The domain on this node. */
#define NONE   0
#define RUNS   1
#define PAUSED 2 /* by a save */
#define LOADED 3

/* The resource's agent; NONE: there is no resource. */
#define VIRTUAL_DOMAIN 1
#define QUICKMIG       2

/* What Pacemaker knows of this node. */
#define UNPROBED 0
#define STOPPED  1
#define ACTIVE   2
#define FAILED   3

hidden byte without; /* the step that is left out; 0: none */
#define STEP(name) (without != name)

byte kills;   /* of the command and its helper */
byte crashes; /* of this node, which then reboots */
byte admins;  /* actions of an administrator */

bit unprotect; /* the command */
bit in_place;  /* no disk needs a gate, so the guest keeps its QEMU */
bit vd;        /* VirtualDomain has the VM outside of quickmig */

byte rec;
bit old_boot; /* this node wrote the record before its last boot */
bit whole;    /* the record's image is complete */
bit has_xml;  /* the vault has the definition */
bit noted;    /* the takeover note names this image, or the next */
bit reserved; /* quickmig holds the disks */
bit spared;   /* the note that a deleted resource's stop looks for */
bit locked;   /* the helper has the VM's lock */

byte dom;
bit gated, defined;
bit there; /* Pacemaker runs the VM on another node */

byte resource, view;
bit held; /* in maintenance, or unmanaged */

byte action; /* the table's last answer */
bit live;    /* the command has found memory to hand over */
bit reboot;  /* it has found none, and boots the guest */

/* Ghosts. */
bit fresh;  /* the disks are as they were when the image was made */
bit lost;   /* a fault or the administrator has destroyed the memory */
bit booted; /* by the administrator */

#define IS_SAVED (rec == SAVED || rec == RESTORING)
#define UNOWNED  (rec == OFF || rec == SAVED)
#define PLAIN    (dom != NONE && !gated)
#define OWNER_HERE  (UNOWNED -> 1 : (old_boot -> 4 : 2))
#define OWNER_THERE (UNOWNED -> 1 : (old_boot -> 8 : 16))
#define DOMAIN_HERE (dom == NONE -> 1 : (dom == RUNS -> 2 : 4))
#define KEEPS_QEMU (in_place && dom != NONE && (rec == OFF || rec == RUNNING))
#define HAS_DEFINITION (defined || vd || has_xml)
#define MAY_START \
    (resource != NONE && !held && view == STOPPED && !there)

hidden byte q_event, q_owner, q_domain, q_image;
hidden byte a_to, a_action, a_takes, a_new_image;

/* Asks the table, and writes its answer.  @counts: a complete image is valid. */
inline transition(event, owner, domain, counts)
{
    d_step {
        q_event = event;
        q_owner = owner;
        q_domain = domain;
        q_image = (whole && (counts) -> 2 : 1);
        c_code {
            const model_decision *d = model_decide(now.rec, q_event, q_owner,
                                                   q_domain, q_image, 1);
            a_to = d->to;
            a_action = d->action;
            a_takes = d->takes;
            a_new_image = d->new_image;
            if (readtrail)
                model_say_decision(1, q_event, d);
        };
        rec = a_to;
        action = a_action;
        old_boot = old_boot && !a_takes;
        whole = whole && !a_new_image
    }
}

inline record(event, counts)
{
    transition(event, OWNER_HERE, DOMAIN_HERE, counts);
    assert(action != DO_REFUSE) /* the command finishes */
}

inline run_here()
{
    printf("here    GUEST RUNS\n");
    assert(!there);                  /* one copy */
    assert(dom != LOADED || fresh);  /* memory matches the disks */
    dom = RUNS;
    /* Gates hold writes until then. */
    fresh = fresh && gated && !in_place && rec != RUNNING
}

inline boot_here(with_gates)
{
    assert(lost); /* no reboot without a cause */
    dom = NONE;
    gated = with_gates;
    reserved = reserved || with_gates;
    run_here()
}

/* --- Pacemaker ------------------------------------------------------------ */

inline probe()
{
    printf("cluster probes\n");
    if
    :: resource == VIRTUAL_DOMAIN -> view = (dom == NONE -> STOPPED : ACTIVE)
    :: resource == QUICKMIG && spared && rec == OFF && dom != NONE &&
       STEP(NO_LEFTOVER) -> view = FAILED /* action/reclaim.c */
    :: else ->
        transition(EV_PROBE, OWNER_HERE, DOMAIN_HERE, 1);
        if
        :: action == DO_REFUSE -> view = FAILED
        :: action == DO_DESTROY -> dom = NONE; view = STOPPED
        :: else -> view = (dom == NONE -> STOPPED : ACTIVE)
        fi
    fi
}

/* The main model has its steps.  It also has the start on this node. */
inline start_there()
{
    printf("there   GUEST RUNS\n");
    action = DO_COLD_BOOT;
    if
    :: resource == QUICKMIG -> transition(EV_START, OWNER_THERE, 1, 1)
    :: else
    fi;
    if
    :: action == DO_REFUSE -> view = FAILED
    :: action == DO_AGAIN
    :: else ->
        assert(dom != RUNS);
        assert(action == DO_RESTORE || lost);
        assert(action != DO_RESTORE || fresh);
        fresh = 0;
        there = 1
    fi
}

/* A stop that succeeds without touching the guest. */
#define SPARES (spared && (resource == NONE || !STEP(ONLY_DELETED)))

inline pacemaker()
{
    do
    :: resource != NONE && view == UNPROBED && !locked -> probe()
    :: resource != NONE && !held && view == ACTIVE && dom == NONE -> probe()
    :: MAY_START -> start_there()
    :: break
    od
}

/* --- faults --------------------------------------------------------------- */

/* After each step. */
inline happen()
{
    pacemaker();
    if
    :: kills > 0 ->
        printf("        the command is killed\n");
        kills--;
        goto again
    :: crashes > 0 -> goto crash
    :: true
    fi
}

inline administrator()
{
    if
    :: defined && dom == NONE ->
        printf("admin   virsh start\n");
        lost = 1;
        booted = 1;
        boot_here(0)
    :: dom == PAUSED && !gated && rec == SAVING && !unprotect ->
        printf("admin   virsh resume\n");
        run_here()
    :: dom == RUNS ->
        printf("admin   virsh shutdown\n");
        lost = 1;
        dom = NONE
    :: !defined && !unprotect && resource != QUICKMIG ->
        printf("admin   virsh define\n");
        defined = 1
    :: in_place && unprotect && resource == QUICKMIG && dom == RUNS ->
        printf("admin   ends the maintenance, and moves the VM\n");
        if
        :: SPARES
        :: else -> /* the main model has the stop's steps */
            dom = NONE;
            rec = SAVED;
            whole = 1;
            fresh = 1
        fi;
        start_there();
        goto end
    :: resource != NONE ->
        printf("admin   crm_resource --refresh\n");
        view = UNPROBED
    :: else
    fi
}

/* --- the helper: action/adopt.c ------------------------------------------- */

inline recover()
{
    if
    :: dom == NONE && !UNOWNED ->
        record(EV_PROBE, !noted || !STEP(UNGATED_IMAGE));
        happen()
    :: else
    fi
}

inline save()
{
    record(EV_MOVE, gated);
    happen();
    dom = PAUSED;
    happen();
    whole = 1;
    fresh = 1;
    happen();
    record(EV_COMMIT, gated);
    happen();
    dom = NONE;
    happen()
}

inline adopt()
{
    noted = 1;
    happen();
    record(EV_START, 0);
    happen();
    save()
}

/* is_leftover(), then qm__engine_clear(). */
inline clear()
{
    assert(!PLAIN || dom != RUNS); /* the command finishes */
    dom = NONE;
    happen()
}

inline restore(with_gates)
{
    dom = LOADED;
    gated = with_gates;
    happen();
    record(EV_LOADED, 1);
    happen();
    reserved = reserved || with_gates;
    if
    :: gated || !STEP(RECORD_FIRST) ->
        run_here();
        happen();
        record(EV_RESUMED, 1);
        fresh = 0
    :: else ->
        record(EV_RESUMED, 1);
        happen();
        run_here()
    fi;
    happen()
}

inline take_in()
{
    locked = 1;
    recover();
    if
    :: PLAIN && !IS_SAVED -> adopt()
    :: else
    fi;
    record(EV_START, 1);
    if
    :: action == DO_RESTORE -> clear(); restore(1)
    :: action == DO_COLD_BOOT -> happen(); boot_here(1); happen()
    :: else
    fi;
    noted = 0;
    locked = 0;
    happen()
}

inline put_by()
{
    locked = 1;
    recover();
    if
    :: PLAIN && !IS_SAVED -> adopt()
    :: IS_SAVED && (rec == SAVED || STEP(BACK_TO_SAVED)) ->
        clear();
        record(EV_STOP, 1)
    :: dom != NONE && gated && !IS_SAVED -> save()
    :: else -> assert(dom == NONE && rec == OFF && STEP(BOOT_LOST))
    fi;
    locked = 0;
    happen()
}

/* And qm__engine_release(). */
inline let_go()
{
    locked = 1;
    if
    :: IS_SAVED || reboot ->
        clear();
        reserved = reserved && !STEP(FREE_DISKS);
        happen();
        if
        :: IS_SAVED -> restore(0)
        :: else
        fi
    :: else ->
        if
        :: dom != RUNS && rec != OFF -> run_here(); happen()
        :: else
        fi;
        reserved = reserved && !STEP(FREE_IN_USE);
        happen()
    fi;
    rec = OFF; /* past the table */
    happen();
    noted = 0;
    locked = 0
}

/* --- the helper: action/in-place.c ---------------------------------------- */

/* Attached LUNs change hands with the guest paused. */
inline set_reserved(value)
{
    if
    :: dom == RUNS ->
        dom = PAUSED;
        happen();
        reserved = value;
        happen();
        run_here()
    :: else ->
        reserved = value;
        happen();
        if
        :: STEP(RESUME_ADOPTED) -> run_here()
        :: else
        fi
    fi;
    happen()
}

/* Here "gated" stands for the node's note of a guest that quickmig runs. */
inline adopt_in_place()
{
    locked = 1;
    if
    :: (rec == OFF || old_boot) && STEP(OWN_FIRST) ->
        record(EV_START, 0);
        happen()
    :: else
    fi;
    set_reserved(STEP(FENCE_ADOPTED));
    gated = 1;
    spared = 0;
    locked = 0;
    happen()
}

inline leave_in_place()
{
    locked = 1;
    spared = STEP(SPARE_GUEST);
    happen();
    rec = OFF; /* past the table */
    happen();
    gated = 0;
    happen();
    set_reserved(0);
    locked = 0
}

/* --- the commands --------------------------------------------------------- */

inline hold()
{
    held = held || STEP(HOLD_FIRST);
    happen()
}

inline reprobe()
{
    view = UNPROBED;
    happen();
    if
    :: view == UNPROBED -> probe()
    :: else
    fi;
    assert(view == (dom == NONE -> STOPPED : ACTIVE)); /* the command finishes */
    happen()
}

active proctype World()
{
    atomic {
        c_code {
            without = model_option("without", 0);
            now.unprotect = model_option("unprotect", 0);
            now.in_place = model_option("in_place", 0);
            now.kills = model_option("kills", 0);
            now.crashes = model_option("crashes", 0);
            now.admins = model_option("admins", 0);
        }
        select (vd : 0 .. 1);
        select (defined : 0 .. 1);
        dom = RUNS;
        gated = unprotect;
        reserved = unprotect;
        has_xml = unprotect;
        rec = (unprotect -> RUNNING : OFF);
        resource = (unprotect -> QUICKMIG : (vd -> VIRTUAL_DOMAIN : NONE));
        view = (resource != NONE -> ACTIVE : STOPPED);
        goto again
    }
crash:
    atomic {
        printf("        this node fails, and reboots\n");
        crashes--;
        lost = lost || !(IS_SAVED || (rec == SAVING && whole && gated));
        dom = NONE;
        old_boot = 1;
        noted = noted && STEP(DURABLE_NOTE);
        view = (resource != NONE -> UNPROBED : STOPPED)
    }
again:
    atomic {
        locked = 0;
        live = 0;
        reboot = 0;
        pacemaker();
        if
        :: crashes > 0 && HAS_DEFINITION -> goto crash
        :: admins > 0 && HAS_DEFINITION && (resource == NONE || held) ->
            admins--;
            administrator();
            goto again
        /* The command refuses while Pacemaker is busy with the VM. */
        :: resource != NONE && !held && !there &&
           (view != ACTIVE || dom == NONE) ->
            assert(view != FAILED);
            goto again
        :: there -> /* a failover; the command has to run on that node */
            assert(!held);
            goto end
        :: !there && (resource == NONE || held ||
                      (view == ACTIVE && dom != NONE)) ->
            if
            :: unprotect -> goto hand_back
            :: else -> goto take_over
            fi
        fi
    }

take_over: /* cmd-protect.c, protect/protect-running.c */
    atomic {
        if
        :: resource == QUICKMIG && held -> goto finish
        :: resource == QUICKMIG && !held -> goto done
        :: else
        fi;
        assert(dom != NONE || HAS_DEFINITION); /* the VM is not lost */
        assert(rec != SAVED || noted);         /* the command finishes */
        live = dom != NONE || rec != OFF;
        has_xml = has_xml || STEP(VAULT_FIRST);
        happen();
        if
        :: live && noted && defined && STEP(DEFINED_AGAIN) ->
            recover();
            if
            :: IS_SAVED && booted -> /* refused; its advice is followed */
                dom = (rec == RESTORING -> NONE : dom);
                recover();
                record(EV_DISCARD, 1);
                goto again
            :: IS_SAVED && !booted -> defined = 0; goto again
            :: else
            fi
        :: else
        fi;
        if
        :: vd -> hold()
        :: else
        fi;
        defined = defined && !STEP(UNDEFINE_IN);
        booted = 0;
        happen()
    }
    atomic {
        if
        :: live && KEEPS_QEMU -> adopt_in_place()
        :: live && !KEEPS_QEMU -> take_in()
        :: else
        fi
    }
    atomic {
        has_xml = 1;
        resource = QUICKMIG;
        held = 1;
        view = UNPROBED;
        happen();
        noted = 0
    }
finish:
    atomic {
        reprobe();
        held = 0;
        happen();
        goto done
    }

hand_back: /* cmd-unprotect.c, unprotect/unprotect-running.c */
    atomic {
        if
        :: resource == NONE || (resource == VIRTUAL_DOMAIN && !held) ->
            goto done
        :: resource == VIRTUAL_DOMAIN && held -> goto finish
        :: else
        fi;
        hold();
        if
        :: KEEPS_QEMU
        :: PLAIN && !IS_SAVED && (vd || view == STOPPED || !STEP(SAVE_AGAIN))
        :: else ->
            defined = defined && !STEP(UNDEFINE_OUT);
            happen();
            put_by();
            if
            :: !vd && STEP(PROBE_SAVED) -> reprobe()
            :: else
            fi
        fi;
        reboot = dom == NONE && !IS_SAVED
    }
    atomic {
        if
        :: KEEPS_QEMU -> leave_in_place()
        :: else -> let_go()
        fi;
        happen()
    }
    atomic {
        if
        :: vd -> resource = VIRTUAL_DOMAIN; happen(); goto finish
        :: else
        fi;
        if
        :: !STEP(DEFINE_FIRST) -> resource = NONE; held = 0; happen()
        :: else
        fi;
        defined = 1;
        happen();
        if
        :: reboot -> boot_here(0); happen()
        :: else
        fi;
        /* Pacemaker stops what it believes to be left of a deleted resource. */
        resource = NONE;
        assert(view == STOPPED || SPARES);
        held = 0;
        happen()
    }

done:
    atomic {
        assert(dom == RUNS || there || lost); /* the guest runs */
        assert(!held);
        if
        :: unprotect ->
            assert(rec == OFF && !reserved);
            assert(defined || vd)
        :: else -> assert(!defined && (dom == NONE || (gated && reserved)))
        fi
    }
end:
    skip
}
