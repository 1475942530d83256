/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Evening out small clusters, held against every way there is.
 */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include "rating/balance.h"
#include "unit.h"
#include "models.h"

#define NODES 3
#define VMS   6
#define GIB   1024

typedef struct {
    int sizes[VMS]; /* GiB; 0: there are no more */
    int at[VMS];
} cluster;

/* Nodes of 64 GiB; processors do not matter. */
static qm_spread *
spread_of(const cluster *c, const char *constraints)
{
    g_autoptr(GString) cib = g_string_new("<cib><configuration><nodes>");
    g_autoptr(GString) monitor = g_string_new("<m><nodes>");
    g_autoptr(qm_told) told = NULL;

    for (int n = 1; n <= NODES; n++) {
        g_string_append_printf(
            cib,
            "<node id='%d' uname='n%d'><utilization id='u%d'><nvpair id='m%d' "
            "name='memory' value='%d'/></utilization></node>",
            n, n, n, n, 64 * GIB);
        g_string_append_printf(monitor, "<node name='n%d' online='true'/>", n);
    }
    g_string_append(cib, "</nodes><resources>");
    g_string_append(monitor, "</nodes><resources>");
    for (int v = 0; v < VMS && c->sizes[v] > 0; v++) {
        g_string_append_printf(
            cib,
            "<primitive id='v%d' class='ocf' provider='quickmig' "
            "type='VirtualMachine'><utilization id='w%d'><nvpair id='x%d' "
            "name='memory' value='%d'/></utilization></primitive>",
            v, v, v, c->sizes[v] * GIB);
        g_string_append_printf(
            monitor, "<resource id='v%d'><node name='n%d'/></resource>", v,
            c->at[v] + 1);
    }
    g_string_append_printf(
        cib, "</resources><constraints>%s</constraints></configuration></cib>",
        constraints);
    g_string_append(monitor, "</resources></m>");
    told = qm__told_read(cib_of(cib->str));
    return qm__spread_read(cib_of(cib->str), status_of(monitor->str), told,
                           NULL);
}

/* Between the fullest and the emptiest, in shares of memory as rated: it counts
 * 3 of 5 parts, and processors that nobody uses the rest. */
static double
apart(const cluster *c, const int *at)
{
    double used[NODES] = {0};
    double most = 0, least = 1e9;

    for (int v = 0; v < VMS && c->sizes[v] > 0; v++)
        used[at[v]] += 0.6 * c->sizes[v] / 64;
    for (int n = 0; n < NODES; n++) {
        most = MAX(most, used[n]);
        least = MIN(least, used[n]);
    }
    return most - least;
}

/* The fewest moves that bring them near enough; VMS + 1: none do. */
static int
fewest(const cluster *c)
{
    int least = VMS + 1, ways = 1;

    for (int v = 0; v < VMS; v++)
        ways *= NODES;
    for (int way = 0; way < ways; way++) {
        int at[VMS], rest = way, moves = 0;

        for (int v = 0; v < VMS; v++, rest /= NODES) {
            at[v] = rest % NODES;
            moves += c->sizes[v] > 0 && at[v] != c->at[v];
        }
        if (moves < least && apart(c, at) <= QM_BALANCE_END)
            least = moves;
    }
    return least;
}

/* Repeatable. */
static int
random_below(unsigned *seed, int limit)
{
    *seed = *seed * 1103515245 + 12345;
    return (int) (*seed >> 16) % limit;
}

static void
few_moves(void **state)
{
    unsigned seed = 7, extra = 0, needed = 0, missed = 0;

    for (int i = 0; i < 300; i++) {
        g_autoptr(qm_spread) s = NULL;
        g_autoptr(qm_balance) b = NULL;
        cluster c;
        int least;

        for (int v = 0; v < VMS; v++) {
            c.sizes[v] = 1 + random_below(&seed, 16);
            c.at[v] = random_below(&seed, NODES);
        }
        s = spread_of(&c, "");
        b = qm__balance_plan(s, NULL);
        assert_true(b->apart > apart(&c, c.at) - 0.001 &&
                    b->apart < apart(&c, c.at) + 0.001);
        if (b->apart <= QM_BALANCE_BEGIN) {
            assert_int_equal(b->shifts->len, 0);
            continue;
        }
        assert_true(b->apart_now <= b->apart);
        least = fewest(&c);
        if (b->apart_now > QM_BALANCE_END) {
            missed += least <= VMS;
            continue;
        }
        assert_true((int) b->shifts->len >= least);
        extra += b->shifts->len - (guint) least;
        needed += (unsigned) least;
    }
    (void) printf("shown: balance: %u moves needed, %u more made; not near "
                  "enough, though there was a way: %u of 300 clusters\n",
                  needed, extra, missed);
    assert_true(needed > 100);
    assert_true(extra * 10 <= needed); /* a tenth at most */
    assert_true(missed * 10 <= 300);
}

static const cluster lopsided = {{8, 8, 8, 8, 8, 8}, {0, 0, 0, 0, 0, 0}};

/* The emptiest nodes may not be used, and one VM has its home. */
static void
never_against_constraints(void **state)
{
    g_autoptr(qm_spread) s = spread_of(
        &lopsided,
        "<rsc_location id='a' rsc='v0' node='n1' score='50'/>"
        "<rsc_location id='b' rsc='v1' node='n2' score='-INFINITY'/>"
        "<rsc_location id='c' rsc='v1' node='n3' score='-INFINITY'/>");
    g_autoptr(qm_balance) b = qm__balance_plan(s, NULL);

    assert_true(b->shifts->len > 0);
    for (guint i = 0; i < b->shifts->len; i++)
        assert_true(g_array_index(b->shifts, qm_shift, i).user > 1);
}

static void
what_is_fixed_stays(void **state)
{
    static const bool fixed[VMS] = {true, true, true, true, true, false};
    g_autoptr(qm_spread) s = spread_of(&lopsided, "");
    g_autoptr(qm_balance) b = qm__balance_plan(s, fixed);

    assert_int_equal(b->shifts->len, 1);
    assert_int_equal(g_array_index(b->shifts, qm_shift, 0).user, 5);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(few_moves),
        cmocka_unit_test(never_against_constraints),
        cmocka_unit_test(what_is_fixed_stays),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
