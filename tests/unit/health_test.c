/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Which missed health checks count, what is kept of them, and for how long. */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <glib.h>
#include <glib/gstdio.h>
#include "virt/health.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "unit.h"

#define GRACE (100 * QM_S)

static const uint8_t vm[QM_UUID_LEN] = {1, 2, 3, 4, 5, 6, 7, 8,
                                        9, 8, 7, 6, 5, 4, 3, 2};

/* g: good answer, m: miss; what each is worth: G good, E early, M counts,
 * F failed.  Ten seconds between two checks. */
static void
test_sequences(void **state)
{
    static const struct {
        unsigned limit;
        const char *checks, *worth;
    } rows[] = {
        {3, "ggg", "GGG"},
        {3, "gmmgmmgmm", "GMMGMMGMM"},
        {3, "gmmm", "GMMF"},
        {3, "gmmmmg", "GMMFFG"},
        {3, "gmmmgmm", "GMMFGMM"},
        {1, "gm", "GF"},
        {3, "mmmg", "EEEG"},
        {3, "mmmgmmm", "EEEGMMF"},
        /* The grace is over 100 s after the first check. */
        {2, "mmmmmmmmmmmmm", "EEEEEEEEEEMFF"},
    };
    static const char names[] = {'G', 'E', 'M', 'F'};

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        qm_health h = {.generation = 1};
        char worth[32] = "";
        uint64_t misses = 0;

        for (size_t n = 0; rows[i].checks[n] != '\0'; n++) {
            bool good = rows[i].checks[n] == 'g';

            worth[n] = names[qm__health_step(
                &h, good, (int64_t) (1 + n * 10) * QM_S, GRACE, rows[i].limit)];
            misses += !good;
            assert_int_equal(h.misses, misses);
            assert_int_equal(h.failed, worth[n] == 'F');
        }
        assert_string_equal(worth, rows[i].worth);
    }
}

static void
test_no_grace(void **state)
{
    qm_health h = {0};

    assert_int_equal(qm__health_step(&h, false, QM_S, 0, 2), QM_HEALTH_MISS);
    assert_int_equal(qm__health_step(&h, false, QM_S, 0, 2), QM_HEALTH_FAILED);
}

/* With health_check.  g: passed, c: the command fails, m: no answer, x: no
 * agent, r: no agent after a reset. */
static void
test_policies(void **state)
{
    static const struct {
        bool restart;
        const char *checks, *worth;
    } rows[] = {
        {false, "gmmmmg", "GMMMMG"},
        {true, "gmmmg", "GMFFG"},
        {true, "gcc", "GMF"},
        /* It has never answered. */
        {true, "xxxxxxxx", "EEEEEEEE"},
        {true, "mmmmmmmm", "EEEEMMMM"},
        {true, "cccccc", "EEEEMF"},
        /* It has stopped its agent, and reboots or does not. */
        {true, "gxxxxg", "GMMMMG"},
        {true, "gxxxxx", "GMMMMF"},
        {true, "gxrxxxxxxx", "GMEEEEEEEE"},
        {true, "gmrgmm", "GMEGMF"},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        const qm_health_policy policy = {40 * QM_S, 2, rows[i].restart};
        qm_health h = {.generation = 1};
        char worth[32] = "";
        int64_t reset = 0;

        for (size_t n = 0; rows[i].checks[n] != '\0'; n++) {
            int64_t now = (int64_t) (1 + n * 10) * QM_S;
            char c = rows[i].checks[n];

            reset = c == 'r' ? now - QM_S : reset;
            worth[n] =
                "GEMF"[qm__health_assess(&h,
                                         c == 'g'   ? QM_CHECK_PASSED
                                         : c == 'c' ? QM_CHECK_COMMAND_FAILED
                                         : c == 'm' ? QM_CHECK_NO_ANSWER
                                                    : QM_CHECK_NO_AGENT,
                                         now, reset, &policy)];
            assert_int_equal(h.failed, worth[n] == 'F');
        }
        assert_string_equal(worth, rows[i].worth);
    }
}

static void
test_good_expires(void **state)
{
    qm_health h = {.checked = QM_GUEST_GOOD, .checked_until = 100};

    assert_int_equal(qm__health_current(&h, 99), QM_GUEST_GOOD);
    assert_int_equal(qm__health_current(&h, 100), QM_GUEST_UNKNOWN);
    h.crash = QM_GUEST_HALTED;
    assert_int_equal(qm__health_current(&h, 99), QM_GUEST_HALTED);
}

