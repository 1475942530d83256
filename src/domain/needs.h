/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NEEDS_H
#define QM_NEEDS_H

/*
 * What a VM needs of a host, from its domain XML.  Pure.
 */
#include <stdint.h>
#include <glib.h>
#include <quickmig/error.h>
#include "cpu-check.h"

typedef struct {
    uint64_t memory; /* bytes */
    bool hugepages;  /* set aside before: not of the memory that is free */
    uint64_t page;   /* their size, KiB; 0: the host's usual one */
    bool pages;      /* of several sizes: how much of each is not looked at */
    unsigned vcpus;
    char *type;     /* "kvm", "qemu" */
    char *arch;     /* "x86_64"; NULL: not said */
    char *machine;  /* "pc-q35-7.2"; NULL: not said */
    char *emulator; /* path; NULL: libvirt's choice */
    char *cpu;      /* the <cpu> element; NULL: none, or the host's own CPU */
    qm_cpu_check cpu_check; /* what of it libvirt checks */
    bool host_cpu; /* host-passthrough, host-model, maximum: as where it runs */
    char *cpus, *nodes; /* that it is pinned to: "0-3"; NULL: to none */
    GStrv bridges, networks, devices; /* of its interfaces */
} qm_needs;

/* INVALID: not a domain. */
bool qm__needs_parse(const char *xml, qm_needs **ret, GError **error);
void qm__needs_free(qm_needs *needs);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_needs, qm__needs_free)

#endif
