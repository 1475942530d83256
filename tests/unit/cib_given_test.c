/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Parameters that VMs inherit, as Pacemaker's scheduler sees them.  It needs no
 * cluster for that.
 */
#include "config.h"
#include "unit.h"
#include <string.h>
#include "base/spawn.h"
#include "base/timeouts.h"
#include "pacemaker/cib.h"
#include "models.h"

#define SECRET "5ca1ab1e-0000-4000-8000-00000000beef"

/* %s: attributes of n1. */
static const char cib_format[] =
    "<cib crm_feature_set='3.16.2' validate-with='pacemaker-3.9' epoch='8'"
    "     num_updates='3' admin_epoch='0' have-quorum='0'>"
    "<configuration>"
    "<crm_config><cluster_property_set id='o'>"
    "  <nvpair id='o1' name='enable-startup-probes' value='false'/>"
    "  <nvpair id='o2' name='maintenance-mode' value='true'/>"
    "</cluster_property_set></crm_config>"
    "<nodes>"
    "  <node id='1' uname='n1'><instance_attributes id='n1-i'>"
    "    <nvpair id='n1-s' name='site' value='a'/>"
    "  </instance_attributes></node>"
    "  <node id='2' uname='n2'/>"
    "</nodes>"
    "<resources>"
    "<template id='t' class='ocf' provider='quickmig' type='VirtualMachine'>"
    "  <instance_attributes id='t-i'>"
    "    <nvpair id='t-h' name='hypervisor' value='qemu:///session'/>"
    "    <nvpair id='t-s' name='image_secret' value='" SECRET "'/>"
    "  </instance_attributes>"
    "</template>"
    "<primitive id='plain' class='ocf' provider='quickmig'"
    "           type='VirtualMachine'>"
    "  <instance_attributes id='plain-i'>"
    "    <nvpair id='plain-v' name='vault' value='/v/a&amp;b'/>"
    "  </instance_attributes>"
    "  <meta_attributes id='plain-m'>"
    "    <nvpair id='plain-t' name='image_secret' value='not this'/>"
    "    <nvpair id='plain-r' name='target-role' value='Stopped'/>"
    "    <nvpair id='plain-u' name='is-managed' value='false'/>"
    "  </meta_attributes>"
    "</primitive>"
    "<group id='g'>"
    "  <instance_attributes id='g-i'>"
    "    <nvpair id='g-s' name='image_secret' value='" SECRET "'/>"
    "  </instance_attributes>"
    "  <primitive id='grouped' class='ocf' provider='quickmig'"
    "             type='VirtualMachine'>"
    "    <instance_attributes id='grouped-i'>"
    "      <nvpair id='grouped-v' name='vault' value='/v/grouped'/>"
    "    </instance_attributes>"
    "  </primitive>"
    "</group>"
    "<clone id='c'>"
    "  <meta_attributes id='c-m'>"
    "    <nvpair id='c-max' name='clone-max' value='1'/>"
    "  </meta_attributes>"
    "  <instance_attributes id='c-i'>"
    "    <nvpair id='c-s' name='image_secret' value='" SECRET "'/>"
    "  </instance_attributes>"
    "  <primitive id='cloned' class='ocf' provider='quickmig'"
    "             type='VirtualMachine'>"
    "    <instance_attributes id='cloned-i'>"
    "      <nvpair id='cloned-v' name='vault' value='/v/cloned'/>"
    "    </instance_attributes>"
    "  </primitive>"
    "</clone>"
    "<primitive id='templated' template='t'/>"
    "<primitive id='set-referred' class='ocf' provider='quickmig'"
    "           type='VirtualMachine'>"
    "  <instance_attributes id-ref='g-i'/>"
    "</primitive>"
    "<primitive id='pair-referred' class='ocf' provider='quickmig'"
    "           type='VirtualMachine'>"
    "  <instance_attributes id='pair-i'><nvpair id-ref='g-s'/>"
    "  </instance_attributes>"
    "</primitive>"
    "<primitive id='ruled' class='ocf' provider='quickmig'"
    "           type='VirtualMachine'>"
    "  <instance_attributes id='ruled-1'>"
    "    <nvpair id='ruled-q' name='mode' value='quick'/>"
    "  </instance_attributes>"
    "  <instance_attributes id='ruled-2' score='5'>"
    "    <rule id='ruled-r' score='0'>"
    "      <expression id='ruled-e' attribute='site' operation='eq'"
    "                  value='a'/>"
    "    </rule>"
    "    <nvpair id='ruled-s' name='image_secret' value='" SECRET "'/>"
    "    <nvpair id='ruled-l' name='mode' value='live'/>"
    "  </instance_attributes>"
    "</primitive>"
    "<primitive id='rule-referred' class='ocf' provider='quickmig'"
    "           type='VirtualMachine'>"
    "  <instance_attributes id='referred-i'>"
    "    <rule id-ref='l2-r'/>"
    "    <nvpair id='referred-m' name='mode' value='quick'/>"
    "  </instance_attributes>"
    "</primitive>"
    "<primitive id='rule-referred-too' class='ocf' provider='quickmig'"
    "           type='VirtualMachine'>"
    "  <instance_attributes id='too-i'>"
    "    <rule id-ref='l2-r'/>"
    "    <nvpair id='too-m' name='mode' value='live'/>"
    "  </instance_attributes>"
    "</primitive>"
    "<primitive id='ip' class='ocf' provider='heartbeat' type='IPaddr2'/>"
    "<clone id='node-clone'>"
    "  <instance_attributes id='nc-i'>"
    "    <nvpair id='nc-p' name='policy' value='spread'/>"
    "  </instance_attributes>"
    "  <primitive id='node' class='ocf' provider='quickmig' type='Node'/>"
    "</clone>"
    "</resources>"
    "<constraints>"
    "  <rsc_location id='l' rsc='plain' node='n1' score='-INFINITY'"
    "                resource-discovery='never'/>"
    "  <rsc_location id='l2' rsc='grouped'>"
    "    <rule id='l2-r' score='10'>"
    "      <expression id='l2-e' attribute='site' operation='eq' value='a'/>"
    "    </rule>"
    "  </rsc_location>"
    "</constraints>"
    "<tags><tag id='tag'><obj_ref id='l'/></tag></tags>"
    "</configuration>"
    "<status>"
    "  <node_state id='1' uname='n1' in_ccm='false' crmd='offline'>"
    "    <transient_attributes id='1'><instance_attributes id='s1'>"
    "      <nvpair id='s1-1' name='%s' value='true'/>"
    "    </instance_attributes></transient_attributes>"
    "    <lrm id='1'><lrm_resources><lrm_resource id='plain' class='ocf'"
    "      provider='quickmig' type='VirtualMachine'>"
    "      <lrm_rsc_op id='plain_last_0' operation_key='plain_start_0'"
    "        operation='start' rc-code='0' op-status='0' call-id='7'"
    "        interval='0' transition-magic='0:0;1:1:0:x'"
    "        transition-key='1:1:0:x'/>"
    "    </lrm_resource></lrm_resources></lrm>"
    "  </node_state>"
    "</status></cib>";

