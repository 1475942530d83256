/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The configuration of a protected VM: what there is already, what is made,
 * and which constraints go with it.
 */
#include "config.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <cmocka.h>
#include <quickmig/error.h>
#include "ops/check/attached-disks.h"
#include "ops/protect/previous-params.h"
#include "ops/cluster/resource-wait.h"
#include "ops/resource/resource-plan.h"
#include "base/xml-walk.h"
#include "models.h"
#include "ops/lookup/transfer-rate.h"

#define GIB (UINT64_C(1) << 30)
#define BARE                                                                   \
    "<cib><configuration><resources/><constraints/></configuration></cib>"

static xmlNode *
element(const char *text, xmlDoc **doc)
{
    assert_true(qm__walk_parse(text, "cib", doc, NULL));
    return xmlDocGetRootElement(*doc);
}

/* NULL: refused. */
static qm_vm_config *
plan(const char *cib, const char *name)
{
    g_autoptr(GError) error = NULL;
    qm_vm_config *p = NULL;

    if (!qm__vm_config_plan(cib_of(cib), name, "/srv/v&1", NULL, 2, 4 * GIB,
                            false, &p, &error))
        assert_true(g_error_matches(error, QM_ERROR, QM_ERROR_REFUSED));
    return p;
}

static bool
has(const char *text, const char *what)
{
    return strstr(text, what) != NULL;
}

static void
into_an_empty_cluster(void **state)
{
    g_autoptr(qm_vm_config) p = plan(BARE, "web");
    g_autofree char *xml = qm__vm_config_xml(p, false);
    g_autofree char *crm = qm__vm_config_crm(p);
    g_autofree char *pcs = qm__vm_config_pcs(p);
    g_autoptr(xmlDoc) doc = NULL;

    assert_true(p->daemon && p->stickiness);
    (void) element(xml, &doc); /* is XML, whatever the address has in it */
    assert_true(has(xml, "value=\"/srv/v&amp;1\""));
    assert_true(has(xml, "score-attribute=\"quickmig-rating-web\""));
    assert_true(has(xml, "name=\"memory\" value=\"4096\""));
    assert_true(has(crm, "vault='/srv/v&1'") && has(pcs, "vault='/srv/v&1'"));
    assert_true(has(crm, "clone quickmigd-clone quickmigd"));
    assert_true(has(xml, "id=\"cib-bootstrap-options-load-threshold\""));
    assert_true(has(crm, "property load-threshold=1000%\n"));
    assert_true(has(pcs, "property set load-threshold=1000%\n"));
    assert_false(has(crm, "target-role"));
}

/* Nodes are asked what they can reserve before the VM is the cluster's. */
static void
quickmigd_ahead_of_the_vm(void **state)
{
    g_autofree char *xml = qm__daemon_clone_xml();
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root = element(xml, &doc);

    assert_non_null(qm__walk_find(root, "clone", "quickmigd-clone"));
    assert_non_null(qm__walk_find(root, "primitive", "quickmigd"));
    assert_false(has(xml, "VirtualMachine") || has(xml, "constraints"));
}

/* Pacemaker 3 refuses more than one rule in a constraint. */
static void
one_rule_a_constraint(void **state)
{
    g_autoptr(qm_vm_config) p = plan(BARE, "web");
    g_autofree char *xml = qm__vm_config_xml(p, false);
    g_autofree char *crm = qm__vm_config_crm(p);
    g_autofree char *pcs = qm__vm_config_pcs(p);
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root = element(xml, &doc), *n = NULL;
    unsigned locations = 0;

    while ((n = qm__walk_element(root, n, "rsc_location")) != NULL) {
        assert_int_equal(xmlChildElementCount(n), 1);
        locations++;
    }
    assert_int_equal(locations, 2);
    assert_false(has(crm, "eq no \\\n    rule"));
    assert_false(has(pcs, "rule add"));
}

static void
what_is_there_is_used(void **state)
{
    static const char cib[] =
        "<cib><configuration><crm_config><cluster_property_set id='o'><nvpair "
        "id='l' name='load-threshold' value='90%'/></cluster_property_set>"
        "</crm_config><resources><clone id='mine'><primitive id='d' "
        "class='ocf' provider='quickmig' type='Node'/></clone></resources>"
        "<rsc_defaults><meta_attributes id='r'><nvpair id='s' "
        "name='resource-stickiness' value='INFINITY'/></meta_attributes>"
        "</rsc_defaults></configuration></cib>";
    g_autoptr(qm_vm_config) p = plan(cib, "web");
    g_autofree char *xml = qm__vm_config_xml(p, false);

    assert_false(p->daemon || p->stickiness);
    assert_true(has(xml, "then=\"mine\""));
    assert_false(has(xml, "type=\"Node\"") || has(xml, "load-threshold"));
}

