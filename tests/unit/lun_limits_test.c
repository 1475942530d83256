/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What LUNs say of their blocks, as different targets say it.
 */
#include "config.h"
#include <string.h>
#include "unit.h"
#include "storage/scsi/lun-internal.h"

#define MIB UINT64_C(1048576)

typedef struct {
    uint8_t capacity[32], limits[64], provisioning[8];
    qm_lun_page pages[3];
    qm_lun_info info;
} lun;

static void
begin(lun *l, uint32_t block)
{
    *l = (lun){.info = {.block_size = block}};
    l->pages[0] = (qm_lun_page){l->capacity, sizeof l->capacity};
    l->pages[1] = (qm_lun_page){l->limits, sizeof l->limits};
    l->pages[2] = (qm_lun_page){l->provisioning, sizeof l->provisioning};
}

static const qm_lun_info *
take(lun *l)
{
    qm__lun_take_limits(&l->info, MIB, &l->pages[0], &l->pages[1],
                        &l->pages[2]);
    return &l->info;
}

/* No limits at all, and none is divided by. */
static void
thick(void **state)
{
    const qm_lun_info *info;
    lun l;

    begin(&l, 512);
    info = take(&l);
    assert_int_equal(info->max_transfer, MIB);
    assert_int_equal(info->best_size, 512);
    assert_false(info->thin.unmap || info->thin.zero);
    assert_int_equal(info->thin.same_max, 0);
    l.pages[1] = l.pages[2] = (qm_lun_page){0};
    info = take(&l);
    assert_int_equal(info->max_transfer, MIB);
    assert_false(info->thin.unmap);
}

static void
tgt(void **state)
{
    const qm_lun_info *info;
    lun l;

    begin(&l, 512);
    l.capacity[14] = 0xc0;
    memset(l.limits + 20, 0xff, 8);
    l.provisioning[5] = 0xe4;
    info = take(&l);
    assert_true(info->thin.unmap && info->thin.zero && !info->thin.by_same);
    assert_int_equal(info->thin.unmap_max, 1024 * MIB);
    assert_int_equal(info->thin.same_max, 0);
}

/* LIO on a disk whose blocks are 4096 bytes behind 512. */
static void
lio(void **state)
{
    const qm_lun_info *info;
    lun l;

    begin(&l, 512);
    l.capacity[13] = 3;
    l.capacity[14] = 0x80;
    qm__put_be32(l.limits + 8, 1024);
    qm__put_be32(l.limits + 20, 8192);
    qm__put_be32(l.limits + 24, 1);
    qm__put_be32(l.limits + 28, 128);
    qm__put_be32(l.limits + 32, UINT32_C(0x80000008));
    qm__put_be64(l.limits + 36, 4096);
    l.provisioning[5] = 0xe0;
    info = take(&l);
    assert_int_equal(info->max_transfer, 1024 * 512);
    assert_int_equal(info->best_size, 4096);
    l.limits[7] = 128; /* a transfer granularity of 64 KiB */
    info = take(&l);
    assert_int_equal(info->best_size, 65536);
    assert_int_equal(info->physical, 4096);
    assert_true(info->thin.unmap);
    assert_false(info->thin.zero); /* LBPRZ is not there */
    assert_int_equal(info->thin.unmap_max, 4 * MIB);
    assert_int_equal(info->thin.same_max, 2 * MIB);
    assert_int_equal(info->thin.unit, 65536);
    assert_int_equal(info->thin.unit_at, 4096);
}

static void
old_and_odd(void **state)
{
    const qm_lun_info *info;
    lun l;

    begin(&l, 4096); /* before the page B2: a limit tells */
    l.capacity[14] = 0x80;
    l.pages[2] = (qm_lun_page){0};
    qm__put_be32(l.limits + 20, 1);
    info = take(&l);
    assert_true(info->thin.unmap && !info->thin.by_same);
    assert_int_equal(info->thin.unmap_max, 4096);
    qm__put_be32(l.limits + 20, 0);
    info = take(&l);
    assert_true(info->thin.unmap && info->thin.by_same);
    begin(&l, 65536); /* nonsense, and as large as it gets */
    memset(l.capacity, 0xff, sizeof l.capacity);
    memset(l.limits, 0xff, sizeof l.limits);
    memset(l.provisioning, 0xff, sizeof l.provisioning);
    info = take(&l);
    assert_int_equal(info->max_transfer, MIB);
    assert_int_equal(info->best_size, 65536);
    assert_int_equal(info->thin.unit, 0);
    assert_int_equal(info->thin.same_max, 1024 * MIB);
    assert_int_equal(info->thin.unmap_max, 1024 * MIB);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(thick),
        cmocka_unit_test(tgt),
        cmocka_unit_test(lio),
        cmocka_unit_test(old_and_odd),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
