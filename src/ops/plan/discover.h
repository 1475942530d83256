/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_DISCOVER_H
#define QM_OPS_DISCOVER_H

/*
 * Which VMs exist, which are protected, and what prevents protecting the
 * others.
 */
#include "virt/inventory.h"
#include "domain/hardware.h"
#include "ops/lookup/vm-report.h"
#include "ops/resource/virtual-domain.h"

typedef struct {
    char *uri;
    qm_inventory *inventory; /* NULL: see @error */
    GError *error;
} qm_hypervisor;

typedef struct {
    GPtrArray *hypervisors;     /* qm_hypervisor */
    GPtrArray *reports;         /* qm_vm_report; NULL: see @cluster */
    GError *cluster;            /* why the cluster cannot be read */
    GPtrArray *carriers;        /* its storage resources; or NULL */
    GPtrArray *pools;           /* its vault pools; or NULL */
    GPtrArray *virtual_domains; /* qm_vd, of all its nodes; with @reports */
} qm_discovery;

typedef struct {
    const qm_inventory_domain *domain;
    qm_hardware *hardware;      /* the caller frees; NULL: unreadable XML */
    const qm_vm_report *report; /* NULL: not protected, or unknown */
} qm_discovered_vm;

/* Empty @uris: this host. */
void qm__op_discover(const qm_op_context *ctx, char **uris, qm_discovery *ret);
void qm__discovery_clear(qm_discovery *d);
/* The details of one of @h's domains. */
void qm__discovery_vm(const qm_discovery *d, const qm_hypervisor *h,
                      const qm_inventory_domain *domain, qm_discovered_vm *ret);

#endif
