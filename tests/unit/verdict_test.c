/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What nodes tell Pacemaker of a VM, in rounds: every node looks at what the
 * others said in the round before, the worst that clocks can do.
 */
#include "config.h"
#include <string.h>
#include "rating/verdict.h"
#include "unit.h"
#include "models.h"

#define NODES 3

typedef struct {
    const char *name;
    qm_finding finding;
    const char *says; /* NULL: nothing yet */
    bool offline;
    bool alone; /* it has no quickmigd */
} node;

static qm_told *
everybody(const node *nodes)
{
    g_autoptr(GString) cib = g_string_new("<cib><status>");
    qm_told *told = NULL;

    for (int i = 0; i < NODES; i++) {
        const node *n = &nodes[i];

        g_string_append_printf(
            cib,
            "<node_state uname=\"%s\" in_ccm=\"%s\" crmd=\"online\">"
            "<transient_attributes><instance_attributes>",
            n->name, n->offline ? "false" : "true");
        if (n->says != NULL)
            g_string_append_printf(
                cib, "<nvpair name=\"quickmig-eligible-web\" value=\"%s\"/>",
                n->says);
        if (!n->alone)
            g_string_append(cib,
                            "<nvpair name=\"quickmig-facts\" value=\"{}\"/>");
        g_string_append(
            cib, "</instance_attributes></transient_attributes></node_state>");
    }
    g_string_append(cib, "</status></cib>");
    told = qm__told_read(cib_of(cib->str));
    return told;
}

static void
survey(node *nodes)
{
    g_autoptr(qm_told) told = everybody(nodes);

    for (int i = 0; i < NODES; i++)
        if (!nodes[i].offline && !nodes[i].alone)
            nodes[i].says =
                qm__verdict(told, nodes[i].name, "web", nodes[i].finding);
}

static void
expect(const node *nodes, const char *a, const char *b, const char *c)
{
    const char *right[NODES] = {a, b, c};

    for (int i = 0; i < NODES; i++)
        if (!nodes[i].offline && g_strcmp0(nodes[i].says, right[i]) != 0)
            fail_msg("%s says %s instead of %s", nodes[i].name,
                     nodes[i].says != NULL ? nodes[i].says : "nothing",
                     right[i] != NULL ? right[i] : "nothing");
}

/* A node without the bridge: out, as soon as two surveys agree. */
static void
test_certain(void **state)
{
    node nodes[NODES] = {{"n1", QM_FINDING_CERTAIN, NULL, false, false},
                         {"n2", QM_FINDING_HERE, NULL, false, false},
                         {"n3", QM_FINDING_NOTHING, NULL, false, false}};

    survey(nodes);
    expect(nodes, "last", "here", NULL);
    survey(nodes);
    expect(nodes, "no", "here", NULL);
    survey(nodes);
    expect(nodes, "no", "here", NULL);
    nodes[0].finding = QM_FINDING_NOTHING;
    survey(nodes);
    expect(nodes, NULL, "here", NULL);
}

/* An opinion is never a "no", whoever else there is. */
static void
test_doubt(void **state)
{
    node nodes[NODES] = {{"n1", QM_FINDING_DOUBT, "no", false, false},
                         {"n2", QM_FINDING_HERE, "here", false, false},
                         {"n3", QM_FINDING_NOTHING, NULL, false, false}};

    for (int i = 0; i < 3; i++) {
        survey(nodes);
        expect(nodes, "doubt", "here", NULL);
    }
}

/* One is left when none can, and it is always the same one. */
static void
test_nobody(void **state)
{
    node nodes[NODES] = {{"n1", QM_FINDING_CERTAIN, NULL, false, false},
                         {"n2", QM_FINDING_CERTAIN, NULL, false, false},
                         {"n3", QM_FINDING_CERTAIN, NULL, false, false}};

    survey(nodes);
    expect(nodes, "last", "last", "last");
    for (int i = 0; i < 3; i++) {
        survey(nodes);
        expect(nodes, "last", "no", "no");
    }
    nodes[0].offline = true;
    survey(nodes);
    expect(nodes, "", "last", "no");
}

/* The only one that can has died: the next survey lets one of the others try,
 * and one only: each try may cost a saved guest its memory. */
static void
test_owner_dies(void **state)
{
    node nodes[NODES] = {{"n1", QM_FINDING_CERTAIN, "no", false, false},
                         {"n2", QM_FINDING_CERTAIN, "no", false, false},
                         {"n3", QM_FINDING_HERE, "here", false, false}};

    survey(nodes);
    expect(nodes, "no", "no", "here");
    nodes[2].offline = true;
    for (int i = 0; i < 3; i++) {
        survey(nodes);
        expect(nodes, "last", "no", "");
    }
}

/* Both lose their bridge at once, and see that the other said nothing. */
static void
test_at_once(void **state)
{
    node nodes[NODES] = {{"n1", QM_FINDING_CERTAIN, NULL, false, false},
                         {"n2", QM_FINDING_CERTAIN, NULL, false, false},
                         {"n3", QM_FINDING_NOTHING, NULL, true, false}};

    for (int i = 0; i < 3; i++) {
        survey(nodes);
        assert_true(strcmp(nodes[0].says, "no") != 0);
    }
    expect(nodes, "last", "no", "");
}

