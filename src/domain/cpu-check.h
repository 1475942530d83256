/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CPU_CHECK_H
#define QM_CPU_CHECK_H

/*
 * Would libvirt refuse to start a guest for its CPU?  Its comparison of CPUs
 * alone does not tell: what it checks at a start is said by check= of <cpu>.
 * Pure.
 */
#include <glib.h>

typedef enum {
    QM_CPU_CHECK_NONE,    /* QEMU leaves out what the host has not */
    QM_CPU_CHECK_PARTIAL, /* compared before QEMU starts */
    QM_CPU_CHECK_FULL,    /* QEMU starts, and has to have all of it */
    QM_CPU_CHECK_MOVE,    /* the CPU of the node that it runs on: a start does
                             not need it, its saved state does */
} qm_cpu_check;

typedef struct {
    char *text;
    bool certain; /* a start would fail */
} qm_cpu_problem;

void qm__cpu_problem_free(qm_cpu_problem *problem);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_cpu_problem, qm__cpu_problem_free)

/* What libvirt answered when it compared a CPU with this host's. */
typedef struct {
    bool unknown;     /* it does not know the model, or a feature; else: the
                         host lacks something */
    const char *text; /* its words */
    bool by_host;     /* the host's CPU would do, without QEMU's opinion */
    const char *capabilities; /* the domain capabilities; NULL: none */
} qm_cpu_answer;

/*
 * libvirt compared them and found nothing.  Since version 10 it does so for
 * models that it does not know as well, and refuses them at the start.
 */
qm_cpu_problem *
qm__cpu_judge_accepted(const char *cpu, const char *capabilities);

/* NULL: no reason to expect that a start fails.  The caller frees. */
qm_cpu_problem *
qm__cpu_judge(const char *cpu, qm_cpu_check check, const qm_cpu_answer *answer);

#endif
