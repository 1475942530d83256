/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reading crm_simulate's XML, and the votes from corosync-quorumtool.
 */
#include "config.h"
#include "unit.h"
#include "pacemaker/quorum.h"
#include "pacemaker/simulate/schedule.h"

/* The transition names the same resource again, and is not what is asked for.
 */
#define SIMULATED(actions)                                                     \
    "<pacemaker-result api-version='2.38' request='crm_simulate'>"             \
    "<cluster_status><resources><resource id='web' role='Started'>"            \
    "<node name='n1'/></resource>"                                             \
    "</resources></cluster_status><actions>" actions "</actions>"              \
    "<transition><rsc_action resource='web' op='stop' node='n1'/>"             \
    "<pseudo_action task='web_start_0'/></transition>"                         \
    "<status code='0' message='OK'/></pacemaker-result>"

static qm_schedule *
read_it(const char *xml)
{
    qm_schedule *s = NULL;

    CHECK_OK(qm__schedule_parse(xml, NULL, &s, &err));
    return s;
}

/* "": nowhere. */
static const char *
node_of_web(const qm_schedule *s)
{
    const qm_primitive *web = g_hash_table_lookup(s->by_id, "web");

    assert_in_range(web->nodes->len, 0, 1);
    return web->nodes->len > 0 ? web->nodes->pdata[0] : "";
}

static void
it_migrates_alone(void **state)
{
    g_autoptr(qm_schedule) s =
        read_it(SIMULATED("<rsc_action action='migrate' resource='web' "
                          "source='n1' dest='n2'/>"));
    const qm_effect *e = qm__effects_last(s->effects, "web");

    assert_int_equal(e->kind, QM_EFFECT_MIGRATE);
    assert_string_equal(node_of_web(s), "n2");
    assert_string_equal(e->summary, "Migrate web ( n1 -> n2 )");
    assert_int_equal(s->effects->len, 1);
}

static void
others_are_listed(void **state)
{
    static const struct {
        const char *summary;
        qm_effect_kind kind;
    } expected[] = {
        {"Fence (reboot) n3 'peer is gone'", QM_EFFECT_OTHER},
        {"Move db ( n2 -> n3 )", QM_EFFECT_MOVE},
        {"Migrate web2 ( n1 -> n2 )", QM_EFFECT_MIGRATE},
        {"Restart ip ( n2 ) due to required db", QM_EFFECT_RESTART},
        {"Start x ( n2 ) due to no quorum (blocked)", QM_EFFECT_OTHER},
        {"Stop web ( n1 ) due to node availability", QM_EFFECT_STOP},
        {"Novel y ( n1 )", QM_EFFECT_RESTART},
    };
    g_autoptr(qm_schedule) s = read_it(
        SIMULATED("<node_action task='Fence (reboot)' node='n3' "
                  "reason='peer is gone'/>"
                  "<rsc_action action='move' resource='db' source='n2' "
                  "dest='n3'/>"
                  "<rsc_action action='migrate' resource='web2' "
                  "source='n1' dest='n2'/>"
                  "<rsc_action action='restart' resource='ip' "
                  "source='n2' reason='required db'/>"
                  "<rsc_action action='start' resource='x' node='n2' "
                  "reason='no quorum' blocked='true'/>"
                  "<rsc_action action='stop' resource='web' node='n1' "
                  "reason='node availability'/>"
                  "<rsc_action action='novel' resource='y' node='n1'/>"));

    assert_string_equal(node_of_web(s), "");
    assert_int_equal(s->effects->len, G_N_ELEMENTS(expected));
    for (size_t i = 0; i < G_N_ELEMENTS(expected); i++) {
        const qm_effect *e = s->effects->pdata[i];

        assert_string_equal(e->summary, expected[i].summary);
        assert_int_equal(e->kind, expected[i].kind);
    }
}