static void
what_is_there_is_not_overwritten(void **state)
{
    static const char *const taken[] = {
        "<cib><resources><primitive id='web'/></resources></cib>",
        "<cib><constraints><rsc_order id='web'/></constraints></cib>",
        "<cib><resources><primitive id='x' class='ocf' provider='quickmig' "
        "type='VirtualMachine'><instance_attributes id='i'><nvpair id='v' "
        "name='vault' value='/srv/v&amp;1'/></instance_attributes></primitive>"
        "</resources></cib>",
        ("<cib><resources><primitive id='quickmigd' class='ocf' "
         "provider='heartbeat' type='Dummy'/></resources></cib>"),
    };

    for (size_t i = 0; i < G_N_ELEMENTS(taken); i++)
        assert_null(plan(taken[i], "web"));
}

/* Letters that no id can have: two VMs are two resources all the same. */
static void
names_that_look_alike(void **state)
{
    static const char taken[] =
        "<cib><configuration><resources><primitive id='%s'/><primitive "
        "id='Mueller-2'/></resources></configuration></cib>";
    g_autofree char *other = g_strdup_printf(taken, "Moeller");
    g_autofree char *same = g_strdup_printf(taken, "Mueller");
    g_autoptr(qm_vm_config) a = plan(other, "M\303\274ller");
    g_autoptr(qm_vm_config) b = plan(same, "M\303\274ller");

    assert_string_equal(a->id, "Mueller");
    assert_string_equal(b->id, "Mueller-3");
    assert_null(plan(same, "Mueller"));
}

static void
one_that_cannot_be_saved(void **state)
{
    g_autoptr(qm_vm_config) p = plan(BARE, "web");
    g_autofree char *xml = NULL, *crm = NULL, *pcs = NULL;

    p->bound = true;
    xml = qm__vm_config_xml(p, false);
    crm = qm__vm_config_crm(p);
    pcs = qm__vm_config_pcs(p);
    assert_true(has(xml, "name=\"allow-migrate\" value=\"false\""));
    assert_true(has(xml, "name=\"stop_action\" value=\"shutdown\""));
    assert_true(has(crm, "allow-migrate=false") &&
                has(crm, "stop_action=shutdown"));
    assert_true(has(pcs, "allow-migrate=false") &&
                has(pcs, "stop_action=shutdown"));
}

/* A vault of a template, group or clone, as its agent is told it. */
static void
an_inherited_vault_is_taken(void **state)
{
    static const char cib[] =
        "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' "
        "num_updates='0'><configuration><crm_config/>"
        "<nodes><node id='1' uname='n1'/></nodes>"
        "<resources><group id='g'><instance_attributes id='i'>"
        "<nvpair id='v' name='vault' value='%s'/></instance_attributes>"
        "<primitive id='x' class='ocf' provider='quickmig' "
        "type='VirtualMachine'/></group></resources><constraints/>"
        "</configuration><status/></cib>";
    g_autofree char *same = g_strdup_printf(cib, "/srv/v&amp;1");
    g_autofree char *other = g_strdup_printf(cib, "/srv/v2");
    g_autoptr(qm_vm_config) p = plan(other, "web");

    assert_non_null(p);
    assert_null(plan(same, "web"));
}

#define OPT_IN                                                                 \
    "<cib><configuration><crm_config><cluster_property_set id='p'><nvpair "    \
    "id='o' name='symmetric-cluster' value='false'/></cluster_property_set>"   \
    "</crm_config><resources><clone id='mine'><primitive id='d' class='ocf' "  \
    "provider='quickmig' type='Node'/></clone></resources><constraints>"

