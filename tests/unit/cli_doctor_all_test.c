/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Answers of other nodes to quickmig doctor --all, put together.
 */
#include "config.h"
#include <string.h>
#include "doctor/doctor.h"
#include "unit.h"

#define FINDING(check, subject)                                                \
    "{\"check\":\"" check "\",\"severity\":\"error\",\"subject\":\"" subject   \
    "\",\"text\":\"bad\",\"fix\":\"repair\"}"
#define ANSWER(question, more, findings)                                       \
    "{\"question\":" question "," more "\"findings\":[" findings "]}"

static GPtrArray *
new_findings(void)
{
    return g_ptr_array_new_with_free_func(cli_finding_free);
}

static void
same_is_one(void **state)
{
    g_autoptr(GPtrArray) findings = new_findings();
    g_autofree char *error = NULL;
    const cli_finding *f;

    assert_true(cli_round_take(
        ANSWER("7", "", FINDING("clock", "n2") "," FINDING("vaults", "vm1")), 7,
        "n2", findings, &error));
    assert_true(cli_round_take(ANSWER("9", "", FINDING("vaults", "vm1")), 7,
                               "n3", findings, &error));
    assert_null(error);
    assert_int_equal(findings->len, 2);
    f = findings->pdata[1];
    assert_string_equal(f->check->name, "vaults");
    assert_int_equal(f->severity, CLI_ERROR);
    assert_string_equal(f->mend, "repair");
    assert_int_equal(f->nodes->len, 2);
    assert_string_equal(f->nodes->pdata[1], "n3");
}

static void
what_is_no_answer(void **state)
{
    static const char *const texts[] = {
        "", "[]", "nonsense", "{}", ANSWER("6", "", FINDING("clock", "n2"))};
    g_autoptr(GPtrArray) findings = new_findings();
    g_autofree char *error = NULL;

    for (size_t i = 0; i < G_N_ELEMENTS(texts); i++)
        assert_false(cli_round_take(texts[i], 7, "n2", findings, &error));
    assert_int_equal(findings->len, 0);
}

static void
what_it_could_not_tell(void **state)
{
    g_autoptr(GPtrArray) findings = new_findings();
    g_autofree char *failed = NULL, *more = NULL;

    assert_true(cli_round_take(ANSWER("7", "\"error\":\"no program\",", ""), 7,
                               "n2", findings, &failed));
    assert_string_equal(failed, "no program");
    /* A check of a later version, and things that are none. */
    assert_true(cli_round_take(
        ANSWER("7", "\"left_out\":3,", FINDING("new-one", "n2") ",5,\"x\""), 7,
        "n2", findings, &more));
    assert_non_null(strstr(more, "3 more"));
    assert_int_equal(findings->len, 1);
    assert_string_equal(((cli_finding *) findings->pdata[0])->check->name,
                        "other");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(same_is_one),
        cmocka_unit_test(what_is_no_answer),
        cmocka_unit_test(what_it_could_not_tell),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
