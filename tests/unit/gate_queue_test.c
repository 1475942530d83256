/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The gate's queue without a target: which requests go out in which state, in
 * which order they are sent again, and what a client is told.
 */
#include "config.h"
#include "gate_fixture.h"

static void
standby_holds_writes(void **state)
{
    fixture f;

    begin(&f, QM_GATE_STANDBY);
    ask(&f, NBD_CMD_WRITE, 1, 0, 512, false);
    ask(&f, NBD_CMD_READ, 2, 0, 512, false);
    ask(&f, NBD_CMD_FLUSH, 3, 0, 0, false);
    expect_reply(&f, 3, NBD_OK, 0);
    assert_int_equal(commands->len, 1);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 2, NBD_OK, 512);
    f.g->state = QM_GATE_HOLDING;
    queue_pump(f.g);
    assert_int_equal(commands->len, 0);
    f.g->state = QM_GATE_OPEN;
    queue_pump(f.g);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 1, NBD_OK, 0);
    finish(&f);
}

static void
large_requests_are_split(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    ask(&f, NBD_CMD_READ, 1, 512, 2 * MAX_TRANSFER + 512, false);
    assert_int_equal(commands->len, 3);
    for (unsigned i = 0; i < 3; i++) {
        sent s = take();

        assert_int_equal(s.offset, 512 + i * MAX_TRANSFER);
        assert_int_equal(s.length, i < 2 ? MAX_TRANSFER : 512);
        end(s, i == 1 ? QM_SCSI_ERROR : QM_SCSI_GOOD, 3, 0x1100);
    }
    expect_reply(&f, 1, NBD_EIO, 0);
    expect_silence(&f);
    finish(&f);
}

/* Sent again in the order of arrival, before what came later. */
static void
lost_requests_go_first(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    for (uint64_t i = 1; i <= 3; i++)
        ask(&f, NBD_CMD_WRITE, i, i * 512, 512, false);
    assert_int_equal(commands->len, 3);
    end(g_array_index(commands, sent, 2), QM_SCSI_LOST, 0, 0);
    ask(&f, NBD_CMD_WRITE, 4, 4 * 512, 512, false); /* must not overtake */
    end(g_array_index(commands, sent, 0), QM_SCSI_LOST, 0, 0);
    end(g_array_index(commands, sent, 1), QM_SCSI_LOST, 0, 0);
    assert_int_equal(commands->len, 3);
    expect_silence(&f);
    g_array_set_size(commands, 0);
    f.g->state = QM_GATE_RECONNECTING;
    f.g->lost = false;
    queue_pump(f.g);
    assert_int_equal(commands->len, 0);
    f.g->state = QM_GATE_OPEN;
    queue_pump(f.g);
    for (uint64_t i = 1; i <= 4; i++) {
        sent s = take();

        assert_int_equal(s.offset, i * 512);
        end(s, QM_SCSI_GOOD, 0, 0);
        expect_reply(&f, i, NBD_OK, 0);
    }
    finish(&f);
}

static void
refused_by_a_lost_session(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    refuse = true;
    ask(&f, NBD_CMD_WRITE, 1, 0, 2 * MAX_TRANSFER, false);
    assert_true(f.g->lost);
    queue_pump(f.g); /* does not spin */
    expect_silence(&f);
    assert_int_equal(f.g->n_waiting, 1);
    assert_int_equal(f.g->n_in_flight, 0);
    refuse = f.g->lost = false;
    queue_pump(f.g);
    assert_int_equal(commands->len, 2);
    end(take(), QM_SCSI_GOOD, 0, 0);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 1, NBD_OK, 0);
    finish(&f);
}

/* What was sent has to be settled before a drain ends. */
static void
lost_writes_go_on_in_a_drain(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    ask(&f, NBD_CMD_WRITE, 1, 0, 512, false);
    end(take(), QM_SCSI_LOST, 0, 0);
    f.g->lost = false;
    f.g->state = QM_GATE_DRAINING;
    ask(&f, NBD_CMD_WRITE, 2, 0, 512, false);
    queue_pump(f.g);
    assert_int_equal(commands->len, 1); /* the old one only */
    queue_drain(f.g);
    assert_int_equal(commands->len, 1); /* no flush yet */
    end(take(), QM_SCSI_GOOD, 0, 0);
    queue_drain(f.g);
    assert_int_equal(g_array_index(commands, sent, 0).op, QM_LUN_FLUSH);
    queue_drain(f.g);
    assert_int_equal(commands->len, 1);
    end(take(), QM_SCSI_GOOD, 0, 0);
    gate_drain_ended(f.g);
    assert_int_equal(f.g->state, QM_GATE_DRAINED);
    assert_int_equal(commands->len, 0);
    finish(&f);
}

