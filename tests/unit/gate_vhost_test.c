/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A guest whose queue the gate serves: what it asks for arrives, what is
 * answered it sees, and its QEMU can stop it, copy its memory and go on.
 */
#include "config.h"
#include "unit.h"
#include "vhost_client.h"

#define DISK     (64u << 20)
#define FLUSH    (UINT64_C(1) << VIRTIO_BLK_F_FLUSH)
#define LOG_ALL  (UINT64_C(1) << 26)
#define PROTOCOL (UINT64_C(1) << 30)
#define ACK      (UINT64_C(1) << 3)

typedef struct {
    vhost *v;
    client c;
    request_pool *pool;
    GQueue requests; /* submitted, not answered */
    uint64_t sequence;
    nbd_export disk;
    int flight;
} fixture;

static void
on_submit(void *opaque, request *r)
{
    fixture *f = opaque;

    r->sequence = ++f->sequence;
    g_queue_push_tail(&f->requests, r);
}

/* All wait, none is on its way. */
static request *
on_recall(void *opaque, const vhost *v, unsigned queue)
{
    fixture *f = opaque;
    request *all = NULL;

    while (!g_queue_is_empty(&f->requests)) {
        request *r = g_queue_pop_tail(&f->requests);

        r->next = all;
        all = r;
    }
    return all;
}

/* Returns QEMU's end. */
static int
connect_gate(fixture *f)
{
    vhost_terms terms = {.export = &f->disk,
                         .pool = f->pool,
                         .submit = on_submit,
                         .recall = on_recall,
                         .opaque = f,
                         .serial = "disk-1",
                         .discard = true,
                         .flight = f->flight};
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds),
                     0);
    f->v = vhost_new(fds[0], &terms);
    return fds[1];
}

static void
begin(fixture *f)
{
    memset(f, 0, sizeof *f);
    f->disk = (nbd_export){
        .size = DISK, .block_size = 512, .trim = true, .fast_zero = true};
    f->pool = request_pool_new();
    f->flight = vhost_flight_new();
    assert_true(f->flight >= 0);
    client_new(&f->c, connect_gate(f), 64);
}

static void
serve(fixture *f)
{
    assert_true(vhost_receive(f->v));
    assert_true(vhost_send(f->v));
}

static void
finish(fixture *f)
{
    while (!g_queue_is_empty(&f->requests))
        request_put(f->pool, g_queue_pop_head(&f->requests));
    vhost_free(f->v);
    client_free(&f->c);
    request_pool_free(f->pool);
    close(f->flight);
}

static request *
take(fixture *f)
{
    request *r = g_queue_pop_head(&f->requests);

    assert_non_null(r);
    return r;
}

/* Where the next one begins; it is not answered. */
static uint64_t
take_offset(fixture *f)
{
    request *r = take(f);
    uint64_t offset = r->offset;

    request_put(f->pool, r);
    return offset;
}

static void
expect_answer(fixture *f, unsigned slot, uint8_t status, uint32_t length)
{
    uint32_t got;

    assert_int_equal(guest_answer(&f->c.guest, &got), 3 * slot);
    assert_int_equal(got, length);
    assert_int_equal(client_status(&f->c, slot), status);
}

static void
tells_what_it_is(void **state)
{
    fixture f;
    vhost_message m;
    vhost_payload p = {.config = {.size = sizeof(struct virtio_blk_config)}};
    struct virtio_blk_config config;

    begin(&f);
    f.disk.physical = 16384;
    f.disk.preferred = 65536;
    client_say(&f.c, VHOST_GET_FEATURES, 0, NULL, -1);
    serve(&f);
    assert_true(client_hear(&f.c, VHOST_GET_FEATURES, &m));
    assert_true((m.payload.number & FLUSH) != 0);
    assert_true((m.payload.number & LOG_ALL) != 0); /* else no VM can move */
    client_say(&f.c, VHOST_GET_CONFIG, VHOST_CONFIG_HEADER + sizeof config, &p,
               -1);
    serve(&f);
    assert_true(client_hear(&f.c, VHOST_GET_CONFIG, &m));
    memcpy(&config, m.payload.config.data, sizeof config);
    assert_int_equal(config.capacity, DISK / 512);
    assert_int_equal(config.blk_size, 512);
    assert_int_equal(512 << config.physical_block_exp, 4096);
    assert_int_equal(512 * config.min_io_size, 65536);
    client_say(&f.c, VHOST_GET_QUEUE_NUM, 0, NULL, -1);
    serve(&f);
    assert_true(client_hear(&f.c, VHOST_GET_QUEUE_NUM, &m));
    assert_true(m.payload.number >= 64);
    finish(&f);
}

