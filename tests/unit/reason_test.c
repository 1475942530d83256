/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A failure's reason stays complete on its way through the vault's history.
 */
#include "config.h"
#include <string.h>
#include "base/reason.h"
#include "ops/status/history.h"
#include "vault/long-cause.h"
#include "vault_fixture.h"

static void
fits_and_keeps_both_ends(void **state)
{
    static const char *const words[] = {"a", "path/", "\u20ac", " ", ": "};
    g_autoptr(GRand) random = g_rand_new_with_seed(1);
    g_autofree char *example = qm__reason_fit(
        "boot on n1: process exited while connecting to monitor: no such bus",
        48);

    assert_string_equal(example, "boot on n1: ... to monitor: no such bus");
    for (int i = 0; i < 2000; i++) {
        g_autoptr(GString) text = g_string_new("<");
        size_t max = (size_t) g_rand_int_range(random, 16, 200);
        g_autofree char *fitted = NULL;

        for (int n = g_rand_int_range(random, 0, 150); n > 0; n--)
            g_string_append(text,
                            words[g_rand_int_range(random, 0, i % 2 ? 3 : 5)]);
        g_string_append_c(text, '>');
        fitted = qm__reason_fit(text->str, max);
        assert_true(strlen(fitted) <= max);
        assert_true(g_utf8_validate(fitted, -1, NULL));
        assert_true(fitted[0] == '<' && g_str_has_suffix(fitted, ">"));
        if (text->len <= max)
            assert_string_equal(fitted, text->str);
    }
}

static void
names_the_vm(void **state)
{
    static const uint8_t uuid[QM_UUID_LEN] = {0xab};
    g_autofree char *text =
        qm__reason_tidy("domain ab000000-0000-0000-0000-000000000000: exited:\n"
                        "2026-12-21T08:03:57.123456Z qemu: "
                        "/ab000000-0000-0000-0000-000000000000",
                        uuid, "web");

    assert_string_equal(
        text, "VM web: exited: qemu: /ab000000-0000-0000-0000-000000000000");
}

static char *
store_and_read(qm_vault *vault, qm_record *record, const char *cause)
{
    static const qm_node self = {.id = 1, .name = "n1"};
    qm_history entry;

    CHECK_OK(qm__vault_amend(vault, &self, record, cause, &err));
    /* As earlier releases read it. */
    assert_true(qm__vault_history_at(vault, record->sequence, &entry));
    assert_true(g_str_has_prefix(cause, entry.cause));
    CHECK_OK(qm__vault_amend(vault, &self, record, "new domain XML", &err));
    return qm__vault_whole_cause(vault, record->sequence, entry.cause);
}

static void
history_keeps_long_causes(void **state)
{
    static const size_t lengths[] = {10, 100, 102, 200, 352, 353, 5000};
    qm_record record;
    g_autoptr(qm_vault) vault = fixture_acquire(*state, &record);
    g_autofree char *cut = g_strnfill(QM_CAUSE_MAX - 1, 'x');
    g_autofree char *old = qm__vault_whole_cause(vault, record.sequence, cut);

    assert_true(g_str_has_suffix(old, "x..."));
    for (size_t i = 0; i < G_N_ELEMENTS(lengths); i++) {
        g_autofree char *path = g_strnfill(lengths[i], 'p');
        g_autofree char *cause =
            g_strconcat("boot on n1: ", path, ": no such file", NULL);
        g_autofree char *back = store_and_read(vault, &record, cause);

        if (strlen(cause) <= 378)
            assert_string_equal(back, cause);
        assert_true(g_str_has_suffix(back, ": no such file"));
    }
}

static void
failed_boots_are_not_booted(void **state)
{
    static const struct {
        qm_state to;
        uint64_t generation;
        const char *stored, *shown; /* NULL: the same, and not failed */
    } rows[] = {
        {QM_STATE_RUNNING, 1, "booted: VM was off", NULL},
        {QM_STATE_RUNNING, 2, "booted: owner lost", "boot attempted"},
        {QM_STATE_OFF, 2, "boot on n2: no CPU", "boot on n2: no CPU"},
        {QM_STATE_RUNNING, 3, "booted: VM was off", "boot attempted"},
        {QM_STATE_RUNNING, 3, "boot on n3: timeout", "boot on n3: timeout"},
        {QM_STATE_RUNNING, 4, "booted: VM was off", NULL},
    };
    g_autoptr(GArray) items =
        g_array_new(FALSE, FALSE, sizeof(qm_history_item));

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        qm_history_item item = {
            {.to = rows[i].to, .generation = rows[i].generation},
            g_strdup(rows[i].stored),
            false};

        g_strlcpy(item.entry.cause, item.cause, sizeof item.entry.cause);
        g_array_append_val(items, item);
    }
    qm__history_mark_failures(items);
    for (guint i = 0; i < items->len; i++) {
        qm_history_item *item = &g_array_index(items, qm_history_item, i);

        assert_int_equal(item->failed, rows[i].shown != NULL);
        assert_string_equal(item->cause,
                            item->failed ? rows[i].shown : rows[i].stored);
        g_free(item->cause);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fits_and_keeps_both_ends),
        cmocka_unit_test(names_the_vm),
        cmocka_unit_test_setup_teardown(history_keeps_long_causes,
                                        fixture_set_up, fixture_tear_down),
        cmocka_unit_test(failed_boots_are_not_booted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
