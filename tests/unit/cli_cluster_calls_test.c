/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A cluster that gives no answer for a moment is asked again, and not for ever.
 * Lookups share one answer, but only while it is current.
 */
#include "config.h"
#include <poll.h>
#include <signal.h>
#include <string.h>
#include "base/timeouts.h"
#include "ops/cluster/cluster-retry.h"
#include "ops/cluster/resource-wait.h"
#include "terminal/terminal.h"
#include "pacemaker/cib.h"
#include "pacemaker/edit/draft.h"
#include "unit.h"

#define CIB                                                                    \
    "<cib><configuration><resources><primitive id='vm1'/><primitive "          \
    "id='vm2'/></resources><constraints>"                                      \
    "<rsc_location id='cli-prefer-vm1' rsc='vm1' node='n2' score='INFINITY'/>" \
    "<rsc_location id='cli-prefer-vm2' rsc='vm2' node='n3' score='INFINITY'/>" \
    "<rsc_location id='cli-ban-vm1-on-n1' rsc='vm1' node='n1' "                \
    "score='-INFINITY'/></constraints></configuration></cib>"
#define BUSY                                                                   \
    "<transition_graph><synapse><action_set><rsc_op/></action_set></synapse>"  \
    "</transition_graph>"
#define CALM "<transition_graph/>"

int __wrap_poll(struct pollfd *fds, nfds_t n, int ms);
bool __wrap_qm__placement_look(const char *resource, const char *node,
                               int64_t deadline, qm_placement *ret_placement,
                               qm_place *ret_place, GError **error);
bool __wrap_qm__cib_query(int64_t deadline, char **ret_xml, GError **error);
bool __wrap_qm__cib_graph(const char *cib, int64_t deadline, char **ret_graph,
                          GError **error);
bool __wrap_qm__cib_remove_all(const char *path, const char *key,
                               const GPtrArray *ids, int64_t deadline,
                               GError **error);
void __wrap_qm__cluster_await_news(int64_t deadline);

static int64_t now = QM_S;
static unsigned failures; /* so many times there is no answer */
static unsigned asked;
static qm_error_code code; /* of these */
static const char *graph;
static GString *cleared;
static bool blocked; /* vm1, on n1 */

static int64_t
clock_us(void)
{
    return now;
}

int
__wrap_poll(struct pollfd *fds, nfds_t n, int ms)
{
    now += ms * QM_MS;
    return 0;
}

static bool
answers(GError **error)
{
    asked++;
    if (failures == 0)
        return true;
    failures--;
    g_set_error(error, QM_ERROR, code, "no answer");
    return false;
}

bool
__wrap_qm__placement_look(const char *resource, const char *node,
                          int64_t deadline, qm_placement *ret_placement,
                          qm_place *ret_place, GError **error)
{
    qm__read_cache_renew();
    if (blocked)
        *ret_placement = (qm_placement){.found = true,
                                        .failed = true,
                                        .blocked = true,
                                        .nodes = g_strsplit("n1", " ", -1)};
    return answers(error);
}

bool
__wrap_qm__cib_query(int64_t deadline, char **ret_xml, GError **error)
{
    if (!answers(error))
        return false;
    *ret_xml = g_strdup(CIB);
    return true;
}

bool
__wrap_qm__cib_graph(const char *cib, int64_t deadline, char **ret_graph,
                     GError **error)
{
    *ret_graph = g_strdup(graph);
    return true;
}

bool
__wrap_qm__cib_remove_all(const char *path, const char *key,
                          const GPtrArray *ids, int64_t deadline,
                          GError **error)
{
    if (!answers(error))
        return false;
    QM_EACH_IN (const char, id, ids)
        g_string_append_printf(cleared, "%s ", id);
    return true;
}

void
__wrap_qm__cluster_await_news(int64_t deadline)
{
    now += QM_S;
}

static void
fail_for(unsigned n, qm_error_code with)
{
    asked = 0;
    failures = n;
    code = with;
}

static cli_options options;

static void
a_look_is_repeated(void **state)
{
    qm_placement at = {0};
    qm_place place = {0};
    int64_t began = now;

    fail_for(3, QM_ERROR_IO);
    CHECK_OK(qm__placement_poll("vm1", "", &at, &place, &err));
    assert_int_equal(asked, 4);
    fail_for(G_MAXUINT, QM_ERROR_IO);
    CHECK_FAILS(qm__placement_poll("vm1", "", &at, &place, &err), QM_ERROR_IO);
    assert_true(now - began < 20 * QM_S);
    fail_for(G_MAXUINT, QM_ERROR_NOT_FOUND); /* no crm_mon */
    CHECK_FAILS(qm__placement_poll("vm1", "", &at, &place, &err),
                QM_ERROR_NOT_FOUND);
    assert_int_equal(asked, 1);
}

