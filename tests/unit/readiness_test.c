/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Published results of rehearsals, and when the next one is due.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "rating/readiness.h"
#include "unit.h"
#include "models.h"

#define NOW    (INT64_C(1790000000) * QM_S)
#define MINUTE (60 * QM_S)
#define DAY    (86400 * QM_S)
#define RESULT(members)                                                        \
    "{\"interval\":86400,\"vms\":{\"vm\":{\"ms\":1790000000000," members "}}}"
#define PASSED RESULT("\"state\":\"passed\"")
#define FAILED RESULT("\"state\":\"failed\",\"reason\":\"a\\nb\"")

static void
add_node(GString *cib, const char *name, const char *results, const char *more)
{
    g_autofree char *text = g_markup_printf_escaped(
        "<node_state uname='%s' in_ccm='true' crmd='online' join='member'>"
        "<transient_attributes><instance_attributes><nvpair "
        "name='" QM_TOLD_REHEARSALS "' value='%s'/>",
        name, results);

    g_string_append_printf(
        cib, "%s%s</instance_attributes></transient_attributes></node_state>",
        text, more);
}

static bool
is_green(const char *results, int64_t now)
{
    g_autoptr(GString) cib = g_string_new("<cib><status>");
    g_autoptr(qm_readiness) r = NULL;
    g_autoptr(qm_told) told = NULL;

    add_node(cib, "n1", PASSED, "");
    add_node(cib, "n2", results, "");
    told = qm__told_read(cib_of(g_string_append(cib, "</status></cib>")->str));
    r = qm__readiness_read(told, now);
    assert_non_null(qm__readiness_get(r, "n9", "vm")->reason);
    return qm__rehearsal_is_ready(qm__readiness_get(r, "n2", "vm"));
}

static void
only_a_current_pass_is_green(void **state)
{
    static const char *const not_green[] = {
        "",
        "[]",
        "{\"vms\":3}",
        "{\"vms\":{\"vm\":null}}",
        "{\"vms\":{\"vm\":{\"state\":\"passed\"}}}",
        RESULT("\"state\":\"of a later release\""),
        RESULT("\"state\":\"passed\",\"outdated\":true"),
        RESULT("\"state\":\"failed\",\"outdated\":true"),
    };

    assert_true(is_green(PASSED, NOW + DAY));
    assert_false(is_green(PASSED, NOW + 3 * DAY));
    assert_false(is_green(FAILED, NOW));
    for (size_t i = 0; i < G_N_ELEMENTS(not_green); i++)
        assert_false(is_green(not_green[i], NOW));
}

/* Pacemaker's tools take the value as one argument, of 128 KiB at most. */
static void
many_failures_stay_small(void **state)
{
    g_autoptr(GHashTable) results = qm__rehearsals_parse(NULL, 0), back = NULL;
    g_autofree char *text = NULL;
    const qm_rehearsal *r;

    for (int i = 0; i < 500; i++) {
        qm_rehearsal *one = g_new0(qm_rehearsal, 1);

        *one = (qm_rehearsal){QM_REHEARSAL_FAILED, NOW, false,
                              g_strdup_printf("disk %2000d\xff: no secret", i),
                              NULL};
        g_hash_table_insert(results, g_strdup_printf("vm%d", i), one);
    }
    text = qm__rehearsals_format(results, 0);
    assert_in_range(strlen(text), 1, 64 * 1024);
    back = qm__rehearsals_parse(text, NOW + 1000 * DAY);
    assert_int_equal(g_hash_table_size(back), 500);
    r = g_hash_table_lookup(back, "vm7");
    assert_true(r->state == QM_REHEARSAL_FAILED && r->time == NOW);
    assert_false(r->outdated);
    assert_true(g_str_has_suffix(r->reason, "no secret"));
}

static bool
is_due(qm_rehearsal_state state, bool outdated, int64_t age, unsigned repeats,
       int64_t quiet)
{
    const qm_rehearsal last = {state, NOW - age, outdated, NULL, NULL};
    const qm_rehearsal_timing t = {NOW, DAY, quiet, 0, repeats};

    return qm__rehearsal_is_due(&last, &t);
}

static void
schedule(void **state)
{
    assert_false(qm__rehearsal_is_due(
        NULL, &(qm_rehearsal_timing){NOW, 0, DAY, DAY, 0}));
    assert_false(qm__rehearsal_is_due(
        NULL, &(qm_rehearsal_timing){NOW, DAY, DAY, 4 * MINUTE, 0}));
    assert_true(qm__rehearsal_is_due(
        NULL, &(qm_rehearsal_timing){NOW, DAY, DAY, 5 * MINUTE, 0}));
    assert_false(is_due(QM_REHEARSAL_PASSED, false, DAY - 1, 0, DAY));
    assert_true(is_due(QM_REHEARSAL_PASSED, false, DAY, 0, DAY));
    assert_true(is_due(QM_REHEARSAL_PASSED, false, -MINUTE, 0, DAY));
    assert_false(is_due(QM_REHEARSAL_PASSED, true, 1, 0, MINUTE - 1));
    assert_true(is_due(QM_REHEARSAL_PASSED, true, 1, 0, MINUTE));
    assert_true(is_due(QM_REHEARSAL_UNVERIFIED, false, MINUTE, 0, DAY));
    assert_false(is_due(QM_REHEARSAL_FAILED, false, 7 * MINUTE, 3, DAY));
    assert_true(is_due(QM_REHEARSAL_FAILED, false, 8 * MINUTE, 3, DAY));
    assert_true(is_due(QM_REHEARSAL_FAILED, false, 30 * MINUTE, 9999, DAY));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_current_pass_is_green),
        cmocka_unit_test(many_failures_stay_small),
        cmocka_unit_test(schedule),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