static GPtrArray *
resources_on(const char *node, const char *attribute)
{
    g_autofree char *cib = g_strdup_printf(cib_format, attribute);
    g_autoptr(qm_given) given = NULL;
    GPtrArray *list = NULL;

    CHECK_OK(
        qm__cib_given(cib, node, qm__deadline_in(20 * QM_S), &given, &err));
    list = qm__cib_vms(cib_of(cib), given);
    return list;
}

/* Pacemaker 3.0.3 ignores a set or a rule that belongs to another resource. */
static bool
pacemaker_follows_references(void)
{
    g_autofree char *cib = g_strdup_printf(cib_format, "x"), *out = NULL;
    const char *argv[] = {
        "sh", "-c",
        "f=$(mktemp) && cat >$f && CIB_file=$f crm_resource --resource "
        "set-referred --get-parameter image_secret; rm $f",
        NULL};
    int code;

    CHECK_OK(qm__spawn_fed(argv, cib, qm__deadline_in(20 * QM_S), &code, &out,
                           NULL, &err));
    return strstr(out, SECRET) != NULL;
}

static void
inherited_parameters_count(void **state)
{
    const bool follows = pacemaker_follows_references();
    const struct {
        const char *id, *vault, *hypervisor, *secret, *mode;
    } expected[] = {
        {"plain", "/v/a&b", NULL, NULL, NULL},
        {"grouped", "/v/grouped", NULL, SECRET, NULL},
        {"cloned", "/v/cloned", NULL, SECRET, NULL},
        {"templated", NULL, "qemu:///session", SECRET, NULL},
        {"set-referred", NULL, NULL, follows ? SECRET : NULL, NULL},
        {"pair-referred", NULL, NULL, SECRET, NULL},
        {"ruled", NULL, NULL, SECRET, "live"},
        {"rule-referred", NULL, NULL, NULL, "quick"},
        {"rule-referred-too", NULL, NULL, NULL, follows ? "live" : NULL},
    };
    g_autoptr(GPtrArray) list = resources_on("n1", "x");

    assert_int_equal(list->len, G_N_ELEMENTS(expected));
    for (guint i = 0; i < list->len; i++) {
        const qm_resource *r = list->pdata[i];

        assert_string_equal(r->id, expected[i].id);
        assert_int_equal(g_strcmp0(r->vault, expected[i].vault), 0);
        assert_int_equal(g_strcmp0(qm__config_given(r->config, "hypervisor"),
                                   expected[i].hypervisor),
                         0);
        assert_int_equal(g_strcmp0(qm__config_given(r->config, "image_secret"),
                                   expected[i].secret),
                         0);
        assert_int_equal(
            g_strcmp0(qm__config_given(r->config, "mode"), expected[i].mode),
            0);
    }
}

