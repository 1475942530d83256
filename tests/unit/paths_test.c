/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Which ways there are to a target, and which one it prefers. */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "unit.h"
#include "storage/scsi/alua.h"
#include "storage/iscsi/portals.h"
#include "storage/iscsi/ways.h"

#define IQN "iqn.2026-01.org.example:t"

/* --- ALUA ---------------------------------------------------------------- */

static void
the_group_is_found_among_designators(void **state)
{
    static const uint8_t page[] = {
        0,    0x83, 0, 24,                       /* header */
        0x61, 0x93, 0, 4,  0,   0,   0,    1,    /* relative port 1 */
        0x61, 0x95, 0, 4,  0,   0,   0x12, 0x34, /* port group */
        0x01, 0x00, 0, 4,  'a', 'b', 'c',  'd'};

    assert_int_equal(qm__alua_group(page, sizeof page), 0x1234);
    assert_int_equal(qm__alua_group(page, 19), -1); /* cut in it */
    assert_int_equal(qm__alua_group(page, 3), -1);
    assert_int_equal(qm__alua_group((const uint8_t[]){0, 0x80, 0, 0}, 4), -1);
}

/* Two groups, 1 and 2, with a port each. */
static bool
prefers(uint8_t first, uint8_t second, int ours)
{
    const uint8_t answer[] = {0,      0, 0, 24, /* bytes that follow */
                              first,  0, 0, 1,  0, 0, 0, 1, 0, 0, 0, 1,
                              second, 0, 0, 2,  0, 0, 0, 1, 0, 0, 0, 2};

    return qm__alua_prefers_other(answer, sizeof answer, ours);
}

static void
a_better_group_is_preferred(void **state)
{
    static const struct {
        uint8_t first, second; /* state, 0x80: preferred */
        bool from_first, from_second;
    } cases[] = {
        {0x00, 0x00, false, false}, {0x00, 0x01, false, true},
        {0x02, 0x01, true, false},  {0x80, 0x00, false, true},
        {0x00, 0x81, false, true},  {0x03, 0x0f, false, false},
        {0x0e, 0x02, false, false},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        assert_int_equal(prefers(cases[i].first, cases[i].second, 1),
                         cases[i].from_first);
        assert_int_equal(prefers(cases[i].first, cases[i].second, 2),
                         cases[i].from_second);
    }
    assert_false(prefers(0, 1, 3)); /* no such group: nothing is known */
}

static void
nonsense_prefers_nothing(void **state)
{
    static const uint8_t endless[] = {0xff, 0xff, 0xff, 0xff, 1, 0, 0, 1,
                                      0,    0,    0,    0xff, 0, 0, 0, 1};

    assert_false(qm__alua_prefers_other(endless, sizeof endless, 1));
    assert_false(qm__alua_prefers_other(endless, 3, 1));
    assert_false(qm__alua_prefers_other(endless, 0, 1));
}

/* --- portals ------------------------------------------------------------- */

static void
addresses_that_mean_nothing_here_are_left_out(void **state)
{
    assert_true(qm__portal_is_usable("10.0.0.5:3260", "san:3260"));
    assert_true(qm__portal_is_usable("[fd00::5]:3260", "san:3260"));
    assert_false(qm__portal_is_usable("0.0.0.0:3260", "san:3260"));
    assert_false(qm__portal_is_usable("[::]:3260", "san:3260"));
    assert_false(qm__portal_is_usable("[FE80::1]:3260", "san:3260"));
    assert_false(qm__portal_is_usable("127.0.0.1:3260", "san:3260"));
    assert_true(qm__portal_is_usable("127.0.0.2:3260", "127.0.0.1:3260"));
    assert_false(qm__portal_is_usable("", "san:3260"));
}

static void
what_was_named_comes_first(void **state)
{
    g_autofree char *dir = g_dir_make_tmp("paths-XXXXXX", NULL);
    g_autofree char *portals = g_build_filename(dir, "portals", NULL);
    g_autofree char *hash = g_compute_checksum_for_string(
        G_CHECKSUM_SHA1, "10.0.0.5:3260/" IQN, -1);
    g_autofree char *file = g_build_filename(portals, hash, NULL);
    g_autoptr(qm_url) one = NULL;
    g_autoptr(qm_url) two = NULL;
    g_autoptr(qm_url) old = NULL;
    g_auto(GStrv) known = NULL;
    g_auto(GStrv) named = NULL;
    g_auto(GStrv) alone = NULL;

    g_setenv("QM_STATE_DIR", dir, TRUE);
    assert_int_equal(g_mkdir_with_parents(portals, 0755), 0);
    assert_true(
        g_file_set_contents(file, "10.0.1.5:3260\n10.0.0.5:3260\n", -1, NULL));
    CHECK_OK(qm_url_parse("iscsi://10.0.0.5/" IQN "/1", &one, &err));
    known = qm__portals(one);
    assert_int_equal(g_strv_length(known), 2);
    assert_string_equal(known[0], "10.0.0.5:3260");
    assert_string_equal(known[1], "10.0.1.5:3260");
    /* Who names several means these. */
    CHECK_OK(qm_url_parse("iscsi://10.0.0.5,10.0.2.5/" IQN "/1", &two, &err));
    named = qm__portals(two);
    assert_int_equal(g_strv_length(named), 2);
    assert_string_equal(named[1], "10.0.2.5:3260");
    /* The same name at another address may be other storage. */
    CHECK_OK(qm_url_parse("iscsi://10.0.9.5/" IQN "/1", &old, &err));
    alone = qm__portals(old);
    assert_int_equal(g_strv_length(alone), 1);
    (void) unlink(file);
    (void) rmdir(portals);
    (void) rmdir(dir);
}

static void
the_way_that_failed_is_the_last(void **state)
{
    g_auto(GStrv) portals =
        g_strsplit("10.0.0.5:3260,1 [fd00::5]:3260 10.0.0.5", " ", -1);
    g_auto(GStrv) bad = g_strsplit(":3260", " ", -1);
    g_autoptr(GPtrArray) ways = NULL;

    CHECK_OK(qm__ways_find(portals, "10.0.0.5:3260", INT64_MAX, &ways, &err));
    assert_int_equal(ways->len, 2);
    assert_string_equal(ways->pdata[0], "[fd00::5]:3260");
    assert_string_equal(ways->pdata[1], "10.0.0.5:3260");
    CHECK_FAILS(qm__ways_find(bad, NULL, INT64_MAX, &ways, &err),
                QM_ERROR_INVALID);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_group_is_found_among_designators),
        cmocka_unit_test(a_better_group_is_preferred),
        cmocka_unit_test(nonsense_prefers_nothing),
        cmocka_unit_test(addresses_that_mean_nothing_here_are_left_out),
        cmocka_unit_test(what_was_named_comes_first),
        cmocka_unit_test(the_way_that_failed_is_the_last),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
