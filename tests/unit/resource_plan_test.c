/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Which ids are free for a new resource, and which checks it gets. */
#include "config.h"
#include <string.h>
#include "ops/resource/resource-plan.h"
#include "unit.h"
#include "models.h"

#define CIB(status)                                                            \
    "<cib><configuration><resources/></configuration><status><node_state "     \
    "id='1' uname='n1'>" status "</node_state></status></cib>"
#define FACTS(json)                                                            \
    "<transient_attributes id='1'><instance_attributes id='s'><nvpair id='f' " \
    "name='quickmig-facts' value='" json "'/></instance_attributes>"           \
    "</transient_attributes>"

static const qm_op_context ctx;

static void
history_of_a_deleted_resource_is_no_conflict(void **state)
{
    g_autoptr(qm_vm_config) p = NULL;
    qm_cib *cib = cib_of(CIB("<lrm id='1'><lrm_resources><lrm_resource "
                             "id='web'/><lrm_resource id='quickmigd'/>"
                             "</lrm_resources></lrm>"));

    CHECK_OK(qm__vm_config_plan(cib, "web", "/v", NULL, 1, 1, false, &p, &err));
    assert_string_equal(p->id, "web");
}

/* The parameters in the crm command, after the vault; NULL: refused. */
static char *
planned(const char *cib, bool has_agent, const char *choice, GStrv more)
{
    qm_vm_config p = {
        .id = (char *) "web", .vault = (char *) "/v", .more = more};
    g_autofree char *command = NULL;
    const char *begin;

    if (!qm__vm_checks_plan(&ctx, cib != NULL ? cib_of(cib) : NULL, has_agent,
                            choice, &p.checks, NULL))
        return NULL;
    command = qm__primitive_crm(&p);
    begin = strstr(command, "vault=/v ") + strlen("vault=/v ");
    return g_strchomp(g_strndup(begin, strcspn(begin, "\\")));
}

static void
checks_of_a_new_resource(void **state)
{
    static const char current[] = CIB(FACTS("{\"yields\":1}"));
    static const char early[] = CIB(FACTS("{\"cpus\":2}"));
    static const struct {
        const char *cib;
        bool has_agent;
        const char *choice, *expected;
    } rows[] = {
        {NULL, false, NULL, "protect_networks=true on_storage_loss=failover"},
        {CIB(""), true, NULL,
         "protect_networks=true on_storage_loss=failover health_check=report"},
        {current, true, "restart",
         "protect_networks=true on_storage_loss=failover health_check=restart"},
        {current, true, "off",
         "protect_networks=true on_storage_loss=failover health_check=off"},
        {current, false, "restart", NULL},
        {early, true, NULL, ""},
        {early, true, "off", ""},
        {early, true, "restart", NULL},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        g_autofree char *words =
            planned(rows[i].cib, rows[i].has_agent, rows[i].choice, NULL);

        if (g_strcmp0(words, rows[i].expected) != 0)
            fail_msg("row %zu: %s", i, words != NULL ? words : "refused");
    }
}

static void
former_parameters_win(void **state)
{
    g_auto(GStrv) more =
        g_strsplit("health_check restart protect_networks false", " ", -1);
    g_autofree char *words = planned(NULL, true, NULL, more);

    assert_string_equal(
        words,
        "health_check=restart protect_networks=false on_storage_loss=failover");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(history_of_a_deleted_resource_is_no_conflict),
        cmocka_unit_test(checks_of_a_new_resource),
        cmocka_unit_test(former_parameters_win),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
