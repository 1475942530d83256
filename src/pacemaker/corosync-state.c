/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reads Corosync's configuration and statistics maps.  A node that no link
 * reaches has failed, which is not a failure of its links.
 */
#include "config.h"
#include <stdlib.h>
#include <corosync/cmap.h>
#include "base/bounded.h"
#include "base/fail.h"
#include "corosync-state.h"

#define LINKS_MAX       8     /* of knet */
#define GAP_MAX         64    /* in the node list, after nodes were removed */
#define SYNC_DEFAULT_MS 30000 /* corosync-qdevice(8) */

/* The caller frees; NULL: it is not set. */
static char *
get_text(cmap_handle_t map, const char *key)
{
    char *value;

    return cmap_get_string(map, key, &value) == CS_OK ? value : NULL;
}

static void
add_failure(qm_corosync *c, unsigned link, const char *node)
{
    g_autofree char *text = g_strdup_printf(
        "%slink %u to %s", *c->failed != '\0' ? ", " : "", link, node);

    (void) g_strlcat(c->failed, text, sizeof c->failed); /* or it is cut */
}

static void
read_links(cmap_handle_t config, cmap_handle_t stats, unsigned position,
           uint32_t id, qm_corosync *c)
{
    g_autofree char *name_key =
        g_strdup_printf("nodelist.node.%u.name", position);
    g_autofree char *name = get_text(config, name_key);
    unsigned up = 0, down = 0, links = 0;

    for (unsigned link = 0; link < LINKS_MAX; link++) {
        g_autofree char *key =
            g_strdup_printf("stats.knet.node%u.link%u.connected", id, link);
        uint8_t connected;

        if (cmap_get_uint8(stats, key, &connected) != CS_OK)
            continue;
        links++;
        *(connected ? &up : &down) |= 1u << link;
    }
    c->links = MAX(c->links, MAX(links, 1)); /* only knet has statistics */
    if (name == NULL)
        name = g_strdup_printf("node %u", id);
    for (unsigned link = 0; up != 0 && link < LINKS_MAX; link++)
        if (down & 1u << link)
            add_failure(c, link, name);
}

static void
read_nodes(cmap_handle_t config, cmap_handle_t stats, qm_corosync *c)
{
    uint32_t self = 0, id;

    (void) cmap_get_uint32(config, "runtime.votequorum.this_node_id", &self);
    for (unsigned i = 0, missing = 0; missing < GAP_MAX; i++) {
        g_autofree char *key = g_strdup_printf("nodelist.node.%u.nodeid", i);

        if (cmap_get_uint32(config, key, &id) != CS_OK)
            missing++;
        else if (id != self)
            read_links(config, stats, i, id, c);
    }
}

static void
read_quorum(cmap_handle_t config, qm_corosync *c)
{
    g_autofree char *device = get_text(config, "quorum.device.model");
    uint8_t two_node;

    c->two_node =
        cmap_get_uint8(config, "quorum.two_node", &two_node) == CS_OK &&
        two_node != 0;
    if (device != NULL && cmap_get_uint32(config, "quorum.device.sync_timeout",
                                          &c->sync_ms) != CS_OK)
        c->sync_ms = SYNC_DEFAULT_MS;
}

static bool
read_maps(void *box, GError **error)
{
    cmap_handle_t config, stats;
    cs_error_t rc = cmap_initialize(&config);

    if (rc == CS_OK) {
        rc = cmap_initialize_map(&stats, CMAP_MAP_STATS);
        if (rc == CS_OK) {
            read_quorum(config, box);
            read_nodes(config, stats, box);
            (void) cmap_finalize(stats); /* only read */
        }
        (void) cmap_finalize(config); /* likewise */
    }
    return rc == CS_OK ||
           qm__fail(error, QM_ERROR_IO, "corosync: cannot read its state: %s",
                    cs_strerror(rc));
}

bool
qm__corosync_read(int64_t deadline, qm_corosync *ret, GError **error)
{
    qm_corosync *box = g_atomic_rc_box_new0(qm_corosync);
    bool ok = qm__bounded("querying corosync's links and quorum settings",
                          read_maps, box, NULL, deadline, error);

    if (ok)
        *ret = *box;
    g_atomic_rc_box_release(box);
    return ok;
}
