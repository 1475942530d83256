/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Two hosts that are no cluster: nobody can switch the other one off, and no
 * storage refuses a write.  So the VM belongs to one host by what is written
 * down, before it may run there:
 *
 *     COPYING ──ask── ASKED ──it runs there── MOVED
 *        └────── it never ran there ──┘
 *
 * Where libvirt migrates it, it has LEFT when its QEMU here has ended: then its
 * memory is there alone, paused, and nothing is to be asked for.
 *
 * Invariants: the guest is never let run here unless it is sure that it does
 * not, and will not, run there (or somebody says so who knows); it is not ended
 * here before it was seen there; and ASKED, in which it is sure of neither,
 * ends by looking only.
 *
 * The first row that matches decides.
 */
#include "config.h"
#include <string.h>
#include <glib.h>
#include "who-runs.h"

#define ANY          (STILL | SEND_RUNS | SEND_UNKNOWN)
#define STILL        (SEND_OFF | SEND_PAUSED | SEND_LEFT)
#define EITHER       (SEND_UNWRITTEN | SEND_WRITTEN)
#define NO           SEND_UNWRITTEN
#define YES          SEND_WRITTEN
#define COPYING      SEND_COPYING
#define ASKED        SEND_ASKED
#define MOVED        SEND_MOVED
#define LOADED       SEND_LOADED
#define CANCEL       SEND_CANCEL
#define LOST         SEND_LOST
#define HANDED       SEND_HANDED
#define EVERY        (LOADED | HANDED | SEND_LOOK | CANCEL | LOST)
#define OFF          SEND_OFF
#define PAUSED       SEND_PAUSED
#define RUNS         SEND_RUNS
#define UNKNOWN      SEND_UNKNOWN
#define LEFT         SEND_LEFT
#define ALL_BUT_LOST (LOADED | HANDED | SEND_LOOK | CANCEL)

/* clang-format off */
static const send_row table[] = {
    /* --- COPYING: it is here, or libvirt has just moved it ------------- */
    {COPYING, EVERY, LEFT, PAUSED | RUNS, EITHER, MOVED, SEND_FINISH,
     "only the other host has its memory"},
    {COPYING, ALL_BUT_LOST, LEFT, UNKNOWN, EITHER, COPYING, SEND_REFUSE,
     "libvirt has moved it to the other host, which does not answer now.  "
     "Repeat the command when that host is back.  If it will never come back, "
     "quickmig cancel --target-lost starts the VM here"},
    {COPYING, EVERY, ANY, RUNS, EITHER, COPYING, SEND_REFUSE,
     "it runs there, but this command did not start it: find out who did, and "
     "stop one of the two"},
    {COPYING, LOADED, PAUSED, PAUSED, EITHER, ASKED, SEND_ASK,
     "the destination has its disks and memory"},
    {COPYING, HANDED, OFF, OFF, EITHER, MOVED, SEND_FINISH,
     "the destination has its disks and memory"},
    {COPYING, EVERY, ANY, UNKNOWN, EITHER, COPYING, SEND_UNDO_HERE,
     "the other host does not answer"},
    {COPYING, EVERY, ANY, STILL, EITHER, COPYING, SEND_UNDO,
     "it has not run there"},

    /* --- ASKED: it may run there --------------------------------------- */
    {ASKED, EVERY, STILL, RUNS, EITHER, MOVED, SEND_FINISH,
     "it runs there"},
    {ASKED, EVERY, RUNS, RUNS, EITHER, ASKED, SEND_REFUSE,
     "it runs on both hosts: it was resumed here.  Stop it here (virsh "
     "destroy), then repeat the command"},
    {ASKED, EVERY, LEFT, PAUSED, EITHER, MOVED, SEND_FINISH,
     "only the other host has its memory"},
    {ASKED, EVERY, OFF, PAUSED, NO, COPYING, SEND_UNDO,
     "it has not run there, and may have resumed here before this host was "
     "rebooted"},
    {ASKED, CANCEL | LOST, PAUSED, PAUSED, NO, COPYING, SEND_UNDO,
     "it has not run there"},
    {ASKED, EVERY, PAUSED, PAUSED, NO, ASKED, SEND_ASK,
     "it is paused on the destination"},
    {ASKED, EVERY, STILL, PAUSED, YES, MOVED, SEND_FINISH,
     "it ran there, and was paused there"},
    {ASKED, EVERY, RUNS, STILL, NO, COPYING, SEND_UNDO,
     "it has not run there, and is already running here again"},
    {ASKED, EVERY, STILL, OFF, NO, COPYING, SEND_UNDO,
     "it has stopped there without having written anything"},
    {ASKED, EVERY, STILL, OFF, YES, MOVED, SEND_FINISH,
     "it ran there, and has stopped there"},
    {ASKED, EVERY, RUNS, STILL, YES, ASKED, SEND_REFUSE,
     "it ran there, and was resumed here from an older state.  Stop it here "
     "(virsh destroy), then repeat the command"},
    {ASKED, LOST, ANY, UNKNOWN, EITHER, COPYING, SEND_UNDO_HERE,
     "the other host was declared permanently lost"},
    {ASKED, EVERY, ANY, UNKNOWN, EITHER, ASKED, SEND_REFUSE,
     "the other host was asked to run it, and does not answer now: it may run "
     "there.  Repeat the command when that host is back.  If it will never "
     "come back, quickmig cancel --target-lost resumes the VM here"},

    /* --- MOVED: it is there -------------------------------------------- */
    {MOVED, LOST, ANY, UNKNOWN, EITHER, COPYING, SEND_UNDO_HERE,
     "the other host was declared permanently lost: the data here dates from "
     "the move"},
    {MOVED, LOST, RUNS, STILL, EITHER, COPYING, SEND_UNDO_HERE,
     "it runs here again, as intended"},
    {MOVED, EVERY, RUNS, ANY, EITHER, MOVED, SEND_REFUSE,
     "it has moved, but runs here again.  Was it started from old disks? Then "
     "stop it here (virsh destroy), and repeat the command.  To keep it "
     "here, quickmig cancel --target-lost forgets the move"},
    {MOVED, EVERY, ANY, UNKNOWN, EITHER, MOVED, SEND_END_HERE,
     "it has moved"},
    {MOVED, EVERY, ANY, ANY, EITHER, MOVED, SEND_FINISH,
     "it has moved"},
};
/* clang-format on */

const send_row *
send_decide(send_state state, send_event event, send_seen here, send_seen there,
            send_wrote wrote)
{
    static const send_row none = {.action = SEND_REFUSE,
                                  .why = "unexpected state: this is a bug"};

    for (size_t i = 0; i < G_N_ELEMENTS(table); i++) {
        const send_row *r = &table[i];

        if (r->from == state && (r->events & event) != 0 &&
            (r->here & here) != 0 && (r->there & there) != 0 &&
            (r->wrote & wrote) != 0)
            return r;
    }
    return &none;
}

static const char *const names[] = {
    [SEND_COPYING] = "copying",
    [SEND_ASKED] = "asked",
    [SEND_MOVED] = "moved",
};

const char *
send_state_name(send_state state)
{
    return (size_t) state < G_N_ELEMENTS(names) ? names[state] : "unknown";
}

bool
send_state_parse(const char *name, send_state *ret)
{
    for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
        if (strcmp(names[i], name) == 0) {
            *ret = (send_state) i;
            return true;
        }
    return false;
}
