/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig send: which of two hosts may run a VM.  The table is asked for
 * everything that can be seen, and run through every order of steps, crashes of
 * the command, cuts of the link and ends of guests.
 */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include "send/who-runs.h"
#include "unit.h"

static const send_event events[] = {SEND_LOADED, SEND_LOOK, SEND_CANCEL,
                                    SEND_LOST, SEND_HANDED};
static const send_seen seen[] = {SEND_OFF, SEND_PAUSED, SEND_RUNS,
                                 SEND_UNKNOWN};
/* This host answers. */
static const send_seen seen_here[] = {SEND_OFF, SEND_PAUSED, SEND_RUNS,
                                      SEND_LEFT};

/* What a row may do for each thing that can be seen. */
static void
check_row(const send_row *r, send_state state, send_event event, send_seen here,
          send_seen there)
{
    bool lets_run = r->action == SEND_UNDO || r->action == SEND_UNDO_HERE;
    bool ends = r->action == SEND_FINISH || r->action == SEND_END_HERE;

    assert_non_null(r->why);
    assert_string_not_equal(r->why, "unexpected state: this is a bug");
    if (there == SEND_RUNS)
        assert_false(lets_run);
    if (here == SEND_RUNS)
        assert_true(!ends && r->action != SEND_ASK);
    /* The only copy of its memory. */
    if (here == SEND_LEFT && there == SEND_PAUSED)
        assert_false(lets_run);
    if (lets_run) {
        assert_int_equal(r->to, SEND_COPYING);
        /* Not known: only while it was never asked, or somebody knows. */
        if (there == SEND_UNKNOWN)
            assert_true(state == SEND_COPYING || event == SEND_LOST);
    }
    if (ends)
        assert_int_equal(r->to, SEND_MOVED);
    if (r->action == SEND_ASK)
        assert_int_equal(r->to, SEND_ASKED);
    if (r->action == SEND_REFUSE)
        assert_int_equal(r->to, state);
}

static void
test_every_case(void **state)
{
    for (send_state s = SEND_COPYING; s <= SEND_MOVED; s++)
        for (size_t e = 0; e < G_N_ELEMENTS(events); e++)
            for (size_t h = 0; h < G_N_ELEMENTS(seen_here); h++)
                for (size_t t = 0; t < G_N_ELEMENTS(seen); t++)
                    for (send_wrote w = SEND_UNWRITTEN; w <= SEND_WRITTEN; w++)
                        check_row(
                            send_decide(s, events[e], seen_here[h], seen[t], w),
                            s, events[e], seen_here[h], seen[t]);
}

static void
test_names(void **state)
{
    send_state s;

    for (send_state from = SEND_COPYING; from <= SEND_MOVED; from++) {
        assert_true(send_state_parse(send_state_name(from), &s));
        assert_int_equal(s, from);
    }
    assert_false(send_state_parse("", &s));
    assert_false(send_state_parse("gone", &s));
}

/* --- every order of events ----------------------------------------------- */

#define IDLE    7 /* no command runs */
#define MIGRATE 6 /* libvirt moves it */
#define GONE    3 /* no file: the move is over */
#define LEFT    3 /* here: off, as libvirt has moved it */

/* A world, in few bits. */
typedef struct {
    unsigned file;        /* send_state, GONE */
    unsigned here, there; /* 0 off, 1 paused, 2 runs; LEFT */
    unsigned wrote;       /* its disks there were written to */
    unsigned cut;         /* the link */
    unsigned dead;        /* the other host, for good */
    unsigned action;      /* send_action that is being done, IDLE */
    unsigned step;        /* of that */
    unsigned event;       /* index in events */
} world;

#define WORLDS (1u << 18)

static uint8_t visited[WORLDS];
static unsigned n_visited;

static unsigned
number(const world *w)
{
    return w->file | w->here << 2 | w->there << 4 | w->wrote << 6 |
           w->cut << 7 | w->dead << 8 | w->action << 9 | w->step << 12 |
           w->event << 15;
}

static void go(const world *from);

/* The command looks at both hosts and decides. */
static void
decide(world w)
{
    bool answers = !w.cut && !w.dead;
    const send_row *r;

    if (w.file == GONE)
        return;
    r = send_decide((send_state) w.file, events[w.event], seen_here[w.here],
                    answers ? seen[w.there] : SEND_UNKNOWN,
                    w.wrote ? SEND_WRITTEN : SEND_UNWRITTEN);
    w.action = r->action == SEND_REFUSE ? IDLE : r->action;
    w.step = 0;
    go(&w);
}

/* Ends the guest there.  false: that host does not answer. */
static bool
end_there(world *w)
{
    if (w->cut || w->dead)
        return false;
    w->there = 0;
    return true;
}

