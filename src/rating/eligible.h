/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ELIGIBLE_H
#define QM_ELIGIBLE_H

/*
 * Can a VM run on a host?  A table of checks over what was found out.  Pure.
 *
 * Certain is only what makes libvirt refuse a start now.  All else is an
 * opinion: memory may be freed, and a guest that cannot be continued can
 * still be booted.
 */
#include "base/topology.h"
#include "facts.h"
#include "domain/cpu-check.h"
#include "domain/needs.h"

/* What a host has, beyond its facts. */
typedef struct {
    GStrv types;     /* "kvm", "qemu" */
    GStrv emulators; /* whose machines these are */
    GStrv machines;
    GStrv links;             /* network interfaces, bridges among them */
    GStrv networks;          /* active ones of libvirt's; NULL: not known */
    GStrv inactive_networks; /* may be NULL */
    bool hooks; /* scripts run before a start: they may make networks, and
                   huge pages */
    char *cpus, *nodes;            /* "0-3"; NULL: not known */
    qm_pages pages[QM_PAGE_SIZES]; /* the last one's size is 0 */
    uint64_t page;                 /* the usual size, KiB */
} qm_host;

typedef struct {
    const qm_needs *needs;
    const qm_host *host;
    const qm_node_facts *facts;
    const qm_node_facts *owner;  /* of the node that it runs on; NULL: none, or
                               not known */
    const char *runs_as;         /* what "q35" means there; NULL: its XML says
                                    it, or nobody knows */
    bool here;                   /* it runs on this very host */
    const qm_cpu_problem *cpu;   /* NULL: none */
    const char *storage_problem; /* NULL: none */
} qm_candidate;

/* Why not, in one line; NULL: it can.  What is not known does not count.
 * @ret_certain: a start would fail.  @ret_network (may be NULL): the host
 * lacks a bridge, network or network device. */
char *
qm__ineligible(const qm_candidate *c, bool *ret_certain, bool *ret_network);

#endif