static void
rules_count_where_they_say(void **state)
{
    g_autoptr(GPtrArray) list = resources_on("n2", "x");
    const qm_resource *ruled = list->pdata[list->len - 3];

    assert_string_equal(qm__config_given(ruled->config, "mode"), "quick");
    assert_null(qm__config_given(ruled->config, "image_secret"));
    for (guint i = 1; i <= 2; i++) {
        const qm_resource *referred = list->pdata[list->len - i];

        assert_null(qm__config_given(referred->config, "mode"));
    }
}

/* Whatever is done to the node: the parameters stay the same. */
static void
the_node_s_state_does_not_matter(void **state)
{
    static const char *const attributes[] = {"terminate", "standby",
                                             "maintenance", "shutdown"};

    for (size_t i = 0; i < G_N_ELEMENTS(attributes); i++) {
        g_autoptr(GPtrArray) list = resources_on("n1", attributes[i]);
        const qm_resource *r = list->pdata[1];

        assert_string_equal(qm__config_given(r->config, "image_secret"),
                            SECRET);
    }
}

static void
the_agent_s_environment(void **state)
{
    g_autofree char *cib = g_strdup_printf(cib_format, "x");
    g_autoptr(qm_given) given = NULL;
    g_auto(GStrv) env = NULL;

    CHECK_OK(
        qm__cib_given(cib, "n1", qm__deadline_in(20 * QM_S), &given, &err));
    env = qm__given_environment(given, "grouped");
    assert_int_equal(g_strv_length(env), 2);
    assert_string_equal(g_environ_getenv(env, "OCF_RESKEY_vault"),
                        "/v/grouped");
    assert_string_equal(g_environ_getenv(env, "OCF_RESKEY_image_secret"),
                        SECRET);
    assert_null(qm__given_environment(given, "nobody"));
}

