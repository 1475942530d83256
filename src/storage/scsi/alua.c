/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * SPC-4, 5.15 and 6.37.  A port group's state says how good its ports are, and
 * one of those that are equally good may be marked as preferred.  What a target
 * does not tell is taken for good: then the paths are alike.
 */
#include "config.h"
#include <string.h>
#include "alua.h"
#include "lun-internal.h"

#define GROUPS_LENGTH 1024 /* bytes of an answer: 85 groups of two ports */
#define PAGE_LENGTH   252

enum {
    SCSI_MAINTENANCE_IN = 0xA3,
    REPORT_GROUPS = 0x0A,
    PAGE_IDENTIFICATION = 0x83,
    OF_THE_PORT = 1,  /* association of a designator … */
    PORT_GROUP = 5,   /* … and its type */
    PREFERRED = 0x80, /* in a group's first byte … */
    STATE = 0x0f,     /* … see rank_of() */
    GROUP_LENGTH = 8, /* bytes, and 4 a port */
};

int
qm__alua_group(const uint8_t *page, size_t length)
{
    size_t end, at = 4;

    if (length < 4 || page[1] != PAGE_IDENTIFICATION)
        return -1;
    end = MIN(length, 4 + ((size_t) page[2] << 8 | page[3]));
    while (at + 4 <= end && at + 4 + page[at + 3] <= end) {
        const uint8_t *d = page + at;

        if ((d[1] >> 4 & 3) == OF_THE_PORT && (d[1] & 0x0f) == PORT_GROUP &&
            d[3] == 4)
            return d[6] << 8 | d[7];
        at += 4 + (size_t) d[3];
    }
    return -1;
}

/* Less is better. */
static int
rank_of(uint8_t byte)
{
    static const int of_state[] = {
        [0] = 0, /* active/optimized */
        [1] = 1, /* active/non-optimized */
        [2] = 3, /* standby */
        [3] = 3, /* unavailable */
        [4] = 1, /* depends on the block */
    };
    int state = byte & STATE;
    int rank = state < (int) G_N_ELEMENTS(of_state) ? of_state[state] : 3;

    return 2 * rank + ((byte & PREFERRED) != 0 ? 0 : 1);
}

bool
qm__alua_prefers_other(const uint8_t *answer, size_t length, int group)
{
    int best = INT32_MAX, ours = -1;
    size_t end, at = 4;

    if (length < 4)
        return false;
    end = MIN(length, 4 + (size_t) qm__get_be32(answer));
    while (at + GROUP_LENGTH <= end) {
        const uint8_t *g = answer + at;
        int rank = rank_of(g[0]);

        if ((g[2] << 8 | g[3]) == group)
            ours = rank;
        if (g[7] > 0) /* ports */
            best = MIN(best, rank);
        at += GROUP_LENGTH + 4 * (size_t) g[7];
    }
    return ours >= 0 && best < ours;
}

/* --- asking -------------------------------------------------------------- */

static void
fill(qm_scsi_request *r)
{
    *r = (qm_scsi_request){
        .cdb = {SCSI_MAINTENANCE_IN, REPORT_GROUPS, [8] = GROUPS_LENGTH >> 8},
        .cdb_length = 12,
        .direction = SCSI_XFER_READ,
        .length = GROUPS_LENGTH,
        .short_ok = true};
    G_STATIC_ASSERT((GROUPS_LENGTH & 0xff) == 0);
}

/* A target that refuses to say has no preference. */
bool
qm__lun_read_access(qm_lun *lun, int64_t deadline, GError **error)
{
    const qm_scsi_request identify = {
        .cdb = {SCSI_OPCODE_INQUIRY, 1, PAGE_IDENTIFICATION, 0, PAGE_LENGTH},
        .cdb_length = 6,
        .direction = SCSI_XFER_READ,
        .length = PAGE_LENGTH,
        .short_ok = true};
    uint8_t page[PAGE_LENGTH] = {0}, groups[GROUPS_LENGTH] = {0};
    qm_scsi_request ask;
    qm_scsi_status status;
    uint32_t length = 0;

    lun->info.second_best = false;
    if (!qm__scsi_execute(lun, "asking", &identify, page, deadline, &status,
                          &length, error))
        return false;
    lun->port_group =
        status.result == QM_SCSI_GOOD ? qm__alua_group(page, length) : -1;
    if (lun->port_group < 0)
        return true;
    fill(&ask);
    if (!qm__scsi_execute(lun, "asking", &ask, groups, deadline, &status,
                          &length, error))
        return false;
    if (status.result == QM_SCSI_GOOD)
        lun->info.second_best =
            qm__alua_prefers_other(groups, length, lun->port_group);
    return true;
}

typedef struct {
    uint8_t buf[GROUPS_LENGTH];
    struct iovec iov;
    int group;
    qm_alua_cb cb;
    void *opaque;
} question;

static void
on_groups(void *opaque, const qm_scsi_status *status, uint32_t received)
{
    question *q = opaque;

    q->cb(q->opaque, status->result == QM_SCSI_GOOD &&
                         qm__alua_prefers_other(q->buf, received, q->group));
    g_free(q);
}

bool
qm__alua_ask(qm_lun *lun, qm_alua_cb cb, void *opaque)
{
    question *q;
    qm_scsi_request r;

    if (lun->lost || lun->port_group < 0)
        return false;
    q = g_new0(question, 1);
    *q = (question){.group = lun->port_group, .cb = cb, .opaque = opaque};
    q->iov = (struct iovec){q->buf, sizeof q->buf};
    fill(&r);
    if (qm__scsi_submit(lun, &r, &q->iov, 1, on_groups, q))
        return true;
    g_free(q);
    return false;
}
