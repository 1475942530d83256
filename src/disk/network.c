/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Network disks that only QEMU can open: RBD, Gluster, NBD and others.  They
 * are identified by their address, and cannot be read.
 */
#include "config.h"
#include <netdb.h>
#include <string.h>
#include "base/bounded.h"
#include "disk.h"

#define NBD_PORT "10809"

/* Any server of such a cluster leads to the same image. */
static const char *const clustered[] = {"rbd", "gluster", "sheepdog", NULL};

typedef struct {
    char *host;
    struct addrinfo *found;
} lookup;

static void
clear_lookup(void *data)
{
    lookup *l = data;

    g_free(l->host);
    g_clear_pointer(&l->found, freeaddrinfo);
}

static bool
run_lookup(void *data, GError **error)
{
    static const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    lookup *l = data;

    if (getaddrinfo(l->host, NULL, &hints, &l->found) != 0)
        l->found = NULL;
    return true;
}

static bool
network_match(const qm_disk *layer)
{
    return layer->protocol != NULL;
}

static void
add_id(const qm_disk *layer, const char *host, const char *port, GPtrArray *ids)
{
    g_autofree char *export = g_canonicalize_filename(
        layer->export != NULL ? layer->export : "", "/");

    g_ptr_array_add(ids,
                    g_strjoin(" ", layer->protocol, host, port, export, NULL));
}

static void
network_identity(const qm_disk *layer, const qm_disk_host *host, GPtrArray *ids)
{
    const char *port = layer->port != NULL                   ? layer->port
                       : strcmp(layer->protocol, "nbd") == 0 ? NBD_PORT
                                                             : "";
    char address[NI_MAXHOST];
    lookup *l;

    if (layer->host == NULL || g_strv_contains(clustered, layer->protocol)) {
        add_id(layer, "", "", ids);
        return;
    }
    add_id(layer, layer->host, port, ids);
    if (g_path_is_absolute(layer->host)) /* a Unix socket */
        return;
    l = g_atomic_rc_box_new0(lookup);
    l->host = g_strdup(layer->host);
    if (qm__bounded("resolving a disk's server", run_lookup, l, clear_lookup,
                    host->deadline, NULL))
        for (const struct addrinfo *a = l->found; a != NULL; a = a->ai_next)
            if (getnameinfo(a->ai_addr, a->ai_addrlen, address, sizeof address,
                            NULL, 0, NI_NUMERICHOST) == 0)
                add_id(layer, address, port, ids);
    g_atomic_rc_box_release_full(l, clear_lookup);
}

const qm_disk_ops qm__disk_network_ops = {
    .match = network_match,
    .identity = network_identity,
};