static void
reads_and_writes(void **state)
{
    fixture f;
    request *r;

    begin(&f);
    client_begin(&f.c, FLUSH | PROTOCOL, 0);
    client_ask(&f.c, 0, VIRTIO_BLK_T_IN, 8, 4096);
    client_ask(&f.c, 1, VIRTIO_BLK_T_OUT, 16, 512);
    memset(f.c.guest.memory + DATA + 65536, 0x77, 512);
    serve(&f); /* what is there when a queue begins needs no kick */
    r = take(&f);
    assert_int_equal(r->command, NBD_CMD_READ);
    assert_int_equal(r->offset, 4096);
    assert_int_equal(r->length, 4096);
    assert_int_equal(r->n_places, 1); /* the guest's own memory */
    memset(r->places[0].iov_base, 0x66, 4096);
    r->answer(r, NBD_OK);
    r = take(&f);
    assert_int_equal(r->command, NBD_CMD_WRITE);
    assert_false(r->fua);
    assert_int_equal(*(uint8_t *) r->places[0].iov_base, 0x77);
    r->answer(r, NBD_EIO);
    assert_true(vhost_send(f.v));
    assert_true(client_called(&f.c));
    expect_answer(&f, 0, VIRTIO_BLK_S_OK, 4097);
    assert_int_equal(f.c.guest.memory[DATA + 4095], 0x66);
    expect_answer(&f, 1, VIRTIO_BLK_S_IOERR, 1);
    client_ask(&f.c, 2, VIRTIO_BLK_T_FLUSH, 0, 0);
    client_kick(&f.c);
    serve(&f);
    r = take(&f);
    assert_int_equal(r->command, NBD_CMD_FLUSH);
    r->answer(r, NBD_OK);
    assert_true(vhost_send(f.v));
    expect_answer(&f, 2, VIRTIO_BLK_S_OK, 1);
    finish(&f);
}

/* Data that are needed after the answer, when the guest may use its memory for
 * something else. */
static void
keeps_a_copy(void **state)
{
    fixture f;
    request *r;

    begin(&f);
    f.disk.keeps = true;
    client_begin(&f.c, PROTOCOL, 0);
    memset(f.c.guest.memory + DATA, 1, 512);
    client_ask(&f.c, 0, VIRTIO_BLK_T_OUT, 0, 512);
    serve(&f);
    memset(f.c.guest.memory + DATA, 2, 512);
    r = take(&f);
    assert_true(r->fua); /* it never heard of a cache that it could flush */
    assert_int_equal(r->n_places, 0);
    assert_int_equal(r->buf[511], 1);
    r->answer(r, NBD_OK);
    finish(&f);
}

static void
gives_blocks_back(void **state)
{
    struct virtio_blk_discard_write_zeroes range = {.sector = 8,
                                                    .num_sectors = 16};
    fixture f;
    request *r;

    begin(&f);
    client_begin(&f.c, FLUSH | PROTOCOL, 0);
    memcpy(f.c.guest.memory + DATA, &range, sizeof range);
    client_ask(&f.c, 0, VIRTIO_BLK_T_DISCARD, 0, sizeof range);
    memcpy(f.c.guest.memory + DATA + 65536, &range, sizeof range);
    client_ask(&f.c, 1, VIRTIO_BLK_T_WRITE_ZEROES, 0, sizeof range);
    range.flags = 2; /* unknown */
    memcpy(f.c.guest.memory + DATA + 2 * 65536, &range, sizeof range);
    client_ask(&f.c, 2, VIRTIO_BLK_T_WRITE_ZEROES, 0, sizeof range);
    serve(&f);
    r = take(&f);
    assert_int_equal(r->command, NBD_CMD_TRIM);
    assert_int_equal(r->offset, 4096);
    assert_int_equal(r->length, 8192);
    r->answer(r, NBD_OK);
    r = take(&f);
    assert_int_equal(r->command, NBD_CMD_WRITE_ZEROES);
    assert_true(r->no_hole);
    r->answer(r, NBD_OK);
    assert_true(vhost_send(f.v));
    expect_answer(&f, 2, VIRTIO_BLK_S_UNSUPP, 1);
    expect_answer(&f, 0, VIRTIO_BLK_S_OK, 1);
    expect_answer(&f, 1, VIRTIO_BLK_S_OK, 1);
    finish(&f);
}

