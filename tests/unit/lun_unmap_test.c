/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Blocks given back and zeroed, on a link whose answers the test gives: into
 * which commands they are cut, and that none of them follows a command whose
 * answer is not here.  Commands that a target puts off, or does not carry out.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "unit.h"
#include "storage/scsi/lun-internal.h"

#define MIB UINT64_C(1048576)

static GPtrArray *out; /* qm_link_command, in the order in which they left */
static int ended[QM_SCSI_ERROR + 1];
static uint8_t data[4096];

static bool
link_submit(qm_link *link, qm_link_command *c)
{
    g_ptr_array_add(out, c);
    return true;
}

static void
link_forget(qm_link_command *c)
{
}

static short
link_events(const qm_link *link)
{
    return POLLIN;
}

static bool
link_service(qm_link *link, short revents)
{
    return true;
}

static void
link_free(qm_link *link)
{
}

static const qm_link_ops ops = {.submit = link_submit,
                                .forget = link_forget,
                                .events = link_events,
                                .service = link_service,
                                .free = link_free};

static void
begin(qm_lun *lun, qm_link *link)
{
    *link = (qm_link){.ops = &ops, .immediate = 8192};
    *lun = (qm_lun){
        .link = link,
        .name = (char *) "a LUN",
        .key = 1,
        .info = {.block_size = 512,
                 .size = 1024 * MIB,
                 .max_transfer = MIB,
                 .thin = {.unmap = true, .zero = true, .unmap_max = 4 * MIB}}};
    g_queue_init(&lun->commands);
    out = g_ptr_array_new();
    memset(ended, 0, sizeof ended);
}

static void
finish(qm_lun *lun)
{
    qm__lun_fail(lun);
    g_free(lun->why);
    g_ptr_array_free(out, TRUE);
}

static void
on_end(void *opaque, const qm_scsi_status *status)
{
    ended[status->result]++;
}

static void
submit(qm_lun *lun, qm_lun_op op, uint64_t offset, uint64_t length)
{
    struct iovec iov = {op < QM_LUN_FLUSH ? data : NULL, length};
    static struct iovec kept;

    kept = iov;
    assert_true(qm__lun_submit(lun, op, offset,
                               op < QM_LUN_FLUSH ? &kept : &iov, 1, false,
                               on_end, NULL));
}

static int
opcode(guint i)
{
    return ((qm_link_command *) out->pdata[i])->request->cdb[0];
}

static void
expect_out(const char *opcodes)
{
    g_autoptr(GString) is = g_string_new(NULL);

    for (guint i = 0; i < out->len; i++)
        g_string_append_printf(is, "%s%02x", i > 0 ? " " : "", opcode(i));
    assert_string_equal(is->str, opcodes);
}

/* Answers the oldest, and goes round the loop. */
static void
answer(qm_lun *lun, int status, int key, int ascq)
{
    qm_link_command *c = g_ptr_array_remove_index(out, 0);
    qm_link_answer a = {.status = status,
                        .moved = c->request->length,
                        .sense = {.error_type = 0x70, .ascq = ascq}};

    a.sense.key = (enum scsi_sense_key) key;
    c->answered(c, &a);
    assert_true(qm__lun_service(lun, 0));
}

static void
good(qm_lun *lun)
{
    answer(lun, SCSI_STATUS_GOOD, 0, 0);
}

static void
alone(void **state)
{
    qm_link link;
    qm_lun lun;

    begin(&lun, &link);
    submit(&lun, QM_LUN_WRITE, 0, 512);
    submit(&lun, QM_LUN_READ, 0, 512);
    submit(&lun, QM_LUN_UNMAP, 0, 65536);
    submit(&lun, QM_LUN_WRITE, 512, 512);
    expect_out("8a 88");
    assert_int_equal(qm__lun_timeout(&lun), -1);
    good(&lun);
    expect_out("88");
    good(&lun);
    expect_out("42 8a"); /* the others follow at once */
    submit(&lun, QM_LUN_UNMAP, MIB, 65536);
    submit(&lun, QM_LUN_READ, 0, 512);
    expect_out("42 8a 88");
    good(&lun);
    submit(&lun, QM_LUN_READ, 0, 512); /* and make way for the next */
    expect_out("8a 88");
    good(&lun);
    good(&lun);
    expect_out("42 88");
    good(&lun);
    good(&lun);
    assert_int_equal(ended[QM_SCSI_GOOD], 7);
    link.immediate = 0; /* its data come later: others could overtake it */
    submit(&lun, QM_LUN_UNMAP, 0, 65536);
    submit(&lun, QM_LUN_READ, 0, 512);
    expect_out("42");
    good(&lun);
    expect_out("88");
    finish(&lun);
}

