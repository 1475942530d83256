/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Who takes part, as Pacemaker 2 and 3 write it down.
 */
#include "config.h"
#include "unit.h"
#include "models.h"

static void
both_spellings(void **state)
{
    static const struct {
        const char *attributes;
        bool online;
    } cases[] = {
        /* until 2.1.6 */
        {"in_ccm='true' crmd='online'", true},
        {"in_ccm='true' crmd='offline'", false},
        {"in_ccm='false' crmd='online'", false},
        {"in_ccm='false' crmd='offline'", false},
        /* since 2.1.7; 1: a node that leaves in order */
        {"in_ccm='1766435841' crmd='1766435842'", true},
        {"in_ccm='1' crmd='1766435842'", true},
        {"in_ccm='1766435841' crmd='0'", false},
        {"in_ccm='0' crmd='0'", false},
        /* the coordinator has changed in between */
        {"in_ccm='true' crmd='1766435842'", true},
        {"in_ccm='1766435841' crmd='online'", true},
        {"in_ccm='1766435841' crmd='offline'", false},
        /* only attributes of it are known yet */
        {"", false},
        {"in_ccm='true'", false},
        {"crmd='online'", false},
        {"in_ccm='-1' crmd='1766435842'", false},
        {"in_ccm='' crmd=''", false},
        {"in_ccm='12x' crmd='soon'", false},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *text =
            g_strdup_printf("<node_state uname='n1' %s/>", cases[i].attributes);

        if (cib_of(text)->states->online != cases[i].online)
            fail_msg("%s", cases[i].attributes);
    }
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_spellings),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
