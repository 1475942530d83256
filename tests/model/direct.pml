/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One direct migration from A to B, and what Pacemaker does when it fails.  Two
 * copies never run, old memory never meets newer disks, and a killed process
 * alone never costs the guest its memory.
 *
 * The vault and the disks are acquired as in the main model, so a change of the
 * record is one step here.  The disks have no gates, which is the harder case.
 * src/vault/switchover.c decides how to recover.
 */
#include "steps.h"

c_decl {
#include "glue.h"
}

/* As in record.h and switchover.h. */
#define OFF     0
#define RUNNING 1
#define SAVING  2

#define NO_ROLE     0
#define SOURCE      1
#define DESTINATION 2

#define NONE      0
#define MIGRATING 1
#define PAUSED    2
#define RUNS      3

#define OVER      0
#define WAIT      1
#define COMMIT    2
#define TAKE_OVER 3

#define A 0
#define B 1
#define C 2 /* boots the VM if nobody else has it */

hidden byte without; /* the step that is left out; 0: none */
#define STEP(name) (without != name)

byte kills;   /* of the agent on A, or of the worker on B */
byte cuts;    /* of the connection to B's libvirt */
byte fails;   /* of the copy, or a cancellation */
byte crashes; /* of a QEMU */
byte deaths;  /* of a node, which is then fenced */

byte rec = SAVING, owner = A;
bit to_b = 1;       /* the record names B as the destination */

byte dom[3], role[2];
bit dead[2], stopped[2];
bit sure = 1;   /* A's second note */
bit job = 1;    /* libvirt's, on A */
bit linked = 1; /* the connection to B's libvirt */
bit agent = 1, worker = 1;
bit confirmed; /* A's libvirt has been told to end its QEMU */
bit ending;    /* it has recorded that, and QEMU has not exited yet */
bit sent;      /* the copy is complete */

/* Ghosts. */
bit fresh;    /* A's guest has not run since B got its memory */
bit may_lose; /* a fault, or two together, may have destroyed the memory */
byte faults;

hidden byte q_node, q_guest, a_step;

inline fault(alone)
{
    faults++;
    may_lose = may_lose || alone || faults > 1
}

inline run_guest(n)
{
    printf("n%d      GUEST RUNS\n", n + 1);
    assert(dom[(n + 1) % 3] != RUNS && dom[(n + 2) % 3] != RUNS);
    assert(n != B || fresh);
    fresh = 0;
    dom[n] = RUNS
}

inline next_step(n, step)
{
    q_node = n;
    q_guest = (n == A && job && dom[A] != NONE -> MIGRATING : dom[n]);
    c_code {
        a_step = model_switchover(now.rec, now.owner + 1, now.to_b ? 2 : 0, q_node + 1,
                                  now.role[q_node], q_guest);
    };
    step = a_step;
    if
    :: step == COMMIT && !sure && STEP(SURE_NOTE) -> step = OVER
    :: step == WAIT && n == A && !STEP(AWAIT_JOB) -> step = OVER
    :: else
    fi
}

inline commit()
{
    printf("n1      commits\n");
    rec = OFF
}

inline take_over()
{
    printf("n2      takes over\n");
    rec = RUNNING;
    owner = B;
    to_b = 0
}

/* A's lifecycle table, for a save that was interrupted without an image. */
inline roll_back()
{
    if
    :: rec == SAVING && owner == A ->
        printf("n1      rolls back\n");
        rec = (dom[A] == NONE -> OFF : RUNNING);
        to_b = 0
    :: else
    fi
}

/* --- libvirt -------------------------------------------------------------- */

/* The client of the migration is A's agent: without it nothing is confirmed. */
proctype libvirt()
{
    bit finished;

    if
    :: atomic { fails > 0 -> fails--; printf("        the copy fails\n") }
    :: dom[A] == NONE || dom[B] == NONE
    :: atomic { dom[A] == RUNS && dom[B] != NONE -> dom[A] = PAUSED; sent = 1; fresh = 1 }
    fi;
    atomic { /* Finish3 */
        if
        :: sent && agent && linked && dom[B] == MIGRATING ->
            printf("n2      the guest has arrived\n");
            if
            :: STEP(ARRIVES_PAUSED) -> dom[B] = PAUSED
            :: else -> run_guest(B)
            fi;
            finished = 1
        :: else -> dom[B] = (dom[B] == MIGRATING -> NONE : dom[B])
        fi
    };
    atomic { /* its reply */
        confirmed = agent && linked && finished;
        if
        :: agent && !confirmed && dom[A] == PAUSED ->
            printf("n1      libvirt resumes the guest\n");
            run_guest(A)
        :: else
        fi
    };
    ending = confirmed;
    atomic { /* Confirm3 */
        dom[A] = (confirmed -> NONE : dom[A]);
        job = 0
    }
}

