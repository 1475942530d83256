/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The order in which a chunk reaches a vault's LUN.
 */
#include "config.h"
#include "unit.h"
#include "fake_lun.h"
#include "vault/backends/vault-lun-internal.h"

#define MIB   UINT64_C(1048576)
#define CHUNK (2 * MIB + FAKE_BLOCK)

static void
on_written(void *opaque, const GError *error)
{
    assert_null(error);
    *(bool *) opaque = true;
}

/* The fake LUN carries out the newest command first. */
static void
header_is_sent_last(void **state)
{
    g_autofree uint8_t *memory = g_malloc0(AT_IMAGE + 4 * MIB);
    g_autofree uint8_t *chunk = g_malloc(CHUNK);
    qm_lun *lun = fake_lun_new(memory, AT_IMAGE + 4 * MIB, -1, false, NULL);
    lun_backend b = {.base.key = 1, .reader = lun, .writer = lun};
    const struct iovec iov = {chunk, CHUNK};
    bool written = false;
    qm_store *store;

    for (uint64_t i = 0; i < CHUNK; i++)
        chunk[i] = (uint8_t) (1 + i / MIB);
    assert_true(lun_image(&b.base, 1, true, &store, NULL));
    assert_true(
        store->ops->write(store, 0, &iov, 1, on_written, &written, NULL));
    assert_true(fake_link_service(lun->link, POLLIN));
    assert_int_equal(memory[AT_IMAGE], 1);
    assert_int_equal(memory[AT_IMAGE + MIB], 0);
    while (!written)
        assert_true(fake_link_service(lun->link, POLLIN));
    assert_memory_equal(memory + AT_IMAGE, chunk, CHUNK);
    qm__lun_close(lun);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(header_is_sent_last)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
