/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CPUSET_H
#define QM_CPUSET_H

/*
 * Lists of processors or NUMA nodes, as libvirt and the kernel write them:
 * "0-3,^2,8".  Pure.
 */
#include <sched.h>

#define QM_CPUSET_MAX 16384 /* as libvirt has it */

typedef struct {
    cpu_set_t bits[QM_CPUSET_MAX / CPU_SETSIZE];
} qm_cpuset;

/* false: it is not such a list, or an empty one. */
bool qm__cpuset_parse(const char *text, qm_cpuset *ret);
/* As libvirt prints it; the caller frees. */
char *qm__cpuset_text(const qm_cpuset *set);
/* Leaves in @set what is in @other, too.  false: nothing is. */
bool qm__cpuset_keep(qm_cpuset *set, const qm_cpuset *other);
/* Adds what is in @other. */
void qm__cpuset_add(qm_cpuset *set, const qm_cpuset *other);
bool qm__cpuset_equal(const qm_cpuset *a, const qm_cpuset *b);

#endif
