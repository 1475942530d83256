/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which of several sets in a CIB gives a value.
 */
#include "config.h"
#include "unit.h"
#include "models.h"

#define PAIR(value) "<nvpair id='" value "' name='x' value='" value "'/>"
#define PROPERTIES(attributes, body)                                           \
    "<cluster_property_set " attributes ">" body "</cluster_property_set>"
#define META(attributes, body)                                                 \
    "<meta_attributes " attributes ">" body "</meta_attributes>"

static qm_cib *
parse(const char *section, const char *first, const char *second)
{
    g_autofree char *text = g_strdup_printf(
        "<cib><%s>%s%s</%s>" META("id='shared' score='9'", PAIR("c")) "</cib>",
        section, first, second, section);

    return cib_of(text);
}

static void
bootstrap_options_beat_any_score(void **state)
{
    const qm_cib *cib =
        parse("crm_config", PROPERTIES("score='INFINITY'", PAIR("a")),
              PROPERTIES("id='cib-bootstrap-options'", PAIR("b")));
    const char *value = qm__cib_property(cib, "x");

    assert_string_equal(value, "b");
}

static void
sets_are_ordered_by_score(void **state)
{
    static const char *const cases[][3] = {
        {META("", PAIR("a")), META("", PAIR("b")), "a"},
        {META("", PAIR("a")), META("score='1'", PAIR("b")), "b"},
        {META("score='-INFINITY'", PAIR("a")), META("", ""), "a"},
        {META("score='5'", "<rule/>" PAIR("a")), META("", PAIR("b")), "b"},
        {META("score='5'", PAIR("a")), META("id-ref='shared'", ""), "c"},
        {META("id-ref='none'", ""), META("", "<nvpair id-ref='c'/>"), "c"},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        const qm_cib *cib = parse("rsc_defaults", cases[i][0], cases[i][1]);
        const char *fallback = qm__attr_unconditional(cib->rsc_defaults, "x");
        const char *own = qm__attr(cib->rsc_defaults, "x");

        assert_string_equal(fallback, cases[i][2]);
        assert_string_equal(own, cases[i][2]);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bootstrap_options_beat_any_score),
        cmocka_unit_test(sets_are_ordered_by_score),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
