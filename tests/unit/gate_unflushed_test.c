/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What the gate keeps until it is flushed, and writes again.
 */
#include "config.h"
#include "gate_fixture.h"

#define LARGE (1024 * 1024u)

static qm_scsi_status loss;

qm_scsi_status __wrap_qm__lun_loss(const qm_lun *lun);
void __wrap_qm__lun_set_loss(qm_lun *lun, const qm_scsi_status *status);

qm_scsi_status
__wrap_qm__lun_loss(const qm_lun *lun)
{
    return loss;
}

void
__wrap_qm__lun_set_loss(qm_lun *lun, const qm_scsi_status *status)
{
    loss = *status;
}

static void
begin_cached(fixture *f)
{
    begin(f, QM_GATE_OPEN);
    f->g->info.cached = true;
    loss = (qm_scsi_status){.result = QM_SCSI_GOOD};
}

static void
write_block(fixture *f, uint64_t cookie, uint64_t offset)
{
    ask(f, NBD_CMD_WRITE, cookie, offset, 4096, false);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(f, cookie, NBD_OK, 0);
}

/* As after a reconnect. */
static void
taken_again(fixture *f)
{
    f->g->lost = false;
    unflushed_repeat(f->g);
    queue_pump(f->g);
}

static void
expect_write(int byte, uint64_t offset)
{
    sent s = take();

    assert_int_equal(s.op, QM_LUN_WRITE);
    assert_int_equal(s.byte, byte);
    assert_int_equal(s.offset, offset);
    end(s, QM_SCSI_GOOD, 0, 0);
}

/* --- tests --- */

/* A flush says nothing of what was written while it was under way. */
static void
kept_until_a_later_flush(void **state)
{
    fixture f;
    sent flush;

    begin_cached(&f);
    write_block(&f, 1, 0);
    ask(&f, NBD_CMD_FLUSH, 2, 0, 0, false);
    flush = take();
    write_block(&f, 3, 4096);
    assert_int_equal(f.g->unflushed.bytes, 8192);
    end(flush, QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 2, NBD_OK, 0);
    assert_int_equal(f.g->unflushed.bytes, 4096);
    taken_again(&f);
    expect_write(3, 4096);
    assert_int_equal(commands->len, 0);
    finish(&f);
    begin(&f, QM_GATE_OPEN); /* a target without a cache */
    write_block(&f, 1, 0);
    assert_int_equal(f.g->unflushed.bytes, 0);
    finish(&f);
}

/* Where writes overlap the newest has to be the last; others wait for all. */
static void
written_again_in_order(void **state)
{
    fixture f;
    sent read;

    begin_cached(&f);
    write_block(&f, 1, 0);
    write_block(&f, 2, 8192);
    write_block(&f, 3, 0);
    write_block(&f, 4, 4096);
    f.g->lost = true;
    ask(&f, NBD_CMD_READ, 5, 0, 512, false);
    taken_again(&f);
    assert_int_equal(commands->len, 2);
    expect_write(1, 0);
    expect_write(2, 8192);
    assert_int_equal(commands->len, 2);
    expect_write(3, 0);
    assert_false(unflushed_tend(f.g));
    expect_write(4, 4096);
    assert_int_equal(commands->len, 0);
    assert_true(unflushed_tend(f.g));
    queue_pump(f.g);
    read = take();
    assert_int_equal(read.op, QM_LUN_READ);
    end(read, QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 5, NBD_OK, 512);
    finish(&f);
}

/* Left out, an older write would come back over the zeroes. */
static void
without_data_too(void **state)
{
    static const struct {
        nbd_command command;
        qm_lun_op op;
    } cases[] = {{NBD_CMD_WRITE_ZEROES, QM_LUN_ZERO},
                 {NBD_CMD_TRIM, QM_LUN_UNMAP}};

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        fixture f;
        sent s;

        begin_cached(&f);
        write_block(&f, 1, 4096);
        ask(&f, cases[i].command, 2, 0, 65536, false);
        end(take(), QM_SCSI_GOOD, 0, 0);
        expect_reply(&f, 2, NBD_OK, 0);
        write_block(&f, 3, 8192);
        taken_again(&f);
        assert_int_equal(commands->len, 1);
        expect_write(1, 4096);
        s = take();
        assert_int_equal(commands->len, 0);
        assert_int_equal(s.op, cases[i].op);
        assert_int_equal(s.length, 65536);
        end(s, QM_SCSI_GOOD, 0, 0);
        expect_write(3, 8192);
        assert_true(unflushed_tend(f.g));
        ask(&f, NBD_CMD_FLUSH, 4, 0, 0, false);
        end(take(), QM_SCSI_GOOD, 0, 0);
        assert_int_equal(f.g->unflushed.bytes, 0);
        finish(&f);
    }
}

