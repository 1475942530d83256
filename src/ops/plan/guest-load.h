/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_GUEST_LOAD_H
#define QM_OPS_GUEST_LOAD_H

/*
 * A running guest's load, measured by quickmigd on its node.
 */
#include "hints/peer.h"

typedef struct {
    bool known;
    uint64_t dirty_rate; /* bytes/s */
    unsigned usage;      /* of its busiest vCPU, in thousandths of a CPU */
} qm_guest_load;

/* Asks the node with this ID, which takes a second to measure.  Returns what
 * qm__guest_load_receive() needs; NULL: nobody will answer. */
qm_peer *
qm__guest_load_ask(uint32_t node, const uint8_t *uuid, const char *resource);
/* @peer may be NULL. */
qm_guest_load qm__guest_load_receive(qm_peer *peer, const uint8_t *uuid);

#endif