/* --- the two sides -------------------------------------------------------- */

#define LEFT \
    (dom[B] >= PAUSED && (dom[A] == NONE || ending || !STEP(SOURCE_GONE)))

proctype source()
{
    {
        if
        :: LEFT && (linked || !STEP(STILL_LINKED)) -> commit()
        :: !job && confirmed -> commit()
        :: !job && !confirmed ->
            sure = 0;
            atomic { roll_back(); role[A] = NO_ROLE }
        fi
    } unless { !agent };
    agent = 0
}

proctype destination()
{
    {
        if
        :: atomic { rec == OFF && to_b && dom[B] == PAUSED -> take_over() };
            atomic {
                if
                :: dom[B] == PAUSED -> run_guest(B)
                :: else
                fi;
                role[B] = NO_ROLE
            }
        :: !to_b -> dom[B] = NONE; role[B] = NO_ROLE
        :: !agent /* Pacemaker's stop ends it, at any step */
        fi
    } unless { !worker };
    worker = 0
}

/* Pacemaker stops both nodes at once.  A stop saves a guest that its node owns. */
proctype stop(byte n)
{
    byte step;

    !agent && (n == A || !worker);
    {
        do
        :: atomic {
                next_step(n, step);
                if
                :: !STEP(RECOVER) || step == OVER -> break
                :: STEP(RECOVER) && step == COMMIT -> commit(); break
                :: STEP(RECOVER) && step == TAKE_OVER ->
                    take_over();
                    run_guest(B);
                    break
                :: STEP(RECOVER) && step == WAIT ->
                    if
                    :: n == B && (dead[A] || !STEP(AWAIT_SOURCE)) -> break
                    :: else
                    fi
                fi
            }
        od;
        atomic {
            if
            :: n == A -> roll_back()
            :: else
            fi
        };
        atomic {
            if
            :: rec == RUNNING && owner == n && dom[n] != NONE ->
                if
                :: dom[n] == PAUSED -> run_guest(n)
                :: else
                fi
            :: else -> dom[n] = NONE
            fi
        }
    } unless { dead[n] };
    stopped[n] = 1
}

/* --- faults --------------------------------------------------------------- */

inline die(n)
{
    printf("n%d **** the node fails\n", n + 1);
    deaths--;
    fault(1);
    dead[n] = 1;
    dom[n] = NONE
}

proctype world()
{
end:
    do
    :: atomic { kills > 0 && agent ->
        printf("n1 **** the agent is killed\n"); kills--; fault(0); agent = 0 }
    :: atomic { kills > 0 && worker ->
        printf("n2 **** the worker is killed\n"); kills--; fault(0); worker = 0 }
    :: atomic { cuts > 0 && linked ->
        printf("   **** the connection breaks\n"); cuts--; fault(0);
        linked = 0;
        sure = sure && !agent }
    :: atomic { crashes > 0 && dom[A] != NONE ->
        printf("n1 **** QEMU crashes\n"); crashes--; fault(1); dom[A] = NONE }
    :: atomic { crashes > 0 && dom[B] != NONE ->
        printf("n2 **** QEMU crashes\n"); crashes--; fault(1); dom[B] = NONE }
    :: atomic { deaths > 0 && !dead[A] -> die(A); agent = 0 }
    :: atomic { deaths > 0 && !dead[B] -> die(B); worker = 0; linked = 0;
        sure = sure && !agent }
    od
}

init
{
    atomic {
        c_code {
            without = model_option("without", 0);
            now.kills = model_option("kills", 0);
            now.cuts = model_option("cuts", 0);
            now.fails = model_option("fails", 0);
            now.crashes = model_option("crashes", 0);
            now.deaths = model_option("deaths", 0);
        };
        dom[A] = RUNS;
        dom[B] = MIGRATING;
        role[A] = SOURCE;
        role[B] = DESTINATION;
        run libvirt();
        run source();
        run destination();
        run stop(A);
        run stop(B);
        run world()
    };
    stopped[A] && stopped[B] && !job;
    atomic {
        if
        :: dom[A] != RUNS && dom[B] != RUNS ->
            assert(may_lose);
            /* Somebody can start it. */
            assert(rec == OFF || dead[owner] || rec == RUNNING);
            run_guest(C)
        :: else ->
            assert(rec == RUNNING && dom[owner] == RUNS && dom[1 - owner] == NONE)
        fi
    }
}
