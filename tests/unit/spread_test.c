/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Where VMs go, on small clusters; tests/functional/test-spread.sh asks
 * Pacemaker about large ones.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "rating/spread.h"
#include "unit.h"
#include "models.h"

typedef struct {
    const char *what;
    const char *setting; /* of the clone of ocf:quickmig:Node */
    const char *nodes;   /* GiB of each; 0: not configured; "!": standby */
    const char *vms;     /* GiB and where of each: "1@1", "0@-" */
    const char *wrap;    /* the VMs are in this element; NULL: none */
    const char *extra;   /* constraints, and what nodes have told */
    const char *next;    /* expected, of each: node, or "-" */
} row;

#define LOCATION(vm, node, score)                                              \
    "<rsc_location id='" vm node "' rsc='" vm "' node='" node                  \
    "' score='" score "'/>"

#define FACTS(node, load)                                                      \
    "<node_state uname='" node "'><transient_attributes id='" node             \
    "'><instance_attributes id='a" node "'><nvpair id='f" node                 \
    "' name='quickmig-facts' value='{\"cpus\":8,\"load\":" load                \
    "}'/></instance_attributes></transient_attributes></node_state>"

static const row table[] = {
    {"equal ones", "", "64 64 64", "1@1 1@1 1@1 1@1", NULL, "", "2 3 2 3"},
    {"one is twice as large", "", "32 64 128", "4@1 4@1 4@1 4@1 4@1 4@1", NULL,
     "", "3 2 3 3 2 3"},
    {"one is in use", "", "64 64 64", "1@1 1@1 1@2 1@2 1@2", NULL, "",
     "3 3 3 3 1"},
    {"they start", "", "64 64", "1@- 1@- 1@1", NULL, "", "2 1 2"},
    {"sizes are not known", "", "0 0 0", "0@1 0@1 0@1 0@1", NULL, "",
     "2 3 2 3"},
    {"one is in standby", "", "64 !64 64", "1@1 1@1", NULL, "", "3 3"},
    {"nobody else", "", "64", "1@1 1@-", NULL, "", "- 1"},
    {"the large one first", "", "64 8 64", "1@1 8@1 1@3 1@3", NULL, "",
     "2 3 1 1"},
    {"a group", "", "64 64 64", "1@1 1@1 1@1", "group", "", "2 2 2"},
    {"filled up", "policy='consolidate'", "64 64 64", "1@1 1@1 1@3", NULL, "",
     "3 3 1"},
    {"not beyond what is good", "policy='consolidate'", "64 10 10",
     "5@1 5@1 1@3", NULL, "", "3 2 1"},
    {"processors do not count", "weights='cpu=0'", "64 64", "1@1", NULL, "",
     "2"},
    {"a home, a ban", "", "64 64 64", "1@1 1@1 1@1 1@1", NULL,
     LOCATION("v1", "n3", "50") LOCATION("v2", "n3", "-INFINITY"), "3 2 2 3"},
    {"a rule", "", "64 64 64", "1@1", NULL,
     "<rsc_location id='l' rsc='v1'><rule id='r' score='-INFINITY'><expression "
     "id='e' attribute='#uname' operation='ne' value='n3'/></rule>"
     "</rsc_location>",
     "3"},
    {"the better one of equals", "", "64 64 64", "1@1", NULL,
     FACTS("n1", "0") FACTS("n2", "90") FACTS("n3", "10"), "3"},
    {"a rating does not outweigh a VM", "", "64 64 64", "1@1 1@3", NULL,
     FACTS("n1", "0") FACTS("n2", "90") FACTS("n3", "10"), "2 2"},
    {"one has told nothing yet", "", "64 64 64", "1@1", NULL,
     FACTS("n2", "90") FACTS("n3", "10"), "2"},
};

/* --- a cluster of a row --- */

static void
add_nodes(const row *r, GString *cib, GString *monitor)
{
    g_auto(GStrv) sizes = g_strsplit(r->nodes, " ", -1);

    g_string_append(cib, "<cib validate-with='pacemaker-3.9' admin_epoch='0' "
                         "epoch='1' num_updates='0'>"
                         "<configuration><crm_config/><nodes>");
    g_string_append(monitor, "<m><nodes>");
    for (guint i = 0; sizes[i] != NULL; i++) {
        bool standby = *sizes[i] == '!';
        long gib = strtol(sizes[i] + standby, NULL, 10);

        g_string_append_printf(cib, "<node id='%u' uname='n%u'>", i + 1, i + 1);
        if (gib > 0)
            g_string_append_printf(
                cib,
                "<utilization id='u%u'><nvpair id='c%u' name='cpu' "
                "value='%ld'/><nvpair id='m%u' name='memory' value='%ld'/>"
                "</utilization>",
                i, i, gib, i, gib * 1024);
        g_string_append(cib, "</node>");
        g_string_append_printf(monitor,
                               "<node name='n%u' online='true' standby='%s'/>",
                               i + 1, standby ? "true" : "false");
    }
    g_string_append(cib, "</nodes>");
    g_string_append(monitor, "</nodes><resources>");
}