static void
where_it_ends(void **state)
{
    static const struct {
        const char *xml, *node;
    } cases[] = {
        {SIMULATED("<rsc_action action='migrate' resource='web' source='n1' "
                   "dest='n22'/>"),
         "n22"},
        {SIMULATED("<rsc_action action='move' resource='web' source='n1' "
                   "dest='n2'/>"),
         "n2"},
        {SIMULATED("<rsc_action action='restart' resource='web' source='n1' "
                   "dest='n1'/>"),
         "n1"},
        {SIMULATED("<rsc_action action='stop' resource='web' node='n1' "
                   "blocked='true'/>"),
         "n1"},
        {SIMULATED("<rsc_action action='migrate' resource='db' source='n1' "
                   "dest='n2'/>"),
         "n1"},
        {SIMULATED(""), "n1"},
        {SIMULATED("<rsc_action/><other/>"), "n1"},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autoptr(qm_schedule) s = read_it(cases[i].xml);

        assert_string_equal(node_of_web(s), cases[i].node);
    }
}

/* Neither may pass for "nothing would happen". */
static void
no_result(void **state)
{
    qm_schedule *s = NULL;

    CHECK_FAILS(qm__schedule_parse("Transition Summary:\n", NULL, &s, &err),
                QM_ERROR_CORRUPT);
    CHECK_FAILS(qm__schedule_parse("<pacemaker-result/>", NULL, &s, &err),
                QM_ERROR_CORRUPT);
}

#define VOTES(expected, total, quorum, flags, members)                         \
    "Nodes:            3\nNode ID:          1\nRing ID:          1.9\n\n"      \
    "Expected votes:   " #expected "\nHighest expected: " #expected "\n"       \
    "Total votes:      " #total "\nQuorum:           " #quorum "  \n"          \
    "Flags:            " flags "\n\n    Nodeid      Votes Name\n" members
#define MEMBER(id, votes) "         " #id "          " #votes " 192.0.2.1\n"

static void
which_nodes_quorum_needs(void **state)
{
    static const struct {
        const char *text, *ids;
    } cases[] = {
        {VOTES(3, 3, 2, "Quorate", MEMBER(1, 1) MEMBER(2, 1) MEMBER(3, 1)), ""},
        {VOTES(3, 2, 2, "Quorate", MEMBER(1, 1) MEMBER(3, 1)), "1 3"},
        {VOTES(2, 2, 1, "2Node Quorate", MEMBER(1, 1) MEMBER(2, 1)), ""},
        {VOTES(3, 3, 2, "Quorate", MEMBER(1, 2) MEMBER(2, 1)), "1"},
        {VOTES(3, 3, 2, "Qdevice", MEMBER(1, 1) MEMBER(2, 1) MEMBER(0, 1)), ""},
        {VOTES(2, 2, 2, "AutoTieBreaker", MEMBER(1, 1) MEMBER(2, 1)), "1"},
    };
    GStrv none = NULL;

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_auto(GStrv) ids = NULL;
        g_autofree char *all = NULL;

        CHECK_OK(qm__quorum_parse(cases[i].text, false, &ids, &err));
        all = g_strjoinv(" ", ids);
        assert_string_equal(all, cases[i].ids);
    }
    CHECK_FAILS(qm__quorum_parse("", false, &none, &err), QM_ERROR_CORRUPT);
    CHECK_FAILS(qm__quorum_parse(VOTES(3, 2, 2, "Quorate", "0x1 1 n1\n"), false,
                                 &none, &err),
                QM_ERROR_CORRUPT);
}

static void
diskless_sbd_needs_both_of_two_nodes(void **state)
{
    g_auto(GStrv) two = NULL, three = NULL;

    CHECK_OK(qm__quorum_parse(
        VOTES(2, 2, 1, "2Node Quorate", MEMBER(1, 1) MEMBER(2, 1)), true, &two,
        &err));
    assert_int_equal(g_strv_length(two), 2);
    CHECK_OK(qm__quorum_parse(
        VOTES(3, 3, 2, "Qdevice", MEMBER(1, 1) MEMBER(2, 1) MEMBER(0, 1)), true,
        &three, &err));
    assert_int_equal(g_strv_length(three), 0);
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_migrates_alone),
        cmocka_unit_test(others_are_listed),
        cmocka_unit_test(where_it_ends),
        cmocka_unit_test(no_result),
        cmocka_unit_test(which_nodes_quorum_needs),
        cmocka_unit_test(diskless_sbd_needs_both_of_two_nodes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
