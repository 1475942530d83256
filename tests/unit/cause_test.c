/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Texts and facts that earlier releases have stored stay understood. */
#include "config.h"
#include "base/cause.h"
#include "rating/facts.h"
#include "unit.h"

static void
stored_causes(void **state)
{
    static const struct {
        const char *text;
        qm_cause in_record, in_exit;
    } rows[] = {
        {"powered off", QM_CAUSE_POWERED_OFF, QM_CAUSE_OTHER},
        {"restore on n2: no bridge br0", QM_CAUSE_RESTORE_FAILED,
         QM_CAUSE_OTHER},
        {"boot on n2: it was powered off", QM_CAUSE_BOOT_FAILED,
         QM_CAUSE_OTHER},
        {"web: n1 may still run it: it is in the cluster", QM_CAUSE_OTHER,
         QM_CAUSE_OWNER_ALIVE},
        {"the guest shut down", QM_CAUSE_OTHER, QM_CAUSE_OTHER},
        {"cold boot on n2", QM_CAUSE_OTHER, QM_CAUSE_OTHER},
        {"", QM_CAUSE_OTHER, QM_CAUSE_OTHER},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        assert_int_equal(qm__cause_of_record(rows[i].text), rows[i].in_record);
        assert_int_equal(qm__cause_of_exit(rows[i].text), rows[i].in_exit);
    }
}

/* Earlier releases search for exactly these. */
static void
written_causes(void **state)
{
    assert_string_equal(qm__cause_text(QM_CAUSE_POWERED_OFF), "powered off");
    assert_string_equal(qm__cause_text(QM_CAUSE_RESTORE_FAILED), "restore on ");
    assert_string_equal(qm__cause_text(QM_CAUSE_BOOT_FAILED), "boot on ");
    assert_string_equal(qm__cause_text(QM_CAUSE_OWNER_ALIVE),
                        "may still run it");
}

/* 0.5.0 recognizes a current node by them. */
static void
features(void **state)
{
    const qm_node_facts facts = {0};
    g_autofree char *text = qm__facts_to_json(&facts);

    assert_true(g_str_has_suffix(text,
                                 "\"yields\":1,\"vhost\":1,\"reserves\":1,"
                                 "\"direct\":1,\"lenient\":1,\"idle\":1,"
                                 "\"timers\":1,\"schedule\":1,\"loss\":1}"));
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(stored_causes),
        cmocka_unit_test(written_causes),
        cmocka_unit_test(features),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
