/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig send: qcow2 headers that qemu-img does not make.
 */
#include "config.h"
#include <string.h>
#include "disk/image-header.h"
#include "unit.h"

/* Version 3, clusters of 512 bytes, and the raw backing file "b". */
/* clang-format off */
static const uint8_t valid[512] = {
    'Q', 'F', 'I', 0xfb, [7] = 3, [15] = 128, [19] = 1, [23] = 9, [103] = 104,
    0xe2, 0x79, 0x2a, 0xca, 0, 0, 0, 3, 'r', 'a', 'w', [128] = 'b'};
/* clang-format on */

static void
test_unsupported(void **state)
{
    static const struct {
        size_t at;
        uint8_t value;
        const char *reason;
    } cases[] = {
        {7, 4, "version"},          {8, 0xff, "damaged"},
        {16, 0xff, "damaged"},      {23, 64, "damaged"},
        {35, 1, "other than LUKS"}, {79, 2, "corrupt"},
        {79, 4, "data file"},       {79, 0x20, "feature"},
        {87, 2, "feature"},         {95, 4, "feature"},
        {100, 0xff, "damaged"},     {104, 1, "extension"},
        {108, 0xff, "damaged"},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_auto(qm_qcow2_header) h = {0};
        uint8_t data[sizeof valid];

        memcpy(data, valid, sizeof data);
        data[cases[i].at] = cases[i].value;
        qm__qcow2_parse(data, sizeof data, &h);
        assert_non_null(h.unsupported);
        assert_non_null(strstr(h.unsupported, cases[i].reason));
    }
}

static void
test_set_backing(void **state)
{
    g_autofree char *too_long = g_strnfill(sizeof valid - 128, 'x');
    g_auto(qm_qcow2_header) h = {0};
    uint8_t data[2 * sizeof valid] = {0};

    memcpy(data, valid, sizeof valid);
    assert_false(qm__qcow2_set_backing(data, sizeof data, too_long));
    assert_true(qm__qcow2_set_backing(data, sizeof data, "/pool/base"));
    qm__qcow2_parse(data, sizeof data, &h);
    assert_null(h.unsupported);
    assert_string_equal(h.backing, "/pool/base");
    assert_string_equal(h.backing_format, "raw");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unsupported),
        cmocka_unit_test(test_set_backing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
