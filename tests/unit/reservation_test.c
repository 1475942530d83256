/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Taking a LUN, from a small target that knows reservations and has two paths:
 * another node takes it, or a path fails, when it hurts most.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include "unit.h"
#include "storage/scsi/attached.h"
#include "storage/scsi/lun-internal.h"
#include "storage/scsi/reservation.h"

#define PATHS    2
#define OURS     UINT64_C(0x514D000100000001)
#define ANOTHERS UINT64_C(0x514D000200000001)

enum { /* service actions of PERSISTENT RESERVE IN and OUT */
       READ_KEYS = 0,
       READ_RESERVATION = 1,
       RESERVE = 1,
       REGISTER_AND_IGNORE = 6
};

typedef struct {
    qm_link link;
    int readable;
    uint64_t key;   /* registered; 0: none */
    bool attention; /* its next answer says that it was preempted */
    int left;       /* answers until it fails; < 0: no end */
    GQueue commands;
    qm_link_done reset;
    void *reset_opaque;
} path;

static struct {
    path paths[PATHS];
    uint64_t other; /* another node's registration */
    uint64_t holder;
    int takes_at; /* with this command the other node takes the LUN; -1 */
} t;

/* --- the target ---------------------------------------------------------- */

static void
other_takes(void)
{
    t.takes_at = -1;
    t.holder = t.other = ANOTHERS;
    for (int i = 0; i < PATHS; i++) {
        t.paths[i].attention = t.paths[i].key != 0;
        t.paths[i].key = 0;
    }
}

static uint32_t
reserve_in(int action, uint8_t *buf)
{
    uint32_t n = 0;

    if (action == READ_RESERVATION) {
        if (t.holder == 0)
            return 8;
        qm__put_be32(buf + 4, 16);
        qm__put_be64(buf + 8, t.holder);
        buf[21] = QM_PR_TYPE;
        return 24;
    }
    assert_int_equal(action, READ_KEYS);
    for (int i = 0; i < PATHS; i++)
        if (t.paths[i].key != 0)
            qm__put_be64(buf + 8 + 8 * n++, t.paths[i].key);
    if (t.other != 0)
        qm__put_be64(buf + 8 + 8 * n++, t.other);
    qm__put_be32(buf + 4, 8 * n);
    return 8 + 8 * n;
}

static void
reserve_out(path *p, int action, const uint8_t *buf)
{
    if (action == REGISTER_AND_IGNORE) {
        p->key = qm__get_be64(buf + 8);
        if (t.paths[0].key != t.holder && t.paths[1].key != t.holder &&
            t.other != t.holder)
            t.holder = 0;
    } else {
        assert_int_equal(action, RESERVE);
        t.holder = p->key;
    }
}

static void
carry_out(path *p, qm_link_command *c)
{
    const uint8_t *cdb = c->request->cdb;
    qm_link_answer a = {.status = SCSI_STATUS_GOOD,
                        .moved = c->request->length};

    if (t.takes_at == cdb[0])
        other_takes();
    if (p->attention) {
        p->attention = false;
        a.status = SCSI_STATUS_CHECK_CONDITION;
        a.sense = (struct scsi_sense){.error_type = 0x70,
                                      .key = SCSI_SENSE_UNIT_ATTENTION,
                                      .ascq = 0x2A03};
    } else if (cdb[0] == SCSI_OPCODE_PERSISTENT_RESERVE_IN) {
        a.moved = reserve_in(cdb[1], c->iov[0].iov_base);
    } else if (cdb[0] == SCSI_OPCODE_PERSISTENT_RESERVE_OUT) {
        reserve_out(p, cdb[1], c->iov[0].iov_base);
    }
    c->answered(c, &a);
}

/* --- a path -------------------------------------------------------------- */

static bool
link_submit(qm_link *link, qm_link_command *c)
{
    g_queue_push_tail(&((path *) link)->commands, c);
    return true;
}

static void
link_forget(qm_link_command *c)
{
}

static bool
link_reset(qm_link *link, qm_link_done done, void *opaque)
{
    path *p = (path *) link;

    p->reset = done;
    p->reset_opaque = opaque;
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
    return ((const path *) link)->readable;
}

static short
link_events(const qm_link *link)
{
    return POLLIN;
}

static bool
link_service(qm_link *link, short revents)
{
    path *p = (path *) link;
    qm_link_done reset = p->reset;
    qm_link_command *c;

    p->reset = NULL;
    if (reset != NULL)
        reset(p->reset_opaque, true, ISCSI_TMR_FUNC_COMPLETE);
    while ((c = g_queue_peek_head(&p->commands)) != NULL) {
        if (p->left == 0)
            return false;
        p->left--;
        (void) g_queue_pop_head(&p->commands);
        carry_out(p, c);
    }
    return true;
}