static void
rest_is_awaited(void **state)
{
    graph = CALM;
    fail_for(2, QM_ERROR_IO);
    CHECK_OK(qm__await_idle(&options.op, now + 60 * QM_S, &err));
    graph = BUSY;
    fail_for(0, QM_ERROR_IO);
    CHECK_FAILS(qm__await_idle(&options.op, now + 60 * QM_S, &err),
                QM_ERROR_TIMEOUT);
    assert_true(asked > 10);
    fail_for(G_MAXUINT, QM_ERROR_IO);
    CHECK_FAILS(qm__await_idle(&options.op, now + 60 * QM_S, &err),
                QM_ERROR_IO);
}

static void
constraints_go(void **state)
{
    static char vm1[] = "vm1", vm2[] = "vm2";
    g_autoptr(GPtrArray) both = g_ptr_array_new();

    g_ptr_array_add(both, vm1);
    g_ptr_array_add(both, vm2);
    cleared = g_string_new(NULL);
    fail_for(2, QM_ERROR_IO);
    CHECK_OK(qm__withdraw_moves(&options.op, both, "n1", NULL, now + 20 * QM_S,
                                &err));
    assert_string_equal(cleared->str, "cli-prefer-vm1 cli-prefer-vm2 ");
    g_string_truncate(cleared, 0);
    CHECK_OK(qm__withdraw_moves(&options.op, both, "n1", "n3", now + 20 * QM_S,
                                &err));
    assert_string_equal(cleared->str, "cli-prefer-vm2 ");
    fail_for(G_MAXUINT, QM_ERROR_IO);
    CHECK_FAILS(qm__withdraw_moves(&options.op, both, "n1", NULL,
                                   now + 20 * QM_S, &err),
                QM_ERROR_IO);
    (void) g_string_free(cleared, TRUE);
}

static void
a_blocked_resource_fails(void **state)
{
    blocked = true;
    for (qm_await what = QM_AWAIT_STARTED; what <= QM_AWAIT_STOPPED; what++) {
        fail_for(0, QM_ERROR_IO);
        CHECK_FAILS(qm__await_resource(&options.op, "vm1", what,
                                       now + 60 * QM_S, NULL, &err),
                    QM_ERROR_IO);
        assert_int_equal(asked, 4); /* status and CIB, each confirmed once */
    }
    blocked = false;
}

static unsigned
reads_after_lookup(void)
{
    g_autoptr(qm_cib) cib = NULL;

    CHECK_OK(qm__op_cib(&options.op, &cib, &err));
    return asked;
}

static void
lookups_share_a_snapshot(void **state)
{
    g_autoptr(qm_cib) first = NULL, fresh = NULL;

    qm__read_cache_flush();
    fail_for(1, QM_ERROR_IO);
    CHECK_FAILS(qm__op_cib(&options.op, &first, &err), QM_ERROR_IO);
    CHECK_OK(qm__op_cib(&options.op, &first, &err));
    assert_int_equal(reads_after_lookup(), 2);
    now += 4 * QM_S;
    assert_int_equal(reads_after_lookup(), 3);
    qm__read_cache_renew();
    assert_int_equal(reads_after_lookup(), 4);
    assert_non_null(qm__cib_primitive(first, "vm1"));
    CHECK_OK(qm__cib_load(INT64_MAX, &fresh, &err));
    assert_int_equal(asked, 5);
    assert_int_equal(reads_after_lookup(), 5);
}

static void
only_lookups_share_a_step(void **state)
{
    g_autoptr(qm_read_cache) step = qm__read_cache_begin();
    g_autoptr(qm_draft) draft = NULL;

    fail_for(0, QM_ERROR_IO);
    assert_int_equal(reads_after_lookup(), 1);
    qm__read_cache_renew();
    assert_int_equal(reads_after_lookup(), 1);
    CHECK_OK(qm__draft_load(INT64_MAX, NULL, &draft, &err));
    assert_int_equal(asked, 2);
}

/* The last one: an interrupt is not forgotten. */
static void
an_interrupt_ends_the_wait(void **state)
{
    cli_connect_terminal(&options);
    qm__op_begin_changes(&options.op);
    (void) raise(SIGINT);
    graph = BUSY;
    fail_for(0, QM_ERROR_IO);
    CHECK_FAILS(qm__await_idle(&options.op, now + 60 * QM_S, &err),
                QM_ERROR_CANCELLED);
    assert_int_equal(asked, 1);
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_look_is_repeated),
        cmocka_unit_test(rest_is_awaited),
        cmocka_unit_test(constraints_go),
        cmocka_unit_test(a_blocked_resource_fails),
        cmocka_unit_test(lookups_share_a_snapshot),
        cmocka_unit_test(only_lookups_share_a_step),
        cmocka_unit_test(an_interrupt_ends_the_wait),
    };

    qm__set_clock(clock_us);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