/* Lost in the middle: all of it again. */
static void
begun_anew_after_another_loss(void **state)
{
    fixture f;

    begin_cached(&f);
    write_block(&f, 1, 0);
    write_block(&f, 2, 0);
    taken_again(&f);
    expect_write(1, 0);
    end(take(), QM_SCSI_LOST, 0, 0);
    assert_true(f.g->lost);
    assert_false(unflushed_tend(f.g));
    taken_again(&f);
    expect_write(1, 0);
    expect_write(2, 0);
    assert_true(unflushed_tend(f.g));
    finish(&f);
}

static void
a_failed_flush_is_repaired_once(void **state)
{
    fixture f;

    begin_cached(&f);
    write_block(&f, 1, 0);
    ask(&f, NBD_CMD_FLUSH, 2, 0, 0, false);
    end(take(), QM_SCSI_ERROR, 3, 0x0C02);
    assert_true(f.g->lost);
    expect_silence(&f);
    taken_again(&f);
    expect_write(1, 0);
    assert_true(unflushed_tend(f.g));
    queue_pump(f.g);
    assert_int_equal(g_array_index(commands, sent, 0).op, QM_LUN_FLUSH);
    end(take(), QM_SCSI_ERROR, 3, 0x0C02);
    expect_reply(&f, 2, NBD_EIO, 0);
    /* QEMU repeats the flush, which must not succeed without the write. */
    assert_int_equal(loss.ascq, 0x0C02);
    ask(&f, NBD_CMD_FLUSH, 3, 0, 0, false);
    end(take(), loss.result, loss.key, loss.ascq); /* as the LUN does */
    expect_silence(&f);
    taken_again(&f);
    expect_write(1, 0);
    finish(&f);
}

/* A guest that never flushes: the gate does, and keeps the data for as long as
 * that fails. */
static void
much_is_flushed(void **state)
{
    fixture f;

    begin_cached(&f);
    f.g->info.max_transfer = LARGE;
    for (uint64_t i = 1; i <= 16; i++) {
        assert_false(unflushed_tend(f.g));
        assert_int_equal(commands->len, 0);
        ask(&f, NBD_CMD_WRITE, i, 0, LARGE, false);
        end(take(), QM_SCSI_GOOD, 0, 0);
        expect_reply(&f, i, NBD_OK, 0);
    }
    (void) unflushed_tend(f.g);
    assert_int_equal(g_array_index(commands, sent, 0).op, QM_LUN_FLUSH);
    end(take(), QM_SCSI_ERROR, 3, 0x0C02);
    assert_true(f.g->lost);
    taken_again(&f);
    for (int i = 1; i <= 16; i++)
        expect_write(i, 0);
    assert_true(unflushed_tend(f.g));
    end(take(), QM_SCSI_ERROR, 3, 0x0C02);
    assert_int_equal(f.g->unflushed.bytes, 16 * LARGE);
    assert_false(unflushed_tend(f.g));
    assert_int_equal(commands->len, 0);
    ask(&f, NBD_CMD_FLUSH, 34, 0, 0, false);
    end(take(), loss.result, loss.key, loss.ascq); /* as the LUN does */
    loss = (qm_scsi_status){.result = QM_SCSI_GOOD};
    taken_again(&f);
    for (int i = 1; i <= 16; i++)
        expect_write(i, 0);
    assert_true(unflushed_tend(f.g));
    queue_pump(f.g);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 34, NBD_OK, 0);
    assert_int_equal(f.g->unflushed.bytes, 0);
    finish(&f);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kept_until_a_later_flush),
        cmocka_unit_test(written_again_in_order),
        cmocka_unit_test(without_data_too),
        cmocka_unit_test(begun_anew_after_another_loss),
        cmocka_unit_test(a_failed_flush_is_repaired_once),
        cmocka_unit_test(much_is_flushed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