static void
add_vms(const row *r, GString *cib, GString *monitor)
{
    g_auto(GStrv) vms = g_strsplit(r->vms, " ", -1);

    for (guint i = 0; vms[i] != NULL; i++) {
        long gib = strtol(vms[i], NULL, 10);
        const char *where = strchr(vms[i], '@') + 1;

        g_string_append_printf(cib,
                               "<primitive id='v%u' class='ocf' "
                               "provider='quickmig' type='VirtualMachine'>",
                               i + 1);
        if (gib > 0)
            g_string_append_printf(
                cib,
                "<utilization id='w%u'><nvpair id='x%u' name='cpu' value='1'/>"
                "<nvpair id='y%u' name='memory' value='%ld'/></utilization>",
                i, i, i, gib * 1024);
        g_string_append(cib, "</primitive>");
        g_string_append_printf(monitor, "<resource id='v%u'>", i + 1);
        if (*where != '-')
            g_string_append_printf(monitor, "<node name='n%s'/>", where);
        g_string_append(monitor, "</resource>");
    }
}

static void
add_daemon(const row *r, GString *cib)
{
    g_auto(GStrv) setting = g_strsplit(r->setting, "='", 2);

    g_string_append(cib, "<clone id='c'>");
    if (setting[0] != NULL)
        g_string_append_printf(cib,
                               "<instance_attributes id='i'><nvpair id='p' "
                               "name='%s' value='%s/></instance_attributes>",
                               setting[0], setting[1]);
    g_string_append(cib, "<primitive id='d' class='ocf' provider='quickmig' "
                         "type='Node'/></clone>");
}

static qm_spread *
spread(const row *r)
{
    g_autoptr(GString) cib = g_string_new(NULL);
    g_autoptr(GString) monitor = g_string_new(NULL);
    g_autoptr(qm_given) given = NULL;
    g_autoptr(qm_told) told = NULL;

    add_nodes(r, cib, monitor);
    g_string_append(cib, "<resources>");
    add_daemon(r, cib);
    if (r->wrap != NULL)
        g_string_append_printf(cib, "<%s id='g'>", r->wrap);
    add_vms(r, cib, monitor);
    if (r->wrap != NULL)
        g_string_append_printf(cib, "</%s>", r->wrap);
    g_string_append_printf(cib,
                           "</resources><constraints>%s</constraints>"
                           "</configuration></cib>",
                           r->extra);
    g_string_append(monitor, "</resources></m>");
    if (r->setting[0] != '\0')
        CHECK_OK(qm__cib_given(cib->str, "n1", qm__deadline_in(20 * QM_S),
                               &given, &err));
    told = qm__told_read(cib_of(cib->str));
    return qm__spread_read(cib_of(cib->str), status_of(monitor->str), told,
                           given);
}

/* --- tests --- */

static void
where_they_go(void **state)
{
    for (size_t i = 0; i < G_N_ELEMENTS(table); i++) {
        g_autoptr(qm_spread) s = spread(&table[i]);
        g_autoptr(GString) got = g_string_new(NULL);

        for (guint u = 0; u < s->c->users->len; u++) {
            const char *node = qm__spread_next(
                s, ((qm_capacity_user *) s->c->users->pdata[u])->id);

            g_string_append_printf(got, "%s%s", u > 0 ? " " : "",
                                   node != NULL ? node + 1 : "-");
        }
        if (strcmp(got->str, table[i].next) != 0)
            fail_msg("%s: %s instead of %s", table[i].what, got->str,
                     table[i].next);
    }
}

/* A drain: each move counts before it has ended. */
static void
one_after_the_other(void **state)
{
    static const row three = {"", "", "64 64 64", "1@1 1@1 1@1", NULL, "", ""};
    g_autoptr(qm_spread) s = spread(&three);
    qm_capacity_user *v1 = s->c->users->pdata[0];

    assert_string_equal(qm__spread_alone(s, "v1"), "n2");
    assert_string_equal(qm__spread_alone(s, "v2"), "n2");
    assert_int_equal(v1->node, qm__spread_node(s, "n1"));
    v1->node = qm__spread_node(s, "n2");
    assert_string_equal(qm__spread_alone(s, "v2"), "n3");
    qm__spread_plan(s);
    assert_string_equal(qm__spread_next(s, "v2"), "n3");
    assert_string_equal(qm__spread_next(s, "v1"), "n3");
    qm__spread_exclude(s, "v1", "n9");
    qm__spread_exclude(s, "v9", "n1");
    assert_null(qm__spread_next(s, "v9"));
    assert_null(qm__spread_alone(s, "v9"));
    assert_int_equal(qm__spread_node(s, "n9"), -1);
}

static void
a_published_plan_is_kept(void **state)
{
    static const row two = {"", "", "64 64 64", "1@1 1@1", NULL, "", ""};
    g_autoptr(qm_spread) s = spread(&two);

    assert_string_equal(qm__spread_next(s, "v2"), "n3");
    s->told[s->c->nodes->len + 1] = 1; /* v2 on n2 */
    qm__spread_plan(s);
    assert_string_equal(qm__spread_next(s, "v2"), "n2");
    assert_string_equal(qm__spread_next(s, "v1"), "n3");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(where_they_go),
        cmocka_unit_test(one_after_the_other),
        cmocka_unit_test(a_published_plan_is_kept),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
