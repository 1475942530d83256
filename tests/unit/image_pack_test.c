/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What is packed for the vault comes out as it went in, for who has the secret,
 * and is taken for nothing else.
 */
#include "config.h"
#include <string.h>
#include "image/image-pack.h"
#include "unit.h"
#include "vault/vault-backend.h"

#define MOST (64u << 20)

static const uint8_t vm[QM_UUID_LEN] = {1, 2, 3};
static const uint8_t other_vm[QM_UUID_LEN] = {1, 2, 4};

static GBytes *
flash(size_t length)
{
    uint8_t *data = g_malloc(length);

    memset(data, 0xff, length);
    for (size_t i = 0; i < 30000; i++)
        data[i] = (uint8_t) (i * i >> 3);
    return g_bytes_new_take(data, length);
}

static qm_image_key *
key(const char *secret)
{
    qm_image_key *k = NULL;

    CHECK_OK(qm__image_key_new(secret, &k, &err));
    return k;
}

static void
check(const qm_image_key *k, GBytes *packed, GBytes *data)
{
    g_autoptr(GBytes) back = NULL;

    CHECK_OK(qm__unpack(k, vm, 1, packed, MOST, &back, &err));
    assert_true(g_bytes_equal(back, data));
}

static void
large_flash_fits(void **state)
{
    g_autoptr(GBytes) data = flash(MOST);
    g_autoptr(GBytes) packed = NULL;

    CHECK_OK(qm__pack(NULL, vm, 1, data, &packed, &err));
    assert_true(g_bytes_get_size(packed) < QM_PART_NVRAM_MAX - 64);
    check(NULL, packed, data);
}

static void
who_has_the_secret_reads_it(void **state)
{
    g_autoptr(qm_image_key) ours = key("0123456789abcdef0123456789abcdef");
    g_autoptr(qm_image_key) other = key("0123456789abcdef0123456789abcdee");
    g_autoptr(GBytes) data = flash(540672);
    g_autoptr(GBytes) packed = NULL;
    g_autoptr(GBytes) plain = NULL;
    GBytes *back = NULL;

    CHECK_OK(qm__pack(ours, vm, 1, data, &packed, &err));
    check(ours, packed, data);
    CHECK_FAILS(qm__unpack(NULL, vm, 1, packed, MOST, &back, &err),
                QM_ERROR_KEY);
    CHECK_FAILS(qm__unpack(other, vm, 1, packed, MOST, &back, &err),
                QM_ERROR_KEY);
    CHECK_OK(qm__pack(NULL, vm, 1, data, &plain, &err));
    check(ours, plain, data); /* of the time before there was a secret */
}

static void
nothing_else_is_taken(void **state)
{
    g_autoptr(GBytes) data = flash(40000);
    g_autoptr(GBytes) packed = NULL;
    g_autoptr(GBytes) part = NULL;
    GBytes *back = NULL;
    size_t length;
    const uint8_t *bytes;

    CHECK_OK(qm__pack(NULL, vm, 1, data, &packed, &err));
    CHECK_FAILS(qm__unpack(NULL, vm, 2, packed, MOST, &back, &err),
                QM_ERROR_CORRUPT);
    CHECK_FAILS(qm__unpack(NULL, other_vm, 1, packed, MOST, &back, &err),
                QM_ERROR_MISMATCH);
    CHECK_FAILS(qm__unpack(NULL, vm, 1, packed, 39999, &back, &err),
                QM_ERROR_CORRUPT);
    bytes = g_bytes_get_data(packed, &length);
    for (size_t at = 0; at < length; at += 97) {
        g_autofree uint8_t *copy = g_memdup2(bytes, length);
        g_autoptr(GBytes) damaged = NULL;

        copy[at] ^= 1;
        damaged = g_bytes_new(copy, length);
        assert_false(qm__unpack(NULL, vm, 1, damaged, MOST, &back, NULL));
    }
    part = g_bytes_new(bytes, length - 1);
    CHECK_FAILS(qm__unpack(NULL, vm, 1, part, MOST, &back, &err),
                QM_ERROR_CORRUPT);
}

static void
what_does_not_fit_is_refused(void **state)
{
    uint8_t *noise = g_malloc(2u << 20);
    GBytes *packed = NULL;
    g_autoptr(GBytes) data = NULL;

    for (size_t i = 0; i < 2u << 20; i++)
        noise[i] = (uint8_t) g_random_int();
    data = g_bytes_new_take(noise, 2u << 20);
    CHECK_FAILS(qm__pack(NULL, vm, 1, data, &packed, &err), QM_ERROR_NO_SPACE);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(large_flash_fits),
        cmocka_unit_test(who_has_the_secret_reads_it),
        cmocka_unit_test(nothing_else_is_taken),
        cmocka_unit_test(what_does_not_fit_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
