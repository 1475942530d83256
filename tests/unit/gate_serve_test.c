/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A gate's loop, with a client and a LUN whose answers the test gives: what
 * becomes of both in a moment in which several things happen.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>
#include "unit.h"
#include "gate.h"
#include "base/timeouts.h"
#include "storage/scsi/lun-internal.h"

#define BLOCK 512u
#define SIZE  (1u << 20)

/* --- the LUN ------------------------------------------------------------- */

typedef struct {
    int readable;
    GQueue commands;       /* qm_link_command */
    unsigned answers;      /* that it gives when it is asked next */
    int status, key, ascq; /* … with this */
    uint64_t size;         /* bytes */
    qm_link_done pong;
    void *pong_opaque;
} target;

static target t;

static bool
link_submit(qm_link *link, qm_link_command *c)
{
    g_queue_push_tail(&t.commands, c);
    return true;
}

static void
link_forget(qm_link_command *c)
{
}

static bool
link_ping(qm_link *link, qm_link_done done, void *opaque)
{
    t.pong = done;
    t.pong_opaque = opaque;
    return true;
}

static bool
link_log_out(qm_link *link, qm_link_done done, void *opaque)
{
    return false;
}

static int
link_fd(const qm_link *link)
{
    return t.readable;
}

static short
link_events(const qm_link *link)
{
    return POLLIN;
}

static void
answer(qm_link_command *c)
{
    qm_link_answer a = {.status = t.status,
                        .moved = c->request->length,
                        .sense = {.error_type = 0x70, .ascq = t.ascq}};

    a.sense.key = (enum scsi_sense_key) t.key;
    if (c->request->cdb[0] == SCSI_OPCODE_SERVICE_ACTION_IN) {
        qm__put_be64(c->iov[0].iov_base, t.size / BLOCK - 1);
        qm__put_be32((uint8_t *) c->iov[0].iov_base + 8, BLOCK);
    }
    c->answered(c, &a);
}

static void
answer_ping(void)
{
    qm_link_done pong = t.pong;

    t.pong = NULL;
    pong(t.pong_opaque, true, 0);
}

static bool
link_service(qm_link *link, short revents)
{
    while (t.answers > 0 && t.commands.length > 0) {
        t.answers--;
        answer(g_queue_pop_head(&t.commands));
    }
    if (t.answers > 0 && t.pong != NULL) {
        t.answers--;
        answer_ping();
    }
    return true;
}

static const char *
link_why(const qm_link *link)
{
    return "";
}

static void
link_free(qm_link *link)
{
    g_queue_clear(&t.commands);
    if (t.pong != NULL)
        t.pong(t.pong_opaque, false, 0);
    t.pong = NULL;
}

static const qm_link_ops ops = {.submit = link_submit,
                                .forget = link_forget,
                                .ping = link_ping,
                                .log_out = link_log_out,
                                .fd = link_fd,
                                .events = link_events,
                                .service = link_service,
                                .why = link_why,
                                .free = link_free};

static void
give(unsigned answers)
{
    t.answers = answers;
}

/* --- the gate ------------------------------------------------------------ */

typedef struct {
    gate *g;
    loop *loop;
    qm_link link;
    unsigned answered;
    uint32_t error; /* of the last answer */
} fixture;

static gate_settings settings = {.disk = (char *) "vda",
                                 .vm_name = (char *) "vm",
                                 .url = {.text = (char *) "a LUN"},
                                 .reconnect_limit_s = 60};

static void
begin(fixture *f, qm_gate_state state)
{
    qm_lun *lun = g_new0(qm_lun, 1);

    *f = (fixture){.link = {.ops = &ops}};
    t = (target){.size = SIZE, .readable = eventfd(1, EFD_CLOEXEC)};
    assert_true(t.readable >= 0);
    lun->link = &f->link;
    lun->name = g_strdup("a LUN");
    lun->key = 1;
    lun->info = (qm_lun_info){
        .block_size = BLOCK, .size = SIZE, .max_transfer = SIZE, .fua = true};
    g_queue_init(&lun->commands);
    f->loop = loop_new();
    f->g = gate_new(&settings, f->loop, NULL);
    f->g->state = state;
    f->g->lun = lun;
    f->g->info = lun->info;
    f->g->export = (nbd_export){.size = SIZE, .block_size = BLOCK};
    f->g->tick_at = qm__deadline_in(3600 * QM_S);
}

static void
finish(fixture *f)
{
    queue_orphan(f->g, f);
    gate_free(f->g);
    loop_free(f->loop);
    close(t.readable);
}

static void
on_answer(request *r, uint32_t error)
{
    fixture *f = r->conn;

    f->answered++;
    f->error = error;
    request_put(f->g->pool, r);
}

/* As a guest whose queue is served. */
static void
ask(fixture *f, nbd_command command, uint64_t offset)
{
    request *r = request_get(f->g->pool, BLOCK);

    r->conn = f;
    r->answer = on_answer;
    r->command = command;
    r->offset = offset;
    r->length = BLOCK;
    queue_submit(f->g, r);
    merge_send(f->g);
}

static void
hear(fixture *f, unsigned answers)
{
    give(answers);
    assert_true(qm__lun_service(f->g->lun, POLLIN));
}

/* --- clients ------------------------------------------------------------- */