/* Opened and drained again while the flush is under way: that flush says
 * nothing of what was written meanwhile. */
static void
an_old_flush_ends_no_drain(void **state)
{
    bool ended;
    fixture f;

    begin(&f, QM_GATE_DRAINING);
    queue_drain(f.g);
    CHECK_OK(gate_open(f.g, &err));
    ask(&f, NBD_CMD_WRITE, 1, 0, 512, false);
    CHECK_OK(gate_drain(f.g, &ended, &err));
    assert_int_equal(g_array_index(commands, sent, 0).op, QM_LUN_FLUSH);
    end(take(), QM_SCSI_GOOD, 0, 0);
    if (f.g->flushed != GATE_FLUSH_NONE)
        gate_drain_ended(f.g);
    assert_int_equal(f.g->state, QM_GATE_DRAINING);
    queue_drain(f.g);
    assert_int_equal(commands->len, 1); /* the write */
    end(take(), QM_SCSI_GOOD, 0, 0);
    queue_drain(f.g);
    assert_int_equal(g_array_index(commands, sent, 0).op, QM_LUN_FLUSH);
    end(take(), QM_SCSI_GOOD, 0, 0);
    gate_drain_ended(f.g);
    assert_int_equal(f.g->state, QM_GATE_DRAINED);
    finish(&f);
}

static void
failed_flush_holds(void **state)
{
    fixture f;

    begin(&f, QM_GATE_DRAINING);
    queue_drain(f.g);
    end(take(), QM_SCSI_ERROR, 4, 0x4400);
    gate_drain_ended(f.g);
    assert_int_equal(f.g->state, QM_GATE_HOLDING);
    finish(&f);
}

/* Nothing is sent or answered before it is known who holds the LUN. */
static void
a_reset_raises_doubt(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    ask(&f, NBD_CMD_WRITE, 1, 0, 512, false);
    end(take(), QM_SCSI_RESET, 6, 0x2900);
    assert_true(f.g->doubt);
    assert_null(f.g->fence_reason);
    ask(&f, NBD_CMD_WRITE, 2, 512, 512, false);
    ask(&f, NBD_CMD_READ, 3, 512, 512, false);
    queue_pump(f.g);
    assert_int_equal(commands->len, 0);
    expect_silence(&f);
    f.g->doubt = false;
    queue_pump(f.g);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 1, NBD_OK, 0);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 3, NBD_OK, 512);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 2, NBD_OK, 0);
    finish(&f);
    begin(&f, QM_GATE_DRAINING);
    queue_drain(f.g);
    end(take(), QM_SCSI_RESET, 6, 0x2900);
    queue_drain(f.g);
    assert_int_equal(commands->len, 0);
    assert_int_equal(f.g->flushed, GATE_FLUSH_NONE);
    finish(&f);
}

/* Nothing is answered any more, nothing is sent any more. */
static void
fenced(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    ask(&f, NBD_CMD_WRITE, 1, 0, 512, false);
    ask(&f, NBD_CMD_WRITE, 2, 512, 512, false);
    ask(&f, NBD_CMD_READ, 3, 512, 512, false);
    end(take(), QM_SCSI_FENCED, 0, 0);
    assert_non_null(f.g->fence_reason);
    end(take(), QM_SCSI_GOOD, 0, 0);
    end(take(), QM_SCSI_GOOD, 0, 0);
    ask(&f, NBD_CMD_WRITE, 4, 512, 512, false);
    ask(&f, NBD_CMD_FLUSH, 5, 0, 0, false);
    queue_pump(f.g);
    assert_int_equal(commands->len, 0);
    expect_silence(&f);
    finish(&f);
}