/* One that is put off holds up nobody. */
static void
busy(void **state)
{
    qm_link link;
    qm_lun lun;

    begin(&lun, &link);
    submit(&lun, QM_LUN_UNMAP, 0, 65536);
    answer(&lun, SCSI_STATUS_BUSY, 0, 0);
    expect_out("");
    assert_true(qm__lun_timeout(&lun) > 0);
    submit(&lun, QM_LUN_READ, 0, 512);
    expect_out("88");
    finish(&lun);
    assert_int_equal(ended[QM_SCSI_LOST], 2);
}

static int64_t now = 1;

static int64_t
read_clock(void)
{
    return now;
}

/* An array changes over to its other controller: it is busy for a while, and
 * then aborts what it gets for another one.  That is no error yet. */
static void
outage(void **state)
{
    qm_link link;
    qm_lun lun;

    begin(&lun, &link);
    qm__set_clock(read_clock);
    submit(&lun, QM_LUN_READ, 0, 512);
    for (int i = 0; i < 100; i++, now += 20 * QM_MS) {
        assert_true(qm__lun_service(&lun, 0));
        if (out->len > 0 && i < 50)
            answer(&lun, SCSI_STATUS_BUSY, 0, 0);
        else if (out->len > 0)
            answer(&lun, SCSI_STATUS_CHECK_CONDITION,
                   SCSI_SENSE_COMMAND_ABORTED, 0x4400);
        assert_int_equal(ended[QM_SCSI_ERROR], 0);
    }
    now += QM_S;
    assert_true(qm__lun_service(&lun, 0));
    good(&lun);
    assert_int_equal(ended[QM_SCSI_GOOD], 1);
    /* One that never ends is one. */
    submit(&lun, QM_LUN_READ, 0, 512);
    for (int i = 0; i < 100 && ended[QM_SCSI_ERROR] == 0; i++, now += QM_S) {
        assert_true(qm__lun_service(&lun, 0));
        answer(&lun, SCSI_STATUS_CHECK_CONDITION, SCSI_SENSE_COMMAND_ABORTED,
               0x4400);
    }
    assert_int_equal(ended[QM_SCSI_ERROR], 1);
    qm__set_clock(NULL);
    finish(&lun);
}

/* What told of the new owner was another command: no discard follows it, the
 * question who holds the LUN does. */
static void
never_after_a_reset(void **state)
{
    static const struct {
        int status, ascq;
        qm_scsi_result result;
    } cases[] = {{SCSI_STATUS_CHECK_CONDITION, 0x2900, QM_SCSI_RESET},
                 {SCSI_STATUS_CHECK_CONDITION, 0x2A03, QM_SCSI_FENCED},
                 {SCSI_STATUS_RESERVATION_CONFLICT, 0, QM_SCSI_FENCED}};

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        qm_link link;
        qm_lun lun;

        begin(&lun, &link);
        submit(&lun, QM_LUN_WRITE, 0, 512);
        submit(&lun, QM_LUN_UNMAP, 0, 65536);
        submit(&lun, QM_LUN_ZERO, 0, MIB);
        answer(&lun, cases[i].status, SCSI_SENSE_UNIT_ATTENTION, cases[i].ascq);
        assert_int_equal(ended[cases[i].result], 1);
        expect_out("");
        submit(&lun, QM_LUN_READ, 0, 512);
        expect_out("88");
        good(&lun);
        expect_out("");
        finish(&lun);
        assert_int_equal(ended[QM_SCSI_LOST], 2);
    }
}

static uint64_t
cdb_place(guint i)
{
    return qm__get_be64(((qm_link_command *) out->pdata[i])->request->cdb + 2);
}

static uint32_t
cdb_blocks(guint i)
{
    return qm__get_be32(((qm_link_command *) out->pdata[i])->request->cdb + 10);
}

/* Units begin at 4096 and are 65536 long: none is divided. */
static void
pieces(void **state)
{
    static const uint64_t ends[] = {4 * MIB + 4096, 8 * MIB + 4096, 10 * MIB};
    uint64_t at = 512 * 16;
    qm_link link;
    qm_lun lun;

    begin(&lun, &link);
    lun.info.thin.unit = 65536;
    lun.info.thin.unit_at = 4096;
    submit(&lun, QM_LUN_UNMAP, at, 10 * MIB - at);
    for (size_t i = 0; i < G_N_ELEMENTS(ends); i++) {
        const qm_link_command *c = out->pdata[0];
        const uint8_t *list = c->iov[0].iov_base;

        expect_out("42");
        assert_int_equal(c->request->length, 24);
        assert_int_equal(qm__get_be32(list), 22 << 16 | 16);
        assert_int_equal(qm__get_be64(list + 8), at / 512);
        at += qm__get_be32(list + 16) * UINT64_C(512);
        assert_int_equal(at, ends[i]);
        good(&lun);
    }
    assert_int_equal(ended[QM_SCSI_GOOD], 1);
    expect_out("");
    finish(&lun);
}

