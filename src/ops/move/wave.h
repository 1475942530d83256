/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_WAVE_H
#define QM_OPS_WAVE_H

/*
 * The constraints of a batch of moves.  A wave is the VMs that Pacemaker gets
 * in one update of the CIB.
 */
#include "mover.h"
#include "pacemaker/model/cib-model.h"

typedef struct {
    const qm_op_context *ctx;
    GArray *movers; /* qm_mover */
    /* The last simulation of all queued moves: */
    bool plain;
    char *conditions; /* what it depends on, besides the configuration */
    int64_t epoch;    /* of that configuration, with our own updates since */
    int64_t updates;  /* of the CIB's status; -1 after an update of ours */
} qm_waves;

/* Are the queued moves live migrations that affect nothing else?  It simulates
 * again only after a relevant change. */
bool qm__waves_are_plain(qm_waves *w);
/* Adds the constraints of @wave (qm_mover), and removes those of earlier waves.
 * If the moves would affect anything else, @wave is cut to its first one. */
bool qm__wave_commit(qm_waves *w, GPtrArray *wave, GError **error);
/* Removes the constraints of the VMs that have arrived, as far as they then
 * stay. */
void qm__waves_release(qm_waves *w);

#endif
