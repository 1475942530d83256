/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CONFIG_MIGRATION_URI_H
#define QM_CONFIG_MIGRATION_URI_H

/*
 * The other nodes' addresses for direct migration: patterns with %n.
 */
#include <quickmig/error.h>
#include "params.h"

/* Is @pattern fit for the parameter migration_uri?  INVALID. */
bool qm__migration_uri_check(const char *pattern, GError **error);
/* The same for migration_address. */
bool qm__migration_address_check(const char *pattern, GError **error);
/* @pattern for @node, and never waiting for a terminal.  The caller frees. */
char *qm__migration_uri(const char *pattern, const char *node);
/* Where QEMU sends the memory; NULL if @pattern is.  The caller frees. */
char *qm__migration_address(const char *pattern, const char *node);
/* What protects the memory of a migration from QEMU to QEMU. */
typedef enum {
    QM_WIRE_CLEAR,
    QM_WIRE_TLS, /* QEMU's own, which needs certificates */
    QM_WIRE_SSH  /* see virt/ssh-tunnel.h */
} qm_wire;

/* For a migration to libvirt at @uri: clear only if that says qemu+tcp. */
qm_wire qm__uri_wire(const char *uri);
/* The same for @params, which have a migration_uri. */
qm_wire qm__migration_wire(const qm_params *params);
/* Is the connection to libvirt encrypted? */
bool qm__migration_uri_is_encrypted(const char *pattern);

#endif
