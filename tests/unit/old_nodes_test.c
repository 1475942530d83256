/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Values are refused while a node's published facts show that it rejects them.
 */
#include "config.h"
#include "pacemaker/model/published.h"
#include "ops/cluster/old-nodes.h"
#include "rating/facts.h"
#include "unit.h"
#include "models.h"

#define CEPH "ceph://u@m/pool/web"
#define BAN(discovery)                                                         \
    "<rsc_location rsc='web' node='n2' score='-INFINITY' "                     \
    "resource-discovery='" discovery "'/>"

static bool
accepts(unsigned features, const char *constraint, const char *name,
        const char *value)
{
    g_autofree char *facts =
        qm__facts_to_json(&(qm_node_facts){.features = features});
    g_autofree char *text = g_strdup_printf(
        "<cib>%s<status><node_state uname='n1'/><node_state uname='n2'>"
        "<transient_attributes><instance_attributes><nvpair name='%s' "
        "value='%s'/>"
        "</instance_attributes></transient_attributes></node_state></status></"
        "cib>",
        constraint, QM_TOLD_FACTS, facts);
    g_autoptr(qm_config) config = qm__config_with(NULL, name, value);
    g_autoptr(GError) why = NULL;

    return qm__old_nodes_accept_all(cib_of(text), "web", config, &why);
}

static void
the_oldest_node_decides(void **state)
{
    unsigned previous = QM_FEATURE_YIELDS | QM_FEATURE_DIRECT;

    assert_false(accepts(0, "", "health_check", "report"));
    assert_true(accepts(QM_FEATURE_YIELDS, "", "health_check", "report"));
    assert_false(accepts(QM_FEATURE_YIELDS, "", "vault", CEPH));
    assert_true(accepts(previous, "", "vault", CEPH));
    assert_false(accepts(previous, "", "downtime_limit", "2s"));
    assert_true(accepts(QM_FEATURES, "", "downtime_limit", "2s"));
}

static void
a_banned_node_counts_while_it_probes(void **state)
{
    assert_false(accepts(0, BAN("always"), "vault", CEPH));
    assert_true(accepts(0, BAN("never"), "vault", CEPH));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_oldest_node_decides),
        cmocka_unit_test(a_banned_node_counts_while_it_probes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
