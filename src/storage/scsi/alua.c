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

const qm_scsi_request qm__lun_ask_groups = {
    .cdb = {SCSI_MAINTENANCE_IN, REPORT_GROUPS, [8] = QM_LUN_GROUPS >> 8},
    .cdb_length = 12,
    .direction = SCSI_XFER_READ,
    .length = QM_LUN_GROUPS,
    .short_ok = true};
static_assert((QM_LUN_GROUPS & 0xff) == 0);

static bool
parse_groups(qm_lun *lun, const uint8_t *answer, uint32_t length,
             uint64_t *ret_second_best)
{
    *ret_second_best = qm__alua_prefers_other(answer, length, lun->port_group);
    return true;
}

bool
qm__alua_ask(qm_lun *lun, qm_lun_query_cb cb, void *opaque)
{
    return !lun->lost && lun->port_group >= 0 &&
           qm__scsi_query(lun, &qm__lun_ask_groups, parse_groups, cb, opaque);
}
