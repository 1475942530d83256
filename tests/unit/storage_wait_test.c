/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Which failed starts are retried after a storage outage. */
#include "config.h"
#include "base/timeouts.h"
#include "engine/outage/storage-wait.h"
#include "pacemaker/fail-count.h"
#include "scratch_dir.h"
#include "unit.h"
#include "models.h"

#define T0 (5000 * QM_S)

static void
a_start_counts_once_it_has_failed(void **state)
{
    const qm_storage_wait wait = {
        .resource = (char *) "../b", .vault = (char *) "/v", .failed_at = T0};
    g_autoptr(GPtrArray) early = NULL, due = NULL, removed = NULL;

    CHECK_OK(qm__storage_wait_add(&wait, &err));
    early = qm__storage_wait_list(T0 - 1);
    due = qm__storage_wait_list(T0);
    qm__storage_wait_remove("../b");
    removed = qm__storage_wait_list(T0);
    assert_int_equal(early->len + removed->len, 0);
    assert_int_equal(due->len, 1);
    assert_string_equal(((qm_storage_wait *) due->pdata[0])->resource, "../b");
}

#define LAST(status) "<lrm_rsc_op id='a_last_0' op-status='" status "'/>"
#define FAILURE(operation, status, code)                                       \
    LAST("0")                                                                  \
    "<lrm_rsc_op id='a_last_failure_0' operation='" operation                  \
    "' op-status='" status "' rc-code='" code "'/>"

/* @history is that of n2.  On n1, a start has failed. */
static const qm_cib *
cib_with(const char *meta, const char *operations, const char *history)
{
    g_autofree char *text = g_strdup_printf(
        "<cib><primitive id='a'><meta_attributes>%s</meta_attributes>"
        "<operations>%s</operations></primitive>"
        "<node_state uname='n1'>%s</node_state>"
        "<node_state uname='n2'>%s</node_state></cib>",
        meta, operations, FAILURE("start", "2", "1"), history);

    return cib_of(text);
}

static void
failures_that_count(void **state)
{
    static const struct {
        const char *on_fail, *history;
        bool timed_out;
        qm_start_result expected;
    } rows[] = {
        {"", FAILURE("start", "0", "1"), false, QM_START_FAILED},
        {"", FAILURE("start", "2", "1"), true, QM_START_FAILED},
        {"", FAILURE("start", "0", "1"), true, QM_START_NOT_FAILED},
        {"", FAILURE("start", "0", "6"), false, QM_START_NOT_FAILED},
        {"", FAILURE("stop", "0", "1"), false, QM_START_NOT_FAILED},
        {"on-fail='stop'", FAILURE("start", "0", "1"), false,
         QM_START_NOT_FAILED},
        {"", LAST("0"), false, QM_START_NOT_FAILED},
        {"", LAST("-1"), false, QM_START_UNDECIDED},
        {"", "", false, QM_START_UNDECIDED},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        g_autofree char *start =
            g_strdup_printf("<op name='start' %s/>", rows[i].on_fail);
        const qm_cib *cib = cib_with("", start, rows[i].history);

        if (qm__failed_start_find(cib, "a", "n2", rows[i].timed_out) !=
            rows[i].expected)
            fail_msg("row %zu", i);
    }
}

#define MONITOR(rest) "<op name='monitor' " rest "</op>"

static void
forgotten_failures(void **state)
{
    static const struct {
        const char *operations, *history;
        bool expected;
    } rows[] = {
        {MONITOR(">"), LAST("0"), true},
        {MONITOR("on-fail='fence'>"), LAST("0"), true},
        {"<op name='stop' on-fail='block'/>", LAST("0"), true},
        {MONITOR(">"), FAILURE("monitor", "0", "7"), false},
        {MONITOR(">"), LAST("-1"), false},
        {MONITOR(">"), "", false},
        {MONITOR("on-fail='block'>"), LAST("0"), false},
        {MONITOR(">") MONITOR("on-fail='ignore'>"), LAST("0"), false},
        {MONITOR("><meta_attributes><nvpair name='on-fail' value='Ignore'/>"
                 "</meta_attributes>"),
         LAST("0"), false},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        const qm_cib *cib =
            cib_with("<nvpair name='failure-timeout' value='10min'/>",
                     rows[i].operations, rows[i].history);

        if (qm__failure_is_forgotten(cib, "a", "n2") != rows[i].expected)
            fail_msg("row %zu", i);
    }
    assert_false(qm__failure_is_forgotten(cib_with("", MONITOR(">"), LAST("0")),
                                          "a", "n2"));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SCRATCH(a_start_counts_once_it_has_failed),
        cmocka_unit_test(failures_that_count),
        cmocka_unit_test(forgotten_failures),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