static const char *
link_why(const qm_link *link)
{
    return "as the test wants";
}

static void
link_free(qm_link *link)
{
    path *p = (path *) link;

    g_queue_clear(&p->commands);
    close(p->readable);
}

static const qm_link_ops ops = {.submit = link_submit,
                                .forget = link_forget,
                                .reset_lun = link_reset,
                                .log_out = link_log_out,
                                .fd = link_fd,
                                .events = link_events,
                                .service = link_service,
                                .why = link_why,
                                .free = link_free};

static void
begin(void)
{
    memset(&t, 0, sizeof t);
    t.takes_at = -1;
    for (int i = 0; i < PATHS; i++)
        t.paths[i].left = -1;
}

static qm_lun *
open_path(int i)
{
    path *p = &t.paths[i];
    qm_lun *lun = g_new0(qm_lun, 1);

    p->link.ops = &ops;
    p->readable = eventfd(1, EFD_CLOEXEC);
    assert_true(p->readable >= 0);
    g_queue_init(&p->commands);
    lun->link = &p->link;
    lun->name = g_strdup_printf("path %d", i);
    lun->port_group = -1;
    g_queue_init(&lun->commands);
    return lun;
}

bool __wrap_qm__lun_open_path(const char *name, const char *disk,
                              qm_nexus nexus, bool bare, int64_t deadline,
                              qm_lun **ret_lun, GError **error);

/* @disk: "0", "1". */
bool
__wrap_qm__lun_open_path(const char *name, const char *disk, qm_nexus nexus,
                         bool bare, int64_t deadline, qm_lun **ret_lun,
                         GError **error)
{
    *ret_lun = open_path(disk[0] - '0');
    return true;
}

/* --- tests --------------------------------------------------------------- */

static bool
always(void *opaque, GError **error)
{
    return true;
}

static void
takes_it(void **state)
{
    qm_lun *lun;
    uint64_t key;

    begin();
    lun = open_path(0);
    CHECK_OK(qm__pr_acquire(lun, 1, always, NULL, qm__deadline_in(10 * QM_S),
                            &key, &err));
    assert_true(t.holder == key && t.paths[0].key == key);
    qm__lun_drop(lun);
}

/* Whatever it still has to ask of the LUN: who has taken it since gets no
 * discard of ours, of which some targets ask no reservation. */
static void
sees_who_took_it_since(void **state)
{
    qm_lun *lun;
    uint64_t key;

    begin();
    lun = open_path(0);
    t.takes_at = SCSI_OPCODE_MODESENSE6;
    CHECK_FAILS(qm__pr_acquire(lun, 1, always, NULL, qm__deadline_in(10 * QM_S),
                               &key, &err),
                QM_ERROR_CONFLICT);
    assert_int_equal(t.takes_at, -1);
    assert_true(t.holder == ANOTHERS);
    qm__lun_drop(lun);
}

/* One path fails while another one joins: a guest that runs by both keeps what
 * works. */
static void
a_path_that_fails_takes_none_along(void **state)
{
    char *disks[] = {(char *) "0", (char *) "1", NULL};
    const qm_attached a = {.name = (char *) "a LUN", .paths = disks};

    for (int left = 0; left < 4; left++) {
        begin();
        t.holder = t.paths[0].key = OURS;
        t.paths[0].left = left;
        CHECK_OK(qm__attached_join(&a, OURS, qm__deadline_in(10 * QM_S), &err));
        assert_true(t.holder == OURS && t.paths[1].key == OURS);
    }
}

static void
joins_no_other_holder(void **state)
{
    char *disks[] = {(char *) "0", (char *) "1", NULL};
    const qm_attached a = {.name = (char *) "a LUN", .paths = disks};

    begin();
    t.holder = t.paths[0].key = OURS;
    t.takes_at = SCSI_OPCODE_PERSISTENT_RESERVE_OUT;
    CHECK_FAILS(qm__attached_join(&a, OURS, qm__deadline_in(10 * QM_S), &err),
                QM_ERROR_CONFLICT);
    assert_true(t.holder == ANOTHERS);
    assert_true(t.paths[0].key == 0 && t.paths[1].key == 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(takes_it),
        cmocka_unit_test(sees_who_took_it_since),
        cmocka_unit_test(a_path_that_fails_takes_none_along),
        cmocka_unit_test(joins_no_other_holder),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