static void
neighbours_share_a_command(void **state)
{
    static const struct {
        qm_lun_op op;
        uint64_t offset;
        size_t length;
    } expected[] = {{QM_LUN_WRITE, 9 * 512, 512}, /* FUA: waits for nobody */
                    {QM_LUN_READ, 3 * 512, 512},
                    {QM_LUN_READ, 8 * 512, 4096},
                    {QM_LUN_READ, 16 * 512, 1024}, /* would be too long */
                    {QM_LUN_WRITE, 0, 1536}};
    fixture f;

    begin(&f, QM_GATE_OPEN);
    ask_more(&f, NBD_CMD_READ, 7, 16 * 512, 1024, false);
    for (uint64_t i = 0; i < 3; i++)
        ask_more(&f, NBD_CMD_WRITE, i, (2 - i) * 512, 512, false);
    ask_more(&f, NBD_CMD_READ, 3, 3 * 512, 512, false);
    ask_more(&f, NBD_CMD_READ, 4, 9 * 512, 3584, false);
    ask_more(&f, NBD_CMD_WRITE, 5, 9 * 512, 512, true);
    ask_more(&f, NBD_CMD_READ, 6, 8 * 512, 512, false);
    merge_send(f.g);
    assert_int_equal(f.g->n_in_flight, 8);
    assert_int_equal(commands->len, G_N_ELEMENTS(expected));
    for (guint i = 0; i < commands->len; i++) {
        sent s = g_array_index(commands, sent, i);

        assert_int_equal(s.op, expected[i].op);
        assert_int_equal(s.offset, expected[i].offset);
        assert_int_equal(s.length, expected[i].length);
    }
    end(g_array_index(commands, sent, 4), QM_SCSI_GOOD, 0, 0);
    for (uint64_t i = 3; i-- > 0;)
        expect_reply(&f, i, NBD_OK, 0);
    expect_silence(&f);
    for (guint i = 0; i < 4; i++)
        end(g_array_index(commands, sent, i), QM_SCSI_LOST, 0, 0);
    finish(&f);
}

/* Each has a result of its own. */
static void
a_shared_command_fails(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    for (uint64_t i = 0; i < 3; i++)
        ask_more(&f, NBD_CMD_WRITE, i, i * 512, 512, false);
    merge_send(f.g);
    assert_int_equal(commands->len, 1);
    end(take(), QM_SCSI_NO_SPACE, 7, 0x2707);
    expect_silence(&f);
    assert_int_equal(commands->len, 3);
    for (uint64_t i = 0; i < 3; i++) {
        sent s = take();

        assert_int_equal(s.offset, i * 512);
        assert_int_equal(s.length, 512);
        end(s, i == 1 ? QM_SCSI_NO_SPACE : QM_SCSI_GOOD, 7, 0x2707);
        expect_reply(&f, i, i == 1 ? NBD_ENOSPC : NBD_OK, 0);
    }
    assert_int_equal(f.g->n_in_flight, 0);
    finish(&f);
}

static void
a_shared_command_is_lost(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    for (uint64_t i = 0; i < 3; i++)
        ask_more(&f, NBD_CMD_WRITE, i, i * 512, 512, false);
    refuse = true;
    merge_send(f.g);
    assert_true(f.g->lost);
    assert_int_equal(f.g->n_waiting, 3);
    assert_int_equal(f.g->n_writing, 0);
    refuse = f.g->lost = false;
    queue_pump(f.g);
    for (uint64_t i = 0; i < 3; i++) {
        sent s = take();

        assert_int_equal(s.offset, i * 512);
        end(s, QM_SCSI_GOOD, 0, 0);
        expect_reply(&f, i, NBD_OK, 0);
    }
    finish(&f);
}

static void
a_shared_command_is_fenced(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    for (uint64_t i = 0; i < 3; i++)
        ask_more(&f, NBD_CMD_WRITE, i, i * 512, 512, false);
    merge_send(f.g);
    end(take(), QM_SCSI_FENCED, 0, 0);
    assert_non_null(f.g->fence_reason);
    assert_int_equal(f.g->n_waiting, 3);
    queue_pump(f.g);
    assert_int_equal(commands->len, 0);
    expect_silence(&f);
    finish(&f);
}

