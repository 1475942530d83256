/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_TOPOLOGY_H
#define QM_TOPOLOGY_H

/*
 * What this host is made of, by its kernel.
 */
#include <stdint.h>

/* Processors and NUMA nodes that are there: "0-3"; NULL: the kernel does not
 * say.  The caller frees. */
char *qm__host_cpus(void);
char *qm__host_nodes(void);

/* Huge pages of one size. */
typedef struct {
    uint64_t size;  /* KiB */
    uint64_t total; /* pages, with those that the kernel would add */
    uint64_t free;
} qm_pages;

#define QM_PAGE_SIZES 8

/* @ret: QM_PAGE_SIZES of them; after the last one the size is 0. */
void qm__host_pages(qm_pages *ret);
/* The size that is taken if none is named, KiB; 0: there are none. */
uint64_t qm__host_page_size(void);

typedef struct {
    unsigned vendor, product;
    unsigned bus, device; /* they count if there is no vendor */
} qm_usb_id;

bool qm__host_has_usb(const char *sysfs, qm_usb_id id);

#endif