/* Where nothing runs without leave, a VM may go where quickmigd may. */
static void
opt_in_clusters(void **state)
{
    g_autoptr(qm_vm_config) p =
        plan(OPT_IN "<rsc_location id='a' rsc='mine' node='n1' score='0'/>"
                    "<rsc_location id='b' rsc='mine' node='n2' score='-1'/>"
                    "<rsc_location id='c' rsc='x' node='n3' score='0'/>"
                    "</constraints></configuration></cib>",
             "web");
    g_autofree char *xml = qm__vm_config_xml(p, false);
    g_autofree char *crm = qm__vm_config_crm(p);
    g_autofree char *pcs = qm__vm_config_pcs(p);

    assert_true(has(xml, "rsc=\"web\" node=\"n1\" score=\"0\""));
    assert_false(has(xml, "node=\"n2\"") || has(xml, "node=\"n3\""));
    assert_true(has(crm, "location quickmig-web-on-n1 web 0: n1\n"));
    assert_true(has(pcs, "location add quickmig-web-on-n1 web n1 0\n"));
    assert_null(plan(OPT_IN "</constraints></configuration></cib>", "web"));
}

static void
timeouts_follow_what_was_measured(void **state)
{
    g_autoptr(qm_vm_config) p = plan(BARE, "web");

    assert_int_equal(p->stop, 300);
    p->memory = 64 * GIB;
    qm__vm_config_set_rate(p, 0);
    assert_int_equal(p->stop, 920); /* at 100 MB/s */
    qm__vm_config_set_rate(p, UINT64_C(1000000000));
    assert_int_equal(p->stop, 300);
    qm__vm_config_set_rate(p, 40000000);
    assert_true(p->stop > 4000);
    qm__vm_config_set_rate(p, 1); /* of a guest that uses little memory */
    assert_int_equal(p->stop, 920);
}

static void
constraints_that_go_with_it(void **state)
{
    static const char cib[] =
        "<cib><constraints>"
        "<rsc_location id='quickmig-web' rsc='web'/>"
        "<rsc_location id='quickmig-web-never' rsc='web'/>"
        "<rsc_location id='pcmk__3_10_upgrade-quickmig-web-1' rsc='web'/>"
        "<rsc_location id='quickmig-web-on-n1' rsc='web'/>"
        "<rsc_location id='cli-prefer-web' rsc='web'/>"
        "<rsc_location id='cli-ban-web-on-n1' rsc='web'/>"
        "<rsc_order id='quickmigd-before-web' first='c' then='web'/>"
        "<rsc_order id='quickmigd-after-web' first='web' then='c'/>"
        "<rsc_colocation id='col' rsc='db' with-rsc='web'/>"
        "<rsc_order id='set'><resource_set id='s'><resource_ref id='web'/>"
        "</resource_set></rsc_order>"
        "<rsc_location id='quickmig-web2' rsc='web2'/>"
        "<rsc_location id='pcmk__3_10_upgrade-other-1' rsc='web'/>"
        "<rsc_location id='other' rsc='db'/></constraints>"
        "<tags><tag id='t'><obj_ref id='web'/></tag></tags></cib>";
    g_auto(GStrv) own = NULL, foreign = NULL;
    g_autofree char *a = NULL, *b = NULL;

    qm__resource_constraints(cib_of(cib), "web", &own, &foreign);
    a = g_strjoinv(" ", own);
    b = g_strjoinv(" ", foreign);
    assert_string_equal(
        a,
        "quickmig-web quickmig-web-never "
        "pcmk__3_10_upgrade-quickmig-web-1 quickmig-web-on-n1 cli-prefer-web "
        "cli-ban-web-on-n1 quickmigd-before-web quickmigd-after-web");
    assert_string_equal(b, "col set pcmk__3_10_upgrade-other-1 t");
}

#define MEMBER(since, name, ops)                                               \
    "<node_state uname='" name "' " since " join='member'><lrm>"               \
    "<lrm_resource id='web'>" ops "</lrm_resource></lrm></node_state>"
#define STATE(name, ops) MEMBER("in_ccm='true' crmd='online'", name, ops)
/* As Pacemaker writes it since 2.1.7. */
#define STATE_3(name, ops)                                                     \
    MEMBER("in_ccm='1766435841' crmd='1766435842'", name, ops)
#define PROBE(status, rc)                                                      \
    "<lrm_rsc_op operation='monitor' interval='0' op-status='" status          \
    "' rc-code='" rc "' exit-reason='a domain runs'/>"

