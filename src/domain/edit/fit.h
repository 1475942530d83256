/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FIT_H
#define QM_FIT_H

/*
 * What a domain XML asks of a host and this one does not have, though the guest
 * can do without: media in drives, the address that its display listens on, the
 * processors and NUMA nodes that it is pinned to.  Pure.
 */
#include <glib.h>
#include "domain/disks.h"

typedef struct {
    const char *node;
    /* Its addresses with their networks: "10.77.0.2/24"; ends in NULL. */
    const char *const *addresses;
    /* @medium has a path, a pool and volume, or else an element. */
    bool (*is_missing)(const qm_disk *medium, void *opaque);
    const char *cpus, *nodes; /* "0-3"; NULL: not known */
    void *opaque;
} qm_fit_host;

/*
 * Ejects media that are missing on @host, and lets displays that are bound to
 * another host's address listen on the address that @host has in the same
 * network, or else on loopback only.  Pinned is what @host has of the
 * processors and nodes, or else it runs on all.  What the vault says is kept in
 * the XML's metadata, so that the next host is asked for that.
 * @ret_xml NULL: @xml will do as it is.  @ret_changes: what was changed, a line
 * each.
 */
bool qm__fit(const char *xml, const qm_fit_host *host, char **ret_xml,
             GStrv *ret_changes, GError **error);

/* Addresses of one host that the displays in @xml listen on; none: empty. */
bool qm__fit_bound(const char *xml, GStrv *ret_addresses, GError **error);

#endif
