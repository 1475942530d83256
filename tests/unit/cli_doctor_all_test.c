/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Answers of other nodes to quickmig doctor --all, put together.
 */
#include "config.h"
#include "doctor/doctor.h"
#include "unit.h"

#define FINDING(check, subject) check, "error", subject, "bad", "repair"
#define ANSWER(...)             ((char **) (const char *[]){__VA_ARGS__, NULL})

static GPtrArray *
new_findings(void)
{
    return g_ptr_array_new_with_free_func(cli_finding_free);
}

static void
same_is_one(void **state)
{
    g_autoptr(GPtrArray) findings = new_findings();
    const cli_finding *f;

    cli_round_take(ANSWER(FINDING("clock", "n2"), FINDING("vaults", "vm1")),
                   "n2", findings);
    cli_round_take(ANSWER(FINDING("vaults", "vm1")), "n3", findings);
    assert_int_equal(findings->len, 2);
    f = findings->pdata[1];
    assert_string_equal(f->check->name, "vaults");
    assert_int_equal(f->severity, CLI_ERROR);
    assert_string_equal(f->mend, "repair");
    assert_int_equal(f->nodes->len, 2);
    assert_string_equal(f->nodes->pdata[1], "n3");
}

static void
what_is_no_finding(void **state)
{
    g_autoptr(GPtrArray) findings = new_findings();

    cli_round_take(NULL, "n2", findings);
    cli_round_take(ANSWER("clock", "error", "n2", "bad"), "n2", findings);
    assert_int_equal(findings->len, 0);
}

static void
check_of_a_later_release(void **state)
{
    g_autoptr(GPtrArray) findings = new_findings();
    const cli_finding *f;

    cli_round_take(ANSWER("new-one", "odd", "n2", "bad", ""), "n2", findings);
    assert_int_equal(findings->len, 1);
    f = findings->pdata[0];
    assert_string_equal(f->check->name, "other");
    assert_int_equal(f->severity, CLI_INFO);
    assert_null(f->mend);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(same_is_one),
        cmocka_unit_test(what_is_no_finding),
        cmocka_unit_test(check_of_a_later_release),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
