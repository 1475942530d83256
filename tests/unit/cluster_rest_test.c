/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Whether a cluster is at rest, by its CIB and by what Pacemaker would do.
 */
#include "config.h"
#include "unit.h"
#include "pacemaker/rest.h"

#define CIB(ops)                                                               \
    "<cib><status><node_state uname='n1'><lrm><lrm_resources>"                 \
    "<lrm_resource id='web'>" ops "</lrm_resource></lrm_resources></lrm>"      \
    "</node_state></status></cib>"
#define OP(name, interval, status)                                             \
    "<lrm_rsc_op operation='" name "' interval='" interval                     \
    "' op-status='" status "'/>"
#define NOTHING "<transition_graph transition_id='0'/>"
#define ONLY(action)                                                           \
    "<transition_graph><synapse><action_set><" action                          \
    "/></action_set></synapse></transition_graph>"
#define A_STOP                                                                 \
    "<transition_graph transition_id='0'><synapse id='0'><action_set>"         \
    "<rsc_op operation='stop'><primitive "                                     \
    "id='web'/></rsc_op></action_set></synapse></transition_graph>"

static void
what_is_rest(void **state)
{
    static const struct {
        const char *cib, *graph;
        bool rest;
    } cases[] = {
        {CIB(""), NOTHING, true},
        {CIB(OP("start", "0", "0") OP("monitor", "10000", "0")), NOTHING, true},
        {CIB(""), A_STOP, false},
        {CIB(""), ONLY("pseudo_event operation='load_stopped_n1'"), true},
        {CIB(""), ONLY("crm_event operation='stonith'"), false},
        {CIB(""), ONLY("crm_event operation='clear_failcount'"), true},
        {CIB(OP("start", "0", "-1")), NOTHING, false},
        /* A probe. */
        {CIB(OP("monitor", "0", "-1")), NOTHING, false},
        {CIB(OP("migrate_to", "0", "-1")), NOTHING, false},
        /* It goes on failing, and nothing will be done about it. */
        {CIB(OP("monitor", "10000", "-1")), NOTHING, true},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        bool rest = !cases[i].rest;

        CHECK_OK(
            qm__rest_judge(cases[i].cib, cases[i].graph, NULL, &rest, &err));
        assert_int_equal(rest, cases[i].rest);
    }
}

/* Whatever goes on with others. */
static void
what_is_rest_of_one(void **state)
{
    static const struct {
        const char *cib, *graph, *resource;
        bool rest;
    } cases[] = {
        {CIB(""), A_STOP, "web", false},
        {CIB(""), A_STOP, "db", true},
        {CIB(OP("start", "0", "-1")), NOTHING, "web", false},
        {CIB(OP("start", "0", "-1")), NOTHING, "db", true},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        bool rest = !cases[i].rest;

        CHECK_OK(qm__rest_judge(cases[i].cib, cases[i].graph, cases[i].resource,
                                &rest, &err));
        assert_int_equal(rest, cases[i].rest);
    }
}

static void
no_answer_is_no_rest(void **state)
{
    bool rest;

    CHECK_FAILS(qm__rest_judge("", NOTHING, NULL, &rest, &err),
                QM_ERROR_CORRUPT);
    CHECK_FAILS(qm__rest_judge(CIB(""), "", NULL, &rest, &err),
                QM_ERROR_CORRUPT);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_rest),
        cmocka_unit_test(what_is_rest_of_one),
        cmocka_unit_test(no_answer_is_no_rest),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
