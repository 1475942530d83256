/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Which ids are free for a new resource, and what it is given. */
#include "config.h"
#include <string.h>
#include "ops/resource/resource-plan.h"
#include "unit.h"
#include "models.h"

#define CIB(status)                                                            \
    "<cib><configuration><resources/></configuration><status><node_state "     \
    "id='1' uname='n1'>" status "</node_state></status></cib>"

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

/* The agent's defaults are the safe ones. */
static void
only_the_vault_is_set(void **state)
{
    g_autoptr(qm_vm_config) p = NULL;
    g_auto(GStrv) given = NULL;
    const qm_params *defaults = qm__config_params(NULL);

    CHECK_OK(qm__vm_config_plan(cib_of(CIB("")), "web", "/v", NULL, 1, 1, false,
                                &p, &err));
    given = qm__vm_config_assignments(p);
    assert_string_equal(given[0], "vault=/v");
    assert_null(given[1]);
    assert_int_equal(defaults->on_storage_loss, QM_ON_LOSS_FAILOVER);
    assert_int_equal(defaults->health_check, QM_CHECK_REPORT);
    assert_true(defaults->protect_networks);
    assert_true(defaults->reserve_disks);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(history_of_a_deleted_resource_is_no_conflict),
        cmocka_unit_test(only_the_vault_is_set),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