static void
undo(world w, bool both)
{
    bool ok = true;

    switch (w.step++) {
    case 0:
        ok = !both || w.file == SEND_COPYING || end_there(&w);
        break;
    case 1:
        w.file = SEND_COPYING;
        break;
    case 2:
        if (w.here == 1 || w.here == LEFT) /* the latter from its disks */
            w.here = 2;
        break;
    default:
        ok = both && end_there(&w);
        if (ok)
            w.file = GONE;
        w.action = IDLE;
    }
    if (!ok)
        w.action = IDLE;
    go(&w);
}

static void
finish(world w, bool both)
{
    switch (w.step++) {
    case 0:
        w.file = SEND_MOVED;
        break;
    case 1:
        if (w.here == 1)
            w.here = 0;
        break;
    default:
        if (both && !w.cut && !w.dead) {
            if (w.there == 1)
                w.there = 2;
            w.file = GONE;
        }
        w.action = IDLE;
    }
    go(&w);
}

static void
ask(world w)
{
    if (w.step == 0) {
        w.file = SEND_ASKED;
        w.step = 1;
        go(&w);
        return;
    }
    if (!w.cut && !w.dead && w.there == 1)
        w.there = 2; /* and its answer may be lost */
    w.event = 1;
    decide(w);
}

/* libvirt's own migration, left paused there.  Its last answer may be lost:
 * then it lets the guest go on here. */
static void
migrate(world w)
{
    world lost = w;

    switch (w.step++) {
    case 0:
        w.here = 1;
        if (!w.cut && !w.dead)
            w.there = 1;
        go(&w);
        return;
    case 1:
        lost.here = 2;
        lost.event = 2; /* SEND_CANCEL */
        decide(lost);
        if (w.there != 1)
            return;
        w.file = SEND_ASKED;
        go(&w);
        return;
    case 2:
        w.here = LEFT;
        go(&w);
        return;
    default:
        if (!w.cut && !w.dead && w.there == 1)
            w.there = 2;
        w.event = 1;
        decide(w);
    }
}

static void
act(const world *w)
{
    switch (w->action) {
    case MIGRATE:
        migrate(*w);
        break;
    case SEND_ASK:
        ask(*w);
        break;
    case SEND_UNDO:
    case SEND_UNDO_HERE:
        undo(*w, w->action == SEND_UNDO);
        break;
    case SEND_FINISH:
    case SEND_END_HERE:
        finish(*w, w->action == SEND_FINISH);
        break;
    default: /* none runs: it is called again, in every way */
        for (unsigned e = 1; e < G_N_ELEMENTS(events); e++) {
            world next = *w;

            next.event = e;
            /* Who says that a host is lost knows it. */
            if (events[e] != SEND_HANDED && (events[e] != SEND_LOST || w->dead))
                decide(next);
        }
    }
}

/* What happens by itself. */
static void
suffer(const world *w)
{
    world next = *w;

    next.cut = !w->cut;
    go(&next);
    next = *w;
    next.action = IDLE; /* the command is killed */
    next.step = 0;
    go(&next);
    next = *w;
    next.dead = 1;
    next.there = 0;
    go(&next);
    if (w->there == 2) {
        next = *w;
        next.wrote = 1;
        go(&next);
    }
}

static void
go(const world *from)
{
    unsigned n = number(from);

    if (visited[n])
        return;
    visited[n] = 1;
    n_visited++;
    if (from->here == 2 && from->there == 2)
        fail_msg("it runs on both: file %u, action %u, step %u", from->file,
                 from->action, from->step);
    /* The last one went with the other host, and was not taken back. */
    if ((from->here == 0 || from->here == LEFT) && from->there == 0 &&
        !from->dead)
        fail_msg("it runs nowhere: file %u, action %u, step %u", from->file,
                 from->action, from->step);
    act(from);
    suffer(from);
}

static void
test_every_order(void **state)
{
    /* Killed while it copies, or with all of it there. */
    const world copying = {.file = SEND_COPYING, .here = 2, .action = IDLE};
    const world saved = {.file = SEND_COPYING, .here = 1, .action = IDLE};
    const world loaded = {
        .file = SEND_COPYING, .here = 1, .there = 1, .action = IDLE};
    const world migrating = {
        .file = SEND_COPYING, .here = 2, .action = MIGRATE};

    go(&copying);
    go(&saved);
    go(&loaded);
    go(&migrating);
    decide(loaded); /* event 0: SEND_LOADED */
    assert_true(n_visited > 100);
    printf("shown: send: %u states of a move between two hosts, never two "
           "copies, never none\n",
           n_visited);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_case),
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_every_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