static void
nobody_has_it(void **state)
{
    static const struct {
        const char *states;
        int result; /* 1: done; 0: not yet; -1: refused */
    } cases[] = {
        {STATE("n1", PROBE("0", "7")) STATE("n2", PROBE("0", "7")), 1},
        {STATE("n1", PROBE("0", "7")) STATE("n2", PROBE("0", "5")), 1},
        {STATE("n1", PROBE("0", "7")) STATE("n2", ""), 0},
        {STATE("n1", PROBE("-1", "193")) STATE("n2", PROBE("0", "7")), 0},
        {STATE("n1", PROBE("0", "7")) STATE("n2", PROBE("4", "1")), -1},
        {STATE("n1", "") STATE("n2", PROBE("0", "0")), -1},
        {STATE("n1", PROBE("0", "7")) "<node_state uname='n2' "
                                      "crmd='offline' join='down'/>",
         1},
        {STATE("n1", "<lrm_rsc_op operation='start' interval='0' "
                     "op-status='0' rc-code='7'/>"),
         0},
        {STATE_3("n1", PROBE("0", "7")) STATE_3("n2", PROBE("0", "7")), 1},
        {STATE_3("n1", PROBE("0", "7")) STATE_3("n2", ""), 0},
        {STATE_3("n1", PROBE("0", "7")) STATE_3("n2", PROBE("0", "0")), -1},
        {STATE_3("n1", PROBE("0", "7")) "<node_state uname='n2' in_ccm='0' "
                                        "crmd='0' join='down'/>",
         1},
        /* Nobody was asked. */
        {"", 0},
        {"<node_state uname='n1' in_ccm='0' crmd='0' join='down'/>", 0},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *text =
            g_strdup_printf("<cib><status>%s</status></cib>", cases[i].states);
        g_autoptr(GError) error = NULL;
        bool done;
        bool ok = qm__check_expected(
            cib_of(text), &(qm_expected_probe){.id = "web"}, &done, &error);

        assert_int_equal(ok ? done : -1, cases[i].result);
        assert_true(ok || strstr(error->message, "n2 already: a domain runs") ||
                    strstr(error->message, "n1"));
    }
}

/* After another agent had it, and of a guest that runs already. */
static void
seen_where_it_runs(void **state)
{
#define SEEN(name, provider, rc)                                               \
    "<node_state uname='" name                                                 \
    "' in_ccm='true' crmd='online' join='member'><lrm>"                        \
    "<lrm_resource id='web' provider='" provider                               \
    "'>" PROBE("0", rc) "</lrm_resource></lrm></node_state>"
    static const struct {
        const char *states;
        int result;
    } cases[] = {
        {SEEN("n1", "quickmig", "0") SEEN("n2", "quickmig", "7"), 1},
        {SEEN("n1", "heartbeat", "0") SEEN("n2", "quickmig", "7"), 0},
        {SEEN("n1", "quickmig", "7") SEEN("n2", "quickmig", "7"), -1},
        {SEEN("n1", "quickmig", "0") SEEN("n2", "quickmig", "0"), -1},
    };
    const qm_expected_probe sight = {
        .id = "web", .provider = "quickmig", .node = "n1"};

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *text =
            g_strdup_printf("<cib><status>%s</status></cib>", cases[i].states);
        g_autoptr(GError) error = NULL;
        bool done;
        bool ok = qm__check_expected(cib_of(text), &sight, &done, &error);

        assert_int_equal(ok ? done : -1, cases[i].result);
    }
}

static void
the_slowest_node_counts(void **state)
{
    static const char cib[] =
        "<cib><status><node_state uname='n1'><transient_attributes>"
        "<instance_attributes id='a'><nvpair id='f' name='quickmig-facts' "
        "value='%s'/></instance_attributes></transient_attributes>"
        "</node_state></status></cib>";
    g_autofree char *broken = g_strdup_printf(cib, "nonsense");

    assert_int_equal(qm__slowest_rate(cib_of(BARE)), 0);
    assert_int_equal(qm__slowest_rate(cib_of(broken)), 0);
}

/* A configuration of @seconds, with a resource whose vault is @vault. */
static void
archive(const char *dir, const char *name, time_t seconds, const char *vault,
        const char *compress)
{
    static const char cib[] =
        "<cib><configuration><resources><primitive id='old' class='ocf' "
        "provider='quickmig' type='VirtualMachine'><instance_attributes "
        "id='i'><nvpair id='v' name='vault' value='%s'/><nvpair id='s' "
        "name='image_secret' value='a b'/><nvpair id='c' name='compress' "
        "value='%s'/></instance_attributes></primitive></resources>"
        "</configuration></cib>";
    g_autofree char *path = g_build_filename(dir, name, NULL);
    g_autofree char *text = g_strdup_printf(cib, vault, compress);
    const struct timespec times[2] = {{seconds, 0}, {seconds, 0}};

    assert_true(g_file_set_contents(path, text, -1, NULL));
    assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
}