/* Without quickmigd, a "no" is never lifted, and silence is no consent. */
static void
test_without_daemon(void **state)
{
    node nodes[NODES] = {{"n1", QM_FINDING_NOTHING, "no", false, true},
                         {"n2", QM_FINDING_CERTAIN, "no", false, false},
                         {"n3", QM_FINDING_HERE, "here", true, false}};

    survey(nodes);
    expect(nodes, "no", "last", "");
    nodes[0].says = NULL;
    survey(nodes);
    expect(nodes, NULL, "last", "");
}

/* A start that may work yields only to a node without any objection. */
static void
test_likely(void **state)
{
    node nodes[NODES] = {{"n1", QM_FINDING_CERTAIN, "no", false, false},
                         {"n2", QM_FINDING_LIKELY, NULL, false, false},
                         {"n3", QM_FINDING_HERE, "here", false, false}};

    survey(nodes);
    survey(nodes);
    expect(nodes, "no", "no", "here");
    nodes[2].offline = true;
    for (int i = 0; i < 3; i++) {
        survey(nodes);
        expect(nodes, "last", "last", "");
    }
}

static void
test_failed_rehearsal(void **state)
{
    node nodes[NODES] = {{"n1", QM_FINDING_REHEARSAL, "no", false, false},
                         {"n2", QM_FINDING_NOTHING, NULL, false, false},
                         {"n3", QM_FINDING_HERE, "here", false, false}};

    for (int i = 0; i < 3; i++) {
        survey(nodes);
        expect(nodes, "last", NULL, "here");
    }
}

/* n2 has said "no"; n1 has said @says, and has one more attribute. */
static qm_told *
beside(const char *says, const char *name, const char *value)
{
    g_autofree char *cib = g_markup_printf_escaped(
        "<cib><node_state uname='n1' in_ccm='true' crmd='online'>"
        "<transient_attributes><instance_attributes><nvpair "
        "name='quickmig-eligible-web' "
        "value='%s'/><nvpair name='%s' "
        "value='%s'/></instance_attributes></transient_attributes>"
        "</node_state><node_state uname='n2' in_ccm='true' crmd='online'>"
        "<transient_attributes><instance_attributes><nvpair "
        "name='quickmig-eligible-web' "
        "value='no'/></instance_attributes></transient_attributes></"
        "node_state></cib>",
        says, name, value);

    return qm__told_read(cib_of(cib));
}

/* When the switch has failed, the VM's own node is no better. */
static void
test_no_carrier_anywhere(void **state)
{
    g_autoptr(qm_told) all =
        beside("here", "quickmig-uplinks",
               "{\"b\":{\"problem\":\"x\",\"vms\":[\"web\"]}}");
    g_autoptr(qm_told) one = beside("here", "quickmig-uplinks", "{\"b\":{}}");

    assert_string_equal(qm__verdict(all, "n2", "web", QM_FINDING_LIKELY),
                        "last");
    assert_string_equal(qm__verdict(one, "n2", "web", QM_FINDING_LIKELY), "no");
}

/* n1 looks better, but a constraint or a fail count keeps the VM off it. */
static void
test_stranded(void **state)
{
    g_autoptr(qm_told) failed =
        beside("doubt", "fail-count-web#start_0", "INFINITY");
    g_autoptr(qm_told) tried =
        beside("last", "fail-count-web#start_0", "INFINITY");

    assert_string_equal(qm__verdict(failed, "n2", "web", QM_FINDING_LIKELY),
                        "no");
    assert_string_equal(
        qm__verdict_stranded(failed, "n2", "web", QM_FINDING_LIKELY), "last");
    assert_string_equal(
        qm__verdict_stranded(failed, "n2", "web", QM_FINDING_CERTAIN), "last");
    assert_string_equal(
        qm__verdict_stranded(tried, "n2", "web", QM_FINDING_LIKELY), "last");
    assert_string_equal(
        qm__verdict_stranded(tried, "n2", "web", QM_FINDING_CERTAIN), "no");
}

static bool
takes_vms(const char *configured, const char *until_reboot)
{
    g_autofree char *cib = g_strdup_printf(
        "<cib><configuration><nodes><node id='1' uname='n1'>"
        "<instance_attributes><nvpair %s/></instance_attributes></node></nodes>"
        "</configuration><status><node_state uname='n1' in_ccm='true' "
        "crmd='online'><transient_attributes><instance_attributes><nvpair %s/>"
        "</instance_attributes></transient_attributes></node_state></status>"
        "</cib>",
        configured, until_reboot);
    g_autoptr(qm_told) told = NULL;

    told = qm__told_read(cib_of(cib));
    return qm__told_is_online(told, "n1");
}

/* Nobody may rely on a node that runs nothing new. */
static void
test_idle_node(void **state)
{
    static const char none[] = "name='other' value='on'";

    assert_true(takes_vms(none, none));
    assert_true(takes_vms("name='standby' value='off'", none));
    assert_false(takes_vms("name='standby' value='on'", none));
    assert_false(takes_vms("name='standby' value='True'", none));
    assert_false(takes_vms(none, "name='standby' value='on'"));
    assert_false(takes_vms("name='maintenance' value='true'", none));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_certain),
        cmocka_unit_test(test_doubt),
        cmocka_unit_test(test_nobody),
        cmocka_unit_test(test_owner_dies),
        cmocka_unit_test(test_at_once),
        cmocka_unit_test(test_without_daemon),
        cmocka_unit_test(test_idle_node),
        cmocka_unit_test(test_likely),
        cmocka_unit_test(test_failed_rehearsal),
        cmocka_unit_test(test_no_carrier_anywhere),
        cmocka_unit_test(test_stranded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
