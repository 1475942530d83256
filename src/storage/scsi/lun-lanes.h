/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LUN_LANES_H
#define QM_LUN_LANES_H

/*
 * More logins to a LUN that is being read, each with a thread of its own: one
 * connection brings no more than one processor can take off it.  They only
 * read, and never register.  They are an offer: the target may refuse some, and
 * what a lost one did not read is left to whoever asked.
 */
#include "lun.h"

#define QM_LANES_MAX 3

typedef struct qm_lanes qm_lanes;

/* @ok: it was read; else anything may be in the buffer. */
typedef void (*qm_lanes_cb)(void *opaque, bool ok);

/* qm__lun_open(), called by the lane's thread. */
typedef bool (*qm_lane_open)(const qm_lun_params *params, int64_t deadline,
                             qm_lun **ret_lun, GError **error);

/* Up to @n, which log in meanwhile, as @params says (address, initiator,
 * secret, portals), to the LUN that @info tells of.  NULL: there can be none.
 */
qm_lanes *qm__lanes_new(const qm_lun_params *params, const qm_lun_info *info,
                        unsigned n, qm_lane_open open);
/* Every outstanding callback is made.  Waits for no target.  NULL ok. */
void qm__lanes_free(qm_lanes *all);

/* false: none has less than @busy bytes on their way, and @cb will not be
 * called.  Else it is called once, from service() or free(), and the buffer is
 * the lane's until then.  Offset and length as in qm__lun_submit(). */
bool qm__lanes_read(qm_lanes *all, uint64_t offset, void *buf, uint32_t length,
                    uint64_t busy, qm_lanes_cb cb, void *opaque);
int qm__lanes_fd(const qm_lanes *all); /* readable: service() has work */
void qm__lanes_service(qm_lanes *all);

#endif
