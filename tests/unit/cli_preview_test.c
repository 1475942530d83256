/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What crm_simulate's XML says of a move.
 */
#include "config.h"
#include "unit.h"
#include "pacemaker/preview.h"

/* The transition names the same resource again, and is not what is asked for.
 */
#define SIMULATED(actions)                                                     \
    "<pacemaker-result api-version='2.38' request='crm_simulate'>"             \
    "<cluster_status><resources><resource id='web' role='Started'/>"           \
    "</resources></cluster_status><actions>" actions "</actions>"              \
    "<transition><rsc_action resource='web' op='stop' node='n1'/>"             \
    "<pseudo_action task='web_start_0'/></transition>"                         \
    "<status code='0' message='OK'/></pacemaker-result>"

static void
read_it(const char *xml, qm_preview *ret)
{
    CHECK_OK(qm__preview_parse(xml, "web", "n2", ret, &err));
}

static void
it_migrates_alone(void **state)
{
    qm_preview p;

    read_it(SIMULATED("<rsc_action action='migrate' resource='web' "
                      "source='n1' dest='n2'/>"),
            &p);
    assert_true(p.arrives);
    assert_false(p.leaves);
    assert_string_equal(p.own, "Migrate web ( n1 -> n2 )");
    assert_int_equal(p.others->len, 0);
    qm__preview_clear(&p);
}

static void
others_are_told_of(void **state)
{
    static const char *const others[] = {
        "Fence (reboot) n3 'peer is gone'", "Move db ( n2 -> n3 )",
        "Migrate web2 ( n1 -> n2 )", "Restart ip ( n2 ) due to required db",
        "Start x ( n2 ) due to no quorum (blocked)"};
    qm_preview p;

    read_it(SIMULATED("<node_action task='Fence (reboot)' node='n3' "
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
                      "reason='node availability'/>"),
            &p);
    assert_false(p.arrives);
    assert_string_equal(p.own, "Stop web ( n1 ) due to node availability");
    assert_int_equal(p.others->len, G_N_ELEMENTS(others));
    for (size_t i = 0; i < G_N_ELEMENTS(others); i++)
        assert_string_equal(p.others->pdata[i], others[i]);
    qm__preview_clear(&p);
}

static void
elsewhere_is_not_there(void **state)
{
    qm_preview p;

    read_it(SIMULATED("<rsc_action action='migrate' resource='web' "
                      "source='n1' dest='n22'/>"),
            &p);
    assert_false(p.arrives);
    assert_non_null(p.own);
    qm__preview_clear(&p);
}

/* Asked of the node where it is. */
static void
it_would_go_home(void **state)
{
    static const struct {
        const char *xml;
        bool leaves;
    } cases[] = {
        {SIMULATED("<rsc_action action='migrate' resource='web' source='n2' "
                   "dest='n1'/>"),
         true},
        {SIMULATED("<rsc_action action='move' resource='web' source='n2' "
                   "dest='n1'/>"),
         true},
        {SIMULATED("<rsc_action action='restart' resource='web' source='n2' "
                   "dest='n2'/>"),
         false},
        {SIMULATED("<rsc_action action='migrate' resource='db' source='n2' "
                   "dest='n1'/>"),
         false},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        qm_preview p;

        read_it(cases[i].xml, &p);
        assert_int_equal(p.leaves, cases[i].leaves);
        qm__preview_clear(&p);
    }
}

static void
nothing_would_happen(void **state)
{
    static const char *const texts[] = {SIMULATED(""), "<pacemaker-result/>",
                                        SIMULATED("<rsc_action/><other/>")};

    for (size_t i = 0; i < G_N_ELEMENTS(texts); i++) {
        qm_preview p;

        read_it(texts[i], &p);
        assert_false(p.arrives);
        assert_null(p.own);
        qm__preview_clear(&p);
    }
}

static void
no_xml(void **state)
{
    qm_preview p = {0};

    CHECK_FAILS(
        qm__preview_parse("Transition Summary:\n", "web", "n2", &p, &err),
        QM_ERROR_CORRUPT);
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_migrates_alone),
        cmocka_unit_test(others_are_told_of),
        cmocka_unit_test(elsewhere_is_not_there),
        cmocka_unit_test(it_would_go_home),
        cmocka_unit_test(nothing_would_happen),
        cmocka_unit_test(no_xml),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
