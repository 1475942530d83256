/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VERDICT_H
#define QM_VERDICT_H

/*
 * What a node tells Pacemaker of a VM, from what it found out.  Pure.
 *
 * Location constraints keep a VM off every node that says "no", one that runs
 * there included.  So "no" is said only while the VM has a better node:
 *
 *   here    it runs there
 *   (none)  nothing speaks against it.  Most nodes think so of most VMs, and
 *           each attribute costs Pacemaker time
 *   doubt   something may: used when nothing better is left
 *   last    not a destination, but Pacemaker may try it when no other node is
 *           left
 *   no      not a destination, and another node is left
 */
#include "pacemaker/model/published.h"

/* What was found out of a VM on this host. */
typedef enum {
    QM_FINDING_HERE,    /* it runs here */
    QM_FINDING_NOTHING, /* nothing speaks against it */
    QM_FINDING_DOUBT,
    QM_FINDING_CERTAIN,   /* a start would fail */
    QM_FINDING_LIKELY,    /* it would probably fail, or the guest would have no
                             network: only a node without objection is better */
    QM_FINDING_REHEARSAL, /* one has failed, perhaps long ago: never a ban */
} qm_finding;

/* NULL: none.  @told: with what @self said last: "no" needs two surveys that
 * agree. */
const char *qm__verdict(const qm_told *told, const char *self,
                        const char *resource, qm_finding finding);
/* The same for a VM that should run and runs nowhere: for whatever reason,
 * Pacemaker does not use the nodes that looked better. */
const char *qm__verdict_stranded(const qm_told *told, const char *self,
                                 const char *resource, qm_finding finding);

#endif