/* What a deleted resource was told last. */
static void
former_parameters(void **state)
{
    static const char *const files[] = {"cib-9.raw", "cib-1.raw", "cib-2.raw",
                                        "cib-3.raw", "cib-9.raw.sig"};
    g_autoptr(qm_vm_config) p = plan(BARE, "web");
    g_autoptr(qm_vm_config) other = plan(BARE, "web");
    g_autofree char *dir = g_dir_make_tmp("former.XXXXXX", NULL);
    g_autofree char *xml = NULL, *crm = NULL, *pcs = NULL;

    qm__previous_params_find(p, dir);
    assert_null(p->more);
    archive(dir, files[0], 1000, "/srv/v&amp;1", "none");
    archive(dir, files[1], 2000, "/srv/v&amp;1/", "lz4");
    archive(dir, files[2], 3000, "/srv/other", "auto");
    archive(dir, files[3], 500, "/srv/v&amp;1", "auto");
    archive(dir, files[4], 9000, "/srv/v&amp;1", "auto");
    qm__previous_params_find(p, dir);
    g_free(other->vault);
    other->vault = g_strdup("/srv/nobodys");
    qm__previous_params_find(other, dir);
    for (size_t i = 0; i < G_N_ELEMENTS(files); i++) {
        g_autofree char *path = g_build_filename(dir, files[i], NULL);

        assert_int_equal(unlink(path), 0);
    }
    assert_int_equal(rmdir(dir), 0);
    assert_null(other->more);
    xml = qm__vm_config_xml(p, false);
    crm = qm__vm_config_crm(p);
    pcs = qm__vm_config_pcs(p);
    assert_true(has(xml, "name=\"compress\" value=\"lz4\""));
    assert_true(has(crm, "image_secret='a b' compress=lz4 "));
    assert_true(has(pcs, "image_secret='a b' compress=lz4 "));
}

#define PROPERTY(name, value)                                                  \
    "<nvpair id='" name "' name='" name "' value='" value "'/>"
#define CIB_WITH(properties, resources)                                        \
    "<cib><configuration><crm_config><cluster_property_set id='o'>" properties \
    "</cluster_property_set></crm_config><resources>" resources                \
    "</resources></configuration></cib>"

static void
without_fencing_nothing_is_managed(void **state)
{
    static const struct {
        const char *cib;
        bool managed;
    } rows[] = {
        {BARE, false},
        {CIB_WITH("", "<primitive id='f' class='stonith' type='x'/>"), true},
        {CIB_WITH("", "<primitive id='d' class='ocf' type='x'/>"), false},
        {CIB_WITH(PROPERTY("stonith-enabled", "false"), ""), true},
        {CIB_WITH(PROPERTY("fencing-enabled", "false"), ""), true},
        {CIB_WITH(PROPERTY("stonith-enabled", "true"), ""), false},
        {CIB_WITH(PROPERTY("have-watchdog", "true"), ""), true},
        {CIB_WITH(PROPERTY("have-watchdog", "false"), ""), false},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        g_autoptr(GError) error = NULL;
        bool managed = qm__require_managed(cib_of(rows[i].cib), &error);

        assert_int_equal(managed, rows[i].managed);
        assert_int_equal(g_error_matches(error, QM_ERROR, QM_ERROR_REFUSED),
                         !managed);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(into_an_empty_cluster),
        cmocka_unit_test(quickmigd_ahead_of_the_vm),
        cmocka_unit_test(one_rule_a_constraint),
        cmocka_unit_test(what_is_there_is_used),
        cmocka_unit_test(what_is_there_is_not_overwritten),
        cmocka_unit_test(names_that_look_alike),
        cmocka_unit_test(one_that_cannot_be_saved),
        cmocka_unit_test(an_inherited_vault_is_taken),
        cmocka_unit_test(opt_in_clusters),
        cmocka_unit_test(timeouts_follow_what_was_measured),
        cmocka_unit_test(former_parameters),
        cmocka_unit_test(constraints_that_go_with_it),
        cmocka_unit_test(nobody_has_it),
        cmocka_unit_test(seen_where_it_runs),
        cmocka_unit_test(the_slowest_node_counts),
        cmocka_unit_test(without_fencing_nothing_is_managed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
