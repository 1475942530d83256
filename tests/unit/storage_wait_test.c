/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Which failed starts are retried after a storage outage, and when. */
#include "config.h"
#include "base/timeouts.h"
#include "engine/outage/storage-wait.h"
#include "pacemaker/fail-count.h"
#include "scratch_dir.h"
#include "unit.h"
#include "models.h"

#define T0 (5000 * QM_S)

static const qm_params params = {.vault = "/v", .hypervisor = "qemu:///system"};

/* NULL: nothing waits. */
static qm_storage_wait *
first(int64_t now)
{
    g_autoptr(GPtrArray) all = qm__storage_wait_list(now);

    return all->len > 0 ? g_ptr_array_steal_index(all, 0) : NULL;
}

static void
retries_back_off(void **state)
{
    static const int64_t delays[] = {0, 15, 30, 60, 120, 240, 480, 600, 600};
    g_autoptr(qm_storage_wait) later = NULL;
    int64_t now = T0;

    for (size_t i = 0; i < G_N_ELEMENTS(delays); i++) {
        g_autoptr(qm_storage_wait) wait = NULL;

        CHECK_OK(qm__storage_wait_add("a", &params, now, true, &err));
        wait = first(now);
        assert_int_equal(wait->next_poll, now + delays[i] * QM_S);
        now = wait->next_poll;
        qm__storage_wait_retried(wait, now);
        CHECK_OK(qm__storage_wait_update(wait, &err));
        now += QM_S;
    }
    now += 3600 * QM_S; /* another outage */
    CHECK_OK(qm__storage_wait_add("a", &params, now, true, &err));
    later = first(now);
    assert_int_equal(later->next_poll, now);
    qm__storage_wait_remove("a");
    assert_null(first(now));
}

static void
polls_slow_down(void **state)
{
    qm_storage_wait wait = {0};

    qm__storage_wait_postpone(&wait, T0);
    assert_int_equal(wait.next_poll, T0 + 5 * QM_S);
    for (int i = 0; i < 1000; i++)
        qm__storage_wait_postpone(&wait, T0);
    assert_int_equal(wait.next_poll, T0 + 30 * QM_S);
}

static void
a_new_failure_is_not_settled_with_the_old(void **state)
{
    g_autoptr(qm_storage_wait) old = NULL, new = NULL;

    CHECK_OK(qm__storage_wait_add("../b", &params, T0, false, &err));
    assert_null(first(T0 - 1)); /* the start is in progress */
    old = first(T0);
    old->settled = true;
    CHECK_OK(qm__storage_wait_update(old, &err));
    assert_null(first(T0));
    CHECK_OK(qm__storage_wait_add("../b", &params, T0 + 1, true, &err));
    CHECK_OK(qm__storage_wait_update(old, &err));
    new = first(T0 + 1);
    assert_string_equal(new->resource, "../b");
    qm__storage_wait_remove("../b");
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
        IN_SCRATCH(retries_back_off),
        cmocka_unit_test(polls_slow_down),
        IN_SCRATCH(a_new_failure_is_not_settled_with_the_old),
        cmocka_unit_test(failures_that_count),
        cmocka_unit_test(forgotten_failures),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