static void
settings_of_the_daemon(void **state)
{
    g_autofree char *cib = g_strdup_printf(cib_format, "x");
    g_autoptr(qm_given) given = NULL;

    CHECK_OK(
        qm__cib_given(cib, "n2", qm__deadline_in(20 * QM_S), &given, &err));
    assert_string_equal(qm__given_setting(given, "policy"), "spread");
    assert_null(qm__given_setting(given, "weights"));
    assert_null(qm__given_setting(NULL, "policy"));
}

#define SET(id, rule, value)                                                   \
    "<instance_attributes id='" id "'>" rule "<nvpair id='" id                 \
    "p' name='mode' value='" value "'/></instance_attributes>"
#define WEB(sets)                                                              \
    "<primitive id='web' class='ocf' provider='quickmig' "                     \
    "type='VirtualMachine'>" sets "</primitive>"

static void
the_shortcut_agrees_with_the_scheduler(void **state)
{
    static const char *const resources[] = {
        WEB(SET("a", "", "a&amp;b")), /* only this one is literal */
        WEB(SET("a", "", "#default")),
        WEB(SET("a", "", "live") SET("b", "", "quick")),
        WEB(SET("a",
                "<rule id='r' score='0'><expression id='e' "
                "attribute='x' operation='defined'/></rule>",
                "live")),
        "<group id='g'>" SET("a", "", "live") WEB("") "</group>",
    };

    for (size_t i = 0; i < G_N_ELEMENTS(resources); i++) {
        g_autofree char *cib = g_strdup_printf(
            "<cib validate-with='pacemaker-3.0' admin_epoch='0' epoch='1' "
            "num_updates='0'><configuration><crm_config/><nodes><node id='1' "
            "uname='n1'/></nodes><resources>%s</resources><constraints/>"
            "</configuration><status/></cib>",
            resources[i]);
        g_autoptr(qm_given) literal = qm__given_literal(cib_of(cib)),
                            own = NULL, real = NULL;

        assert_int_equal(literal != NULL, i == 0);
        CHECK_OK(qm__given_of(cib_of(cib), "n1", INT64_MAX, &own, &err));
        CHECK_OK(qm__cib_given(cib, "n1", INT64_MAX, &real, &err));
        assert_true(qm__same(qm__given_get(own, "web", "mode"),
                             qm__given_get(real, "web", "mode")));
    }
}

static void
what_is_no_configuration(void **state)
{
    int64_t deadline = qm__deadline_in(20 * QM_S);
    g_autofree char *cib = g_strdup_printf(cib_format, "x");
    g_autoptr(GPtrArray) list = NULL;
    qm_given *given = NULL;

    CHECK_FAILS(qm__cib_given("<cib><prim", "n1", deadline, &given, &err),
                QM_ERROR_CORRUPT);
    CHECK_FAILS(qm__cib_given("", "n1", deadline, &given, &err),
                QM_ERROR_CORRUPT);
    CHECK_FAILS(qm__cib_given(cib, "n3", deadline, &given, &err),
                QM_ERROR_NOT_FOUND);
    CHECK_FAILS(qm__cib_parse("<cib><prim", &(qm_cib *){NULL}, &err),
                QM_ERROR_CORRUPT);
    CHECK_OK(qm__cib_given("<cib/>", "n1", deadline, &given, &err));
    list = qm__cib_vms(cib_of("<cib/>"), given);
    assert_int_equal(list->len, 0);
    qm__given_free(given);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(inherited_parameters_count),
        cmocka_unit_test(rules_count_where_they_say),
        cmocka_unit_test(the_node_s_state_does_not_matter),
        cmocka_unit_test(the_agent_s_environment),
        cmocka_unit_test(settings_of_the_daemon),
        cmocka_unit_test(the_shortcut_agrees_with_the_scheduler),
        cmocka_unit_test(what_is_no_configuration),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