/* A standby is not an owner: a conflict is an error, not the end. */
static void
standby_is_not_fenced(void **state)
{
    fixture f;

    begin(&f, QM_GATE_STANDBY);
    ask(&f, NBD_CMD_READ, 1, 0, 512, false);
    end(take(), QM_SCSI_FENCED, 0, 0);
    assert_null(f.g->fence_reason);
    expect_reply(&f, 1, NBD_EIO, 0);
    finish(&f);
}

/* A new connection waits until the old one's writes cannot land any more. */
static void
orphans_come_first(void **state)
{
    fixture f;
    nbd_conn *old;
    int fds[2];

    begin(&f, QM_GATE_OPEN);
    ask(&f, NBD_CMD_WRITE, 1, 0, 512, false);
    f.g->fence_reason = NULL;
    queue_orphan(f.g, f.conn);
    assert_int_equal(f.g->n_orphans, 1);
    old = f.conn;
    nbd_conn_free(old);
    close(f.peer);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds),
                     0);
    f.peer = fds[1];
    f.conn = nbd_conn_new(fds[0], &f.g->export, f.g->pool, queue_submit, f.g);
    assert_true(nbd_conn_send(f.conn));
    assert_int_equal(recv(f.peer, (char[64]){0}, 64, 0), NBD_GREETING_SIZE);
    ask(&f, NBD_CMD_WRITE, 2, 0, 512, false);
    assert_int_equal(commands->len, 1);
    end(take(), QM_SCSI_GOOD, 0, 0);
    assert_int_equal(f.g->n_orphans, 0);
    assert_int_equal(commands->len, 1);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 2, NBD_OK, 0);
    expect_silence(&f);
    finish(&f);
}

static void
waiting_requests_go_with_their_client(void **state)
{
    fixture f;

    begin(&f, QM_GATE_STANDBY);
    ask(&f, NBD_CMD_WRITE, 1, 0, 512, false);
    ask(&f, NBD_CMD_WRITE, 2, 0, 512, false);
    assert_int_equal(f.g->n_waiting, 2);
    queue_orphan(f.g, f.conn);
    assert_int_equal(f.g->n_waiting, 0);
    ask(&f, NBD_CMD_WRITE, 3, 0, 512, false); /* the list is still sound */
    assert_int_equal(f.g->n_waiting, 1);
    finish(&f);
}

static void
fua(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    f.g->info.fua = true;
    ask(&f, NBD_CMD_WRITE, 1, 0, 512, true);
    assert_true(g_array_index(commands, sent, 0).fua);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 1, NBD_OK, 0);
    f.g->info.fua = false; /* the target knows no FUA: a flush follows */
    ask(&f, NBD_CMD_WRITE, 1, 0, 512, true);
    assert_false(g_array_index(commands, sent, 0).fua);
    assert_int_equal(g_array_index(commands, sent, 0).op, QM_LUN_WRITE);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_silence(&f);
    assert_int_equal(g_array_index(commands, sent, 0).op, QM_LUN_FLUSH);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 1, NBD_OK, 0);
    /* lost between the two: both again */
    ask(&f, NBD_CMD_WRITE, 2, 0, 512, true);
    end(take(), QM_SCSI_GOOD, 0, 0);
    end(take(), QM_SCSI_LOST, 0, 0);
    f.g->lost = false;
    queue_pump(f.g);
    assert_int_equal(g_array_index(commands, sent, 0).op, QM_LUN_WRITE);
    end(take(), QM_SCSI_GOOD, 0, 0);
    end(take(), QM_SCSI_GOOD, 0, 0);
    expect_reply(&f, 2, NBD_OK, 0);
    finish(&f);
}

