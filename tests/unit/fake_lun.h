/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_TESTS_FAKE_LUN_H
#define QM_TESTS_FAKE_LUN_H

/*
 * Sessions to a LUN in memory, which answer the newest command first, and are
 * lost or fall silent when a test wants it.  Each may have a thread of its own.
 */
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include "storage/scsi/lun-internal.h"

#define FAKE_BLOCK 4096

typedef struct {
    qm_link link;
    uint8_t *memory;
    int event;       /* counts the commands that wait */
    GQueue commands; /* qm_link_command */
    int left;        /* answers until it is lost; < 0: no end */
    bool silent;     /* then it only says nothing more */
    gint *answers;   /* of this session and others; NULL: not counted */
} fake_link;

static inline bool
fake_link_submit(qm_link *link, qm_link_command *c)
{
    fake_link *f = (fake_link *) link;
    uint64_t one = 1;

    g_queue_push_tail(&f->commands, c);
    g_assert(write(f->event, &one, sizeof one) == sizeof one);
    return true;
}

static inline void
fake_link_carry_out(const fake_link *f, const qm_link_command *c)
{
    uint8_t *at = f->memory + qm__get_be64(c->request->cdb + 2) * FAKE_BLOCK;

    for (int i = 0; i < c->n_iov; at += c->iov[i++].iov_len)
        if (c->request->direction == SCSI_XFER_WRITE)
            memcpy(at, c->iov[i].iov_base, c->iov[i].iov_len);
        else
            memcpy(c->iov[i].iov_base, at, c->iov[i].iov_len);
}

static inline bool
fake_link_service(qm_link *link, short revents)
{
    fake_link *f = (fake_link *) link;
    qm_link_command *c;
    qm_link_answer a = {.status = SCSI_STATUS_GOOD};
    uint64_t n;

    if ((revents & POLLIN) == 0)
        return true;
    if (f->left == 0 && !f->silent)
        return false;
    g_assert(read(f->event, &n, sizeof n) == sizeof n);
    if (f->left == 0)
        return true;
    f->left--;
    c = g_queue_pop_tail(&f->commands);
    fake_link_carry_out(f, c);
    a.moved = c->request->length;
    if (f->answers != NULL)
        g_atomic_int_inc(f->answers);
    c->answered(c, &a);
    return true;
}

static inline void
fake_link_forget(qm_link_command *c)
{
}

static inline bool
fake_link_log_out(qm_link *link, qm_link_done done, void *opaque)
{
    return false;
}

static inline int
fake_link_fd(const qm_link *link)
{
    return ((const fake_link *) link)->event;
}

static inline short
fake_link_events(const qm_link *link)
{
    return POLLIN;
}

static inline const char *
fake_link_why(const qm_link *link)
{
    return "as the test wants";
}

static inline void
fake_link_free(qm_link *link)
{
    fake_link *f = (fake_link *) link;

    g_queue_clear(&f->commands);
    g_assert(close(f->event) == 0);
    g_free(f);
}

static const qm_link_ops fake_link_ops = {
    .submit = fake_link_submit,
    .forget = fake_link_forget,
    .log_out = fake_link_log_out,
    .fd = fake_link_fd,
    .events = fake_link_events,
    .service = fake_link_service,
    .why = fake_link_why,
    .free = fake_link_free,
};

/* @left, @silent, @answers: see above. */
static inline qm_lun *
fake_lun_new(uint8_t *memory, uint64_t size, int left, bool silent,
             gint *answers)
{
    fake_link *f = g_new0(fake_link, 1);
    qm_lun *lun = g_new0(qm_lun, 1);

    *f = (fake_link){.link = {.ops = &fake_link_ops},
                     .memory = memory,
                     .event = eventfd(0, EFD_SEMAPHORE | EFD_NONBLOCK),
                     .left = left,
                     .silent = silent,
                     .answers = answers};
    g_assert(f->event >= 0);
    lun->link = &f->link;
    lun->name = g_strdup("a LUN in memory");
    lun->ways = g_strsplit("memory", " ", 0);
    lun->info = (qm_lun_info){
        .block_size = FAKE_BLOCK, .size = size, .max_transfer = 1024 * 1024};
    g_queue_init(&lun->commands);
    return lun;
}

#endif