static void
wrong_requests_get_errors(void **state)
{
    fixture f;

    begin(&f);
    client_begin(&f.c, FLUSH | PROTOCOL, 0);
    client_ask(&f.c, 0, VIRTIO_BLK_T_IN, DISK / 512, 512); /* behind its end */
    client_ask(&f.c, 1, VIRTIO_BLK_T_IN, UINT64_MAX / 512 + 1, 512);
    client_ask(&f.c, 2, VIRTIO_BLK_T_OUT, 0, 100);
    client_ask(&f.c, 3, 99, 0, 512);
    client_ask(&f.c, 4, VIRTIO_BLK_T_DISCARD, 0, 8);
    client_ask(&f.c, 5, VIRTIO_BLK_T_GET_ID, 0, 20);
    serve(&f);
    assert_true(g_queue_is_empty(&f.requests));
    expect_answer(&f, 0, VIRTIO_BLK_S_IOERR, 1);
    expect_answer(&f, 1, VIRTIO_BLK_S_IOERR, 1);
    expect_answer(&f, 2, VIRTIO_BLK_S_IOERR, 1);
    expect_answer(&f, 3, VIRTIO_BLK_S_UNSUPP, 1);
    expect_answer(&f, 4, VIRTIO_BLK_S_UNSUPP, 1);
    expect_answer(&f, 5, VIRTIO_BLK_S_OK, 21);
    assert_string_equal((char *) f.c.guest.memory + DATA + 5 * 65536, "disk-1");
    finish(&f);
}

/* The guest stops while one request is on its way and another one waits: QEMU
 * hears of the end when the first is answered, and who has the guest next finds
 * the second. */
static void
ends_a_queue(void **state)
{
    fixture f;
    vhost_message m;
    request *first;

    begin(&f);
    client_begin(&f.c, FLUSH | PROTOCOL, 0);
    client_ask(&f.c, 0, VIRTIO_BLK_T_OUT, 0, 512);
    client_ask(&f.c, 1, VIRTIO_BLK_T_OUT, 8, 512);
    serve(&f);
    first = take(&f);
    client_state(&f.c, VHOST_GET_VRING_BASE, 0, 0);
    serve(&f);
    assert_false(client_hear(&f.c, VHOST_GET_VRING_BASE, &m));
    first->answer(first, NBD_OK);
    assert_true(vhost_send(f.v));
    assert_true(client_hear(&f.c, VHOST_GET_VRING_BASE, &m));
    assert_int_equal(m.payload.state.num, 1);
    assert_true(vhost_quiet(f.v));
    expect_answer(&f, 0, VIRTIO_BLK_S_OK, 1);
    client_begin(&f.c, FLUSH | PROTOCOL, 1);
    serve(&f);
    assert_int_equal(take_offset(&f), 8 * 512);
    finish(&f);
}

static bool
is_noted(const uint8_t *bits, uint32_t offset)
{
    uint64_t page = (GUEST_AT + offset) / 4096;

    return (bits[page / 8] >> (page % 8) & 1) != 0;
}

static void
notes_what_it_writes(void **state)
{
    fixture f;
    vhost_message m;
    int fd = sealed_memory(4096);
    uint8_t *bits = mmap(NULL, 4096, PROT_READ, MAP_SHARED, fd, 0);
    vhost_payload log = {.log = {.size = 4096}};
    request *r;

    begin(&f);
    client_number(&f.c, VHOST_SET_PROTOCOL_FEATURES, ACK, -1);
    client_begin(&f.c, FLUSH | PROTOCOL, 0);
    client_ask(&f.c, 0, VIRTIO_BLK_T_IN, 0, 4096);
    serve(&f);
    client_say(&f.c, VHOST_SET_LOG_BASE, 16, &log, fd); /* a move begins */
    client_number(&f.c, VHOST_SET_FEATURES, FLUSH | PROTOCOL | LOG_ALL, -1);
    serve(&f);
    assert_true(client_hear(&f.c, VHOST_SET_LOG_BASE, &m));
    assert_false(is_noted(bits, DATA));
    r = take(&f);
    r->answer(r, NBD_OK);
    assert_true(vhost_send(f.v));
    assert_true(is_noted(bits, DATA));
    assert_true(is_noted(bits, USED));
    finish(&f);
    (void) munmap(bits, 4096);
    close(fd);
}

/* The gate was started again in the middle of a move: QEMU hands over the log
 * when the queue runs already. */