/* Writes in all that counts, but for their data. */
static void
discards_and_zeroes(void **state)
{
    static const struct {
        nbd_command command;
        qm_lun_op op;
    } cases[] = {{NBD_CMD_TRIM, QM_LUN_UNMAP},
                 {NBD_CMD_WRITE_ZEROES, QM_LUN_ZERO}};
    const uint32_t length = 8 * MAX_TRANSFER;

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        fixture f;
        sent s;

        begin(&f, QM_GATE_HOLDING);
        ask(&f, cases[i].command, 1, 512, length, true);
        assert_int_equal(commands->len, 0);
        assert_true(queue_wants_to_write(f.g));
        f.g->state = QM_GATE_OPEN;
        f.g->sealed = true;
        queue_pump(f.g);
        assert_int_equal(commands->len, 0);
        f.g->sealed = false;
        f.g->info.fua = true; /* of WRITE, no help here */
        queue_pump(f.g);
        s = take();
        assert_int_equal(s.op, cases[i].op);
        assert_int_equal(s.offset, 512);
        assert_int_equal(s.length, length);
        assert_int_equal(f.g->n_writing, 1);
        end(s, QM_SCSI_GOOD, 0, 0);
        expect_silence(&f);
        assert_int_equal(g_array_index(commands, sent, 0).op, QM_LUN_FLUSH);
        end(take(), QM_SCSI_GOOD, 0, 0);
        expect_reply(&f, 1, NBD_OK, 0);
        finish(&f);
    }
}

static void
fast_or_not_at_all(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    for (uint64_t i = 0; i < 3; i++) {
        request *r = request_get(f.g->pool, 0);

        r->conn = f.conn;
        r->command = NBD_CMD_WRITE_ZEROES;
        r->cookie = i;
        r->length = 512;
        r->fast = true;
        r->no_hole = i == 1;
        f.g->export.fast_zero = i != 2;
        queue_submit(f.g, r);
        if (i == 0)
            end(take(), QM_SCSI_GOOD, 0, 0);
        expect_reply(&f, i, i == 0 ? NBD_OK : NBD_ENOTSUP, 0);
    }
    assert_int_equal(commands->len, 0);
    finish(&f);
}

static void
no_space(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    ask(&f, NBD_CMD_WRITE, 1, 0, 512, false);
    end(take(), QM_SCSI_NO_SPACE, 7, 0x2707);
    expect_reply(&f, 1, NBD_ENOSPC, 0);
    finish(&f);
}

static unsigned answers;

static void
on_answer(request *r, uint32_t error)
{
    assert_int_equal(error, NBD_OK);
    answers++;
}

/* A guest whose own queue is served: nobody could pause it. */
static void
failed_requests_wait(void **state)
{
    fixture f;
    request *r;

    begin(&f, QM_GATE_OPEN);
    r = request_get(f.g->pool, 512);
    r->conn = &f;
    r->answer = on_answer;
    r->command = NBD_CMD_WRITE;
    r->length = 512;
    answers = 0;
    queue_submit(f.g, r);
    merge_send(f.g);
    end(take(), QM_SCSI_NO_SPACE, 7, 0x2707);
    queue_pump(f.g);
    assert_int_equal(commands->len, 0); /* not at once */
    queue_try_held(f.g);
    end(take(), QM_SCSI_ERROR, 3, 0x0C00);
    queue_try_held(f.g);
    assert_int_equal(answers, 0);
    end(take(), QM_SCSI_GOOD, 0, 0);
    assert_int_equal(answers, 1);
    request_put(f.g->pool, r);
    finish(&f);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(standby_holds_writes),
        cmocka_unit_test(large_requests_are_split),
        cmocka_unit_test(lost_requests_go_first),
        cmocka_unit_test(refused_by_a_lost_session),
        cmocka_unit_test(lost_writes_go_on_in_a_drain),
        cmocka_unit_test(an_old_flush_ends_no_drain),
        cmocka_unit_test(failed_flush_holds),
        cmocka_unit_test(a_reset_raises_doubt),
        cmocka_unit_test(fenced),
        cmocka_unit_test(neighbours_share_a_command),
        cmocka_unit_test(a_shared_command_fails),
        cmocka_unit_test(a_shared_command_is_lost),
        cmocka_unit_test(a_shared_command_is_fenced),
        cmocka_unit_test(standby_is_not_fenced),
        cmocka_unit_test(orphans_come_first),
        cmocka_unit_test(waiting_requests_go_with_their_client),
        cmocka_unit_test(fua),
        cmocka_unit_test(discards_and_zeroes),
        cmocka_unit_test(fast_or_not_at_all),
        cmocka_unit_test(no_space),
        cmocka_unit_test(failed_requests_wait),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