static void
test_note_of_an_earlier_release(void **state)
{
    qm_health h;

    CHECK_OK(qm__runtime_prepare(vm, &err));
    CHECK_OK(qm__note_write(vm, "health", "7 1 1 1 3 9 0 0 0 0 0\n", &err));
    qm__health_read(vm, 7, &h);
    assert_true(h.failed);
    assert_int_equal(qm__health_current(&h, 1), QM_GUEST_UNKNOWN);
    CHECK_OK(qm__note_write(vm, "health", "7 1 1 0 0 9 99 0 5 0 0\n", &err));
    qm__health_read(vm, 7, &h);
    assert_int_equal(qm__health_current(&h, 1), QM_GUEST_UNKNOWN);
}

static void
test_report(void **state)
{
    const int64_t now = 1000000 * QM_S, late = now + 121 * QM_S;
    g_autoptr(GString) entries = g_string_new(NULL);
    g_autofree char *report = NULL;

    qm__health_report_add(entries, "old-web", 7, QM_GUEST_WATCHDOG);
    qm__health_report_add(entries, "db", 71, QM_GUEST_GOOD);
    qm__health_report_add_waiting(entries, "mail");
    qm__health_report_add(entries, "web", 7, QM_GUEST_GOOD);
    report = qm__health_report_format(entries->str, now);
    assert_int_equal(qm__health_report_find(report, "web", 7, now),
                     QM_GUEST_GOOD);
    assert_int_equal(qm__health_report_find(report, "old-web", 7, now),
                     QM_GUEST_WATCHDOG);
    assert_int_equal(qm__health_report_find(report, "web", 8, now),
                     QM_GUEST_UNKNOWN);
    assert_int_equal(qm__health_report_find(report, "db", 7, now),
                     QM_GUEST_UNKNOWN);
    assert_int_equal(qm__health_report_find(report, "web", 7, late),
                     QM_GUEST_UNKNOWN);
    assert_int_equal(qm__health_report_find(NULL, "web", 7, now),
                     QM_GUEST_UNKNOWN);
    assert_true(qm__health_report_awaits_storage(report, "mail", now));
    assert_false(qm__health_report_awaits_storage(report, "mail", late));
    assert_false(qm__health_report_awaits_storage(report, "web", now));
}

static void
test_note(void **state)
{
    qm_health h, written = {.generation = 7,
                            .since = 12345678901,
                            .answered = true,
                            .failed = true,
                            .row = 4,
                            .misses = 9};
    g_autofree char *path = qm__vm_path(vm, "health");
    GStatBuf st;

    qm__health_read(vm, 7, &h);
    assert_int_equal(h.generation, 7);
    assert_int_equal(h.since, 0);
    assert_int_equal(h.misses, 0);
    CHECK_OK(qm__runtime_prepare(vm, &err));
    CHECK_OK(qm__health_write(vm, &written, &err));
    assert_int_equal(g_stat(path, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0600);
    qm__health_read(vm, 7, &h);
    assert_int_equal(h.since, written.since);
    assert_true(h.answered && h.failed);
    assert_int_equal(h.row, 4);
    assert_int_equal(h.misses, 9);
    /* Started or moved since: only the sum of this boot is left. */
    qm__health_read(vm, 8, &h);
    assert_int_equal(h.generation, 8);
    assert_int_equal(h.since, 0);
    assert_false(h.answered || h.failed);
    assert_int_equal(h.row, 0);
    assert_int_equal(h.misses, 9);
    assert_true(g_file_set_contents(path, "7 rubbish", -1, NULL));
    qm__health_read(vm, 7, &h);
    assert_int_equal(h.generation, 7);
    assert_false(h.failed);
    assert_int_equal(h.misses, 0);
}

static int
setup(void **state)
{
    char *dir = g_dir_make_tmp("qm-health-XXXXXX", NULL);

    if (dir == NULL)
        return -1;
    *state = dir;
    g_autofree char *run = g_build_filename(dir, "run", NULL);
    return g_setenv("QM_RUN_DIR", run, TRUE) ? 0 : -1;
}

static int
teardown(void **state)
{
    g_autofree char *command = g_strdup_printf("rm -rf '%s'", (char *) *state);

    g_free(*state);
    return system(command);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sequences),
        cmocka_unit_test(test_no_grace),
        cmocka_unit_test(test_note),
        cmocka_unit_test(test_policies),
        cmocka_unit_test(test_good_expires),
        cmocka_unit_test(test_note_of_an_earlier_release),
        cmocka_unit_test(test_report),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