static void
notes_when_the_log_comes_last(void **state)
{
    fixture f;
    vhost_message m;
    int fd = sealed_memory(4096);
    uint8_t *bits = mmap(NULL, 4096, PROT_READ, MAP_SHARED, fd, 0);
    vhost_payload log = {.log = {.size = 4096}};
    request *r;

    begin(&f);
    client_begin(&f.c, FLUSH | PROTOCOL | LOG_ALL, 0);
    client_say(&f.c, VHOST_SET_LOG_BASE, 16, &log, fd);
    client_ask(&f.c, 0, VIRTIO_BLK_T_IN, 0, 4096);
    serve(&f);
    assert_true(client_hear(&f.c, VHOST_SET_LOG_BASE, &m));
    r = take(&f);
    r->answer(r, NBD_OK);
    assert_true(vhost_send(f.v));
    assert_true(is_noted(bits, DATA));
    assert_true(is_noted(bits, USED));
    finish(&f);
    (void) munmap(bits, 4096);
    close(fd);
}

/* The gate dies, QEMU connects to the next one and hands over what it keeps. */
static void
next_gate_goes_on(void **state)
{
    vhost_payload p = {.flight = {.queues = 1, .queue_size = 64}};
    fixture f;
    vhost_message m;
    request *r;
    vhost *first;

    begin(&f);
    client_say(&f.c, VHOST_GET_INFLIGHT_FD, sizeof p.flight, &p, -1);
    serve(&f);
    assert_true(client_hear(&f.c, VHOST_GET_INFLIGHT_FD, &m));
    assert_int_equal(m.n_fds, 1);
    client_say(&f.c, VHOST_SET_INFLIGHT_FD, sizeof p.flight, &m.payload,
               m.fds[0]);
    client_begin(&f.c, FLUSH | PROTOCOL, 0);
    for (unsigned i = 0; i < 3; i++)
        client_ask(&f.c, i, VIRTIO_BLK_T_OUT, i * 8, 512);
    serve(&f);
    r = g_queue_pop_nth(&f.requests, 1);
    r->answer(r, NBD_OK);
    assert_true(vhost_send(f.v));
    first = f.v;
    close(f.c.fd);
    f.c.fd = connect_gate(&f);
    client_say(&f.c, VHOST_SET_INFLIGHT_FD, sizeof p.flight, &m.payload,
               m.fds[0]);
    client_begin(&f.c, FLUSH | PROTOCOL, f.c.guest.used->idx);
    request_put(f.pool, take(&f)); /* died with it */
    request_put(f.pool, take(&f));
    vhost_free(first);
    serve(&f);
    assert_int_equal(take_offset(&f), 0);
    assert_int_equal(take_offset(&f), 16 * 512);
    assert_true(g_queue_is_empty(&f.requests));
    vhost_clear(&m);
    finish(&f);
}

static void
nonsense_ends_the_connection(void **state)
{
    static const struct {
        vhost_request request;
        uint32_t size;
        vhost_payload payload;
    } wrong[] = {
        {99, 0, {0}},
        {VHOST_SET_FEATURES, 4, {0}},
        {VHOST_SET_FEATURES, 8, {.number = UINT64_C(1) << 34}},
        {VHOST_SET_MEM_TABLE, 264, {.memory = {.n = 9}}},
        {VHOST_SET_MEM_TABLE, 264, {.memory = {.n = 1}}}, /* without a file */
        {VHOST_SET_VRING_NUM, 8, {.state = {256, 1}}},
        {VHOST_SET_VRING_KICK, 8, {.number = 0x100}},
        {VHOST_SET_LOG_BASE, 16, {.log = {.size = 4096}}},
        {VHOST_GET_CONFIG, 12, {.config = {.offset = 250, .size = 10}}},
        {VHOST_GET_INFLIGHT_FD, 24, {.flight = {.queues = 1}}},
        {VHOST_SET_INFLIGHT_FD,
         24,
         {.flight = {.size = 99, .queues = 1, .queue_size = 8}}},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(wrong); i++) {
        fixture f;

        begin(&f);
        client_say(&f.c, wrong[i].request, wrong[i].size, &wrong[i].payload,
                   -1);
        assert_false(vhost_receive(f.v));
        assert_true(vhost_why(f.v)[0] != '\0');
        finish(&f);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tells_what_it_is),
        cmocka_unit_test(reads_and_writes),
        cmocka_unit_test(keeps_a_copy),
        cmocka_unit_test(gives_blocks_back),
        cmocka_unit_test(wrong_requests_get_errors),
        cmocka_unit_test(ends_a_queue),
        cmocka_unit_test(notes_what_it_writes),
        cmocka_unit_test(notes_when_the_log_comes_last),
        cmocka_unit_test(next_gate_goes_on),
        cmocka_unit_test(nonsense_ends_the_connection),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