static void
zeroes(void **state)
{
    qm_link link;
    qm_lun lun;

    begin(&lun, &link);
    submit(&lun, QM_LUN_ZERO, 0, 8 * MIB);
    expect_out("93");
    assert_int_equal(((qm_link_command *) out->pdata[0])->request->cdb[1], 8);
    assert_int_equal(((qm_link_command *) out->pdata[0])->request->length, 512);
    good(&lun);
    expect_out("93");
    /* It does not take it after all: written, and so the next ones. */
    answer(&lun, SCSI_STATUS_CHECK_CONDITION, SCSI_SENSE_ILLEGAL_REQUEST,
           0x2400);
    for (int i = 0; i < 4; i++) {
        expect_out("8a");
        assert_int_equal(cdb_blocks(0), 2048);
        good(&lun);
    }
    assert_int_equal(ended[QM_SCSI_GOOD], 1);
    submit(&lun, QM_LUN_ZERO, 0, MIB);
    submit(&lun, QM_LUN_ZERO_KEEP, MIB, MIB);
    expect_out("8a 8a"); /* not alone */
    assert_int_equal(cdb_place(1), 2048);
    good(&lun);
    answer(&lun, SCSI_STATUS_CHECK_CONDITION, SCSI_SENSE_ILLEGAL_REQUEST,
           0x2100);
    assert_int_equal(ended[QM_SCSI_ERROR], 1);
    finish(&lun);
    begin(&lun, &link);
    submit(&lun, QM_LUN_ZERO_KEEP, 0, MIB); /* WRITE SAME: is it known? */
    expect_out("8a");
    good(&lun);
    lun.info.thin.same_max = MIB;
    submit(&lun, QM_LUN_ZERO_KEEP, 0, 2 * MIB);
    expect_out("93");
    assert_int_equal(((qm_link_command *) out->pdata[0])->request->cdb[1], 0);
    good(&lun);
    expect_out("93");
    good(&lun);
    submit(&lun, QM_LUN_ZERO, 0, 4096); /* small: written */
    expect_out("8a");
    finish(&lun);
}

/* A discard is an offer: who declines it has done nothing wrong. */
static void
declined(void **state)
{
    qm_link link;
    qm_lun lun;

    begin(&lun, &link);
    submit(&lun, QM_LUN_UNMAP, 0, 16 * MIB);
    answer(&lun, SCSI_STATUS_CHECK_CONDITION, SCSI_SENSE_ILLEGAL_REQUEST,
           0x2000);
    assert_int_equal(ended[QM_SCSI_GOOD], 1);
    lun.info.thin.by_same = true;
    submit(&lun, QM_LUN_UNMAP, 0, MIB);
    expect_out("93");
    assert_int_equal(((qm_link_command *) out->pdata[0])->request->cdb[1], 8);
    answer(&lun, SCSI_STATUS_CHECK_CONDITION, SCSI_SENSE_MEDIUM_ERROR, 0x0c00);
    assert_int_equal(ended[QM_SCSI_ERROR], 1);
    finish(&lun);
}

/* Thin when its guest was told so, thick since the target was set up anew. */
static void
thick_by_now(void **state)
{
    qm_link link;
    qm_lun lun;

    begin(&lun, &link);
    lun.info.thin = (qm_lun_thin){.unmap_max = 4 * MIB};
    submit(&lun, QM_LUN_UNMAP, 0, 16 * MIB);
    expect_out("42");
    answer(&lun, SCSI_STATUS_CHECK_CONDITION, SCSI_SENSE_ILLEGAL_REQUEST,
           0x2000);
    assert_int_equal(ended[QM_SCSI_GOOD], 1);
    finish(&lun);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(alone),    cmocka_unit_test(busy),
        cmocka_unit_test(outage),   cmocka_unit_test(never_after_a_reset),
        cmocka_unit_test(pieces),   cmocka_unit_test(zeroes),
        cmocka_unit_test(declined), cmocka_unit_test(thick_by_now),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