/* Returns its end. */
static int
connect_client(fixture *f)
{
    gate_client *c = g_new0(gate_client, 1);
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds),
                     0);
    c->nbd =
        nbd_conn_new(fds[0], &f->g->export, f->g->pool, queue_submit, f->g);
    c->process = g_new0(fence_process, 1);
    c->process->pid = 1;
    c->process->pidfd = eventfd(0, EFD_CLOEXEC);
    c->process->connections = 1;
    g_ptr_array_add(f->g->processes, c->process);
    g_ptr_array_add(f->g->clients, c);
    return fds[1];
}

static void
on_news(void *opaque, gate_news news, const GError *error)
{
    fixture *f = opaque;

    assert_int_equal(news, GATE_MEASURE_ENDED);
    assert_null(error);
    f->g->quit = true;
}

/* The LUN has grown.  A client that has something to say in the moment in which
 * that is told has to connect again like others. */
static void
a_busy_client_learns_the_size(void **state)
{
    static const uint8_t flags[NBD_CLIENT_FLAGS] = {0, 0, 0, 1};
    fixture f;
    int peer;

    begin(&f, QM_GATE_OPEN);
    f.g->notify = on_news;
    f.g->notify_opaque = &f;
    peer = connect_client(&f);
    assert_int_equal(write(peer, flags, sizeof flags), sizeof flags);
    t.size = 2 * SIZE;
    CHECK_OK(gate_measure(f.g, true, &err));
    give(1);
    gate_run(f.g);
    assert_int_equal(f.g->export.size, 2 * SIZE);
    assert_int_equal(f.g->clients->len, 0);
    close(peer);
    finish(&f);
}

/* --- storage ------------------------------------------------------------- */

/* The new owner's LUN RESET ends the commands of a gate one after the other: it
 * stays connected until the last one, and until the target knows that. */
static void
fenced_it_stays_until_all_has_ended(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    for (unsigned i = 0; i < 3; i++)
        ask(&f, NBD_CMD_WRITE, i * 2 * BLOCK);
    gate_must_fence(f.g, "as the test wants");
    gate_fence(f.g);
    assert_int_equal(f.g->state, QM_GATE_FENCED);
    for (unsigned i = 0; i < 3; i++) {
        assert_non_null(f.g->lun);
        hear(&f, 1);
        gate_part(f.g);
    }
    assert_non_null(f.g->lun);
    assert_non_null(t.pong);
    answer_ping();
    gate_part(f.g);
    assert_null(f.g->lun);
    assert_int_equal(f.answered, 0);
    finish(&f);
}

/* Whoever tells it to quit. */
static void
fenced_it_ends_no_sooner(void **state)
{
    fixture f;

    begin(&f, QM_GATE_OPEN);
    for (unsigned i = 0; i < 3; i++)
        ask(&f, NBD_CMD_WRITE, i * 2 * BLOCK);
    gate_must_fence(f.g, "as the test wants");
    gate_fence(f.g);
    f.g->quit = true;
    give(4); /* the ping's, too */
    gate_run(f.g);
    assert_null(f.g->lun);
    assert_int_equal(t.answers, 0);
    finish(&f);
}

/* It had found no room, and finds some now that all is said to be written. */
static void
drained_nothing_is_written(void **state)
{
    fixture f;
    bool ended;

    begin(&f, QM_GATE_OPEN);
    t.status = SCSI_STATUS_CHECK_CONDITION;
    t.key = SCSI_SENSE_DATA_PROTECTION;
    t.ascq = 0x2707;
    ask(&f, NBD_CMD_WRITE, 0);
    hear(&f, 1);
    assert_int_equal(f.g->n_waiting, 1);
    t.status = SCSI_STATUS_GOOD;
    CHECK_OK(gate_drain(f.g, &ended, &err));
    queue_drain(f.g);
    hear(&f, 1);
    gate_drain_ended(f.g);
    assert_int_equal(f.g->state, QM_GATE_DRAINED);
    queue_try_held(f.g);
    assert_int_equal(t.commands.length, 0);
    CHECK_OK(gate_open(f.g, &err));
    assert_int_equal(t.commands.length, 1);
    hear(&f, 1);
    assert_int_equal(f.answered, 1);
    assert_int_equal(f.error, NBD_OK);
    finish(&f);
}

/* A session is lost: after how many µs may the next one begin? */
static int64_t
pause_after_loss(fixture *f)
{
    f->g->state = QM_GATE_OPEN;
    gate_session_lost(f->g);
    assert_int_equal(f->g->state, QM_GATE_RECONNECTING);
    return f->g->retry_at != 0 ? qm__remaining(f->g->retry_at) : 0;
}

static void
sessions_that_do_not_last_get_rarer(void **state)
{
    int64_t now, first;
    fixture f;

    begin(&f, QM_GATE_OPEN);
    now = qm__now();
    f.g->begun = now - 60 * QM_S;
    assert_int_equal(pause_after_loss(&f), 0);
    f.g->begun = qm__now();
    assert_int_equal(pause_after_loss(&f), 0); /* it may happen */
    first = pause_after_loss(&f);
    assert_true(first > 0 && first < 100 * QM_MS);
    for (int i = 0; i < 8; i++)
        (void) pause_after_loss(&f);
    assert_true(pause_after_loss(&f) > 400 * QM_MS);
    f.g->begun = now - 60 * QM_S;
    assert_int_equal(pause_after_loss(&f), 0);
    finish(&f);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_client_learns_the_size),
        cmocka_unit_test(fenced_it_stays_until_all_has_ended),
        cmocka_unit_test(fenced_it_ends_no_sooner),
        cmocka_unit_test(drained_nothing_is_written),
        cmocka_unit_test(sessions_that_do_not_last_get_rarer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
