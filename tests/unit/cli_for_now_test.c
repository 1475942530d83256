/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What commands leave in the CIB for a while.  Settings: they come, outweigh
 * the resource's own, and go again.  And what ran on a node that was drained.
 */
#include "config.h"
#include <string.h>
#include "base/spawn.h"
#include "base/timeouts.h"
#include "pacemaker/drain-record.h"
#include "pacemaker/edit/temporary.h"
#include "unit.h"
#include "models.h"

#define END "2026-12-23T20:00:00Z"
#define CIB                                                                    \
    "<cib><configuration><resources><group id=\"g\"><primitive id=\"vm1\">"    \
    "<instance_attributes id=\"i\"><nvpair id=\"s\" name=\"stop_action\" "     \
    "value=\"save\"/></instance_attributes></primitive></group></resources>"   \
    "<constraints/></configuration></cib>"

static char *
edit(qm_draft *doc, unsigned what, const char *node)
{
    CHECK_OK(qm__temporary_edit(doc, "vm1", what, node, END, &err));
    return qm__draft_text(doc);
}

static void
they_come_and_go(void **state)
{
    g_autoptr(qm_draft) doc = NULL;
    g_autofree char *all = NULL, *here = NULL, *none = NULL;

    doc = qm__draft_new(cib_of(CIB));
    all = edit(doc,
               QM_TEMPORARY_SHUTDOWN | QM_TEMPORARY_STOPPED | QM_TEMPORARY_HERE,
               "n&2");
    assert_non_null(strstr(all, "name=\"stop_action\" value=\"shutdown\""));
    assert_non_null(strstr(all, "name=\"target-role\" value=\"Stopped\""));
    assert_non_null(strstr(all, "value=\"n&amp;2\""));
    assert_non_null(strstr(all, "end=\"" END "\""));
    here = edit(doc, QM_TEMPORARY_HERE, "n1");
    assert_null(strstr(here, "Stopped"));
    assert_null(strstr(here, "shutdown"));
    assert_null(strstr(here, "n&amp;2"));
    assert_non_null(strstr(here, "value=\"n1\""));
    none = edit(doc, 0, NULL);
    assert_string_equal(none, CIB);
}

/* What Pacemaker would do at that time. */
static char *
ask_pacemaker(const char *cib, const char *time)
{
    const char *argv[] = {"crm_simulate",   "--run", "--xml-pipe",
                          "--set-datetime", time,    NULL};
    char *out = NULL;
    int code;

    CHECK_OK(qm__spawn_fed(argv, cib, qm__deadline_in(20 * QM_S), &code, &out,
                           NULL, &err));
    assert_int_equal(code, 0);
    return out;
}

/* A command that was killed in the middle leaves no VM stopped. */
static void
they_end(void **state)
{
    static const char cib[] =
        "<cib crm_feature_set=\"3.16.2\" validate-with=\"pacemaker-3.9\" "
        "epoch=\"1\" num_updates=\"0\" admin_epoch=\"0\" have-quorum=\"1\">"
        "<configuration><crm_config><cluster_property_set id=\"o\"><nvpair "
        "id=\"p\" name=\"stonith-enabled\" value=\"false\"/>"
        "</cluster_property_set></crm_config><nodes><node id=\"1\" "
        "uname=\"n1\"/></nodes><resources><primitive id=\"vm1\" class=\"ocf\" "
        "provider=\"pacemaker\" type=\"Dummy\"/></resources><constraints/>"
        "</configuration><status><node_state id=\"1\" uname=\"n1\" "
        "in_ccm=\"true\" crmd=\"online\" join=\"member\" expected=\"member\">"
        "<lrm id=\"1\"><lrm_resources/></lrm></node_state></status></cib>";
    g_autoptr(qm_draft) doc = NULL;
    g_autofree char *text = NULL, *before = NULL, *after = NULL;

    doc = qm__draft_new(cib_of(cib));
    text = edit(doc, QM_TEMPORARY_STOPPED | QM_TEMPORARY_HERE, "n1");
    before = ask_pacemaker(text, "2026-12-23 19:59:00Z");
    after = ask_pacemaker(text, "2026-12-23 20:01:00Z");
    assert_null(strstr(before, "Start "));
    assert_non_null(strstr(after, "Start "));
}

static void
its_resource_is_gone(void **state)
{
    g_autoptr(qm_draft) doc = NULL;

    doc = qm__draft_new(cib_of(CIB));
    CHECK_FAILS(qm__temporary_edit(doc, "vm2", 0, NULL, END, &err),
                QM_ERROR_NOT_FOUND);
}

static void
what_ran_there(void **state)
{
    static const struct {
        const char *before, *now; /* NULL: nothing; "a b" */
        const char *text;
    } table[] = {
        {NULL, "a b", "100000 a b"},
        /* An hour ago a drain did not come to its end. */
        {"96400 c a", "a b", "100000 a b c"},
        {"96400 c", NULL, "100000 c"},
        /* That was two days ago. */
        {"-72800 c", "a", "100000 a"},
        {"nonsense", "a", "100000 a"},
        {"1 c", NULL, NULL},
        {NULL, NULL, NULL},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(table); i++) {
        g_autoptr(GPtrArray) ids = g_ptr_array_new();
        g_auto(GStrv) words =
            g_strsplit(table[i].now != NULL ? table[i].now : "", " ", -1);
        g_autofree char *text = NULL;

        for (char **id = words; *id != NULL; id++)
            g_ptr_array_add(ids, *id);
        text = qm__drain_record_text(table[i].before, ids, 100000);
        if (g_strcmp0(text, table[i].text) != 0)
            fail_msg("%zu: %s", i, text);
    }
}

#define STATE(vm1, vm2)                                                        \
    "<pacemaker-result><nodes/><resources><resource id='vm1'>" vm1             \
    "</resource><resource id='vm2'>" vm2 "</resource><resource id='off'/>"     \
    "</resources></pacemaker-result>"
#define ON(node) "<node name='" node "'/>"

/* One that does not run any more has not come back. */
static void
who_came_back(void **state)
{
    static const struct {
        const char *before, *after, *stayed;
        unsigned back;
    } table[] = {
        {STATE(ON("n1"), ON("n3")), STATE(ON("n2"), ON("n2")), "", 2},
        {STATE(ON("n1"), ON("n2")), STATE(ON("n2"), ON("n2")), "", 1},
        {STATE(ON("n1"), ON("n3")), STATE(ON("n2"), ON("n3")), "vm2", 1},
        {STATE(ON("n1"), ON("n3")), STATE(ON("n2"), ""), "vm2", 1},
        {STATE(ON("n1"), ""), STATE(ON("n1"), ""), "vm1", 0},
    };
    static char *const ids[] = {(char *) "vm1", (char *) "vm2", (char *) "off",
                                NULL};

    for (size_t i = 0; i < G_N_ELEMENTS(table); i++) {
        g_autoptr(GPtrArray) stayed = g_ptr_array_new();

        assert_int_equal(qm__drain_count_returned(
                             (GStrv) ids, "n2", status_of(table[i].before),
                             status_of(table[i].after), stayed),
                         table[i].back);
        assert_int_equal(stayed->len, *table[i].stayed != '\0');
        if (stayed->len > 0)
            assert_string_equal(stayed->pdata[0], table[i].stayed);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(they_come_and_go),
        cmocka_unit_test(they_end),
        cmocka_unit_test(its_resource_is_gone),
        cmocka_unit_test(what_ran_there),
        cmocka_unit_test(who_came_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
