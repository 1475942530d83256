/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_PROTECT_REPORT_H
#define QM_CLI_PROTECT_REPORT_H

/*
 * What quickmig protect knows, and how it tells what it does or would do.
 */
#include "domain/domxml.h"
#include "ops/hardware.h"
#include "options.h"
#include "ops/takeover.h"

typedef struct {
    const cli_options *o;
    qm_url *url;
    char *xml; /* with secrets */
    qm_domxml *dom;
    GPtrArray *carriers; /* qm_carrier, of the cluster; NULL: not known */
    qm_hardware *hardware;
    qm_vm *vm;        /* libvirt here; NULL: none (only with --xml) */
    unsigned defined; /* qm_defined, of the VM here */
    GPtrArray *checks;
    bool formatted; /* the vault is this VM's already */
    bool again;     /* only the vault knows it: its resource was deleted */
    bool kept;      /* a takeover was cut off: the vault knows how far it was */
    qm_record record;
    bool off;      /* it is not to be started */
    qm_vd *before; /* its resource under VirtualDomain; NULL: none */
    qm_node self;
    uint64_t rate; /* of its last save, bytes a second; 0: not known */
    qm_vm_config *plan;
    char *node; /* where it was started */
} cli_protecting;

/* After the deed, or instead of it. */
void cli_protect_report(const cli_protecting *p, GString *out);
/* Of what an earlier command had begun, with the resource @id. */
void
cli_protect_report_rest(const cli_protecting *p, const char *id, GString *out);

/* Warns of displays that listen on an address of this host. */
void cli_protect_report_displays(const cli_protecting *p);

#endif
