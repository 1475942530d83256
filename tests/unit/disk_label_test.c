/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * DAC and SELinux labels are independent, and the administrator's stay.
 */
#include "config.h"
#include "unit.h"
#include "domain/edit/disk-label.h"

#define DOMAIN(label, below)                                                   \
    "<domain>" label "<devices><disk><source file='/a'/><backingStore>"        \
    "<source file='/b'>" below "</source></backingStore>"                      \
    "<target dev='vda'/></disk></devices></domain>"

static void
test_models_are_independent(void **state)
{
    g_autofree char *dac = qm__label_keep(DOMAIN("", ""), "vda", "dac");
    g_autofree char *both = qm__label_keep(dac, "vda", "selinux");
    g_autofree char *selinux = qm__label_release(both, "vda", "dac");

    assert_true(qm__label_is_default(dac, "vda", "selinux", true));
    assert_null(qm__label_keep(both, "vda", "selinux"));
    assert_true(qm__label_is_default(selinux, "vda", "dac", true));
    assert_false(qm__label_is_default(selinux, "vda", "selinux", true));
    assert_null(qm__label_release(selinux, "vda", "dac"));
}

static void
test_labels_of_the_administrator(void **state)
{
    const char *fixed = DOMAIN("<seclabel type='static' model='selinux'/>", "");
    const char *below = DOMAIN("", "<seclabel model='dac' relabel='no'/>");

    assert_false(qm__label_is_default(fixed, "vda", "selinux", false));
    assert_true(qm__label_is_default(fixed, "vda", "dac", true));
    assert_false(qm__label_is_default(below, "vda", "dac", true));
    assert_true(qm__label_is_default(below, "vda", "dac", false));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_models_are_independent),
        cmocka_unit_test(test_labels_of_the_administrator),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
