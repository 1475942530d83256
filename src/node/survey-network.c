/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * This host's networks: their traffic, and the uplinks of those that VMs use.
 *
 * Each of these has a file in uplinks/ with its devices and its history.  A
 * survey decides which files there are.  Between surveys the daemon polls the
 * devices, and starts a survey when a network enters another phase.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <glib/gstdio.h>
#include "base/runtime.h"
#include "node.h"
#include "rating/link-state.h"
#include "rating/uplinks.h"
#include "survey.h"
#include "base/key-file.h"

#define LOOPBACK "lo:"
#define GROUP    "network"
#define OVS_CALL (2 * QM_S)

/* --- one network --------------------------------------------------------- */

typedef struct {
    bool has_uplink;
    qm_link_phase phase;
    char *uplinks; /* that lost carrier last; NULL: none ever did */
} network;

static void
free_network(gpointer p)
{
    g_free(((network *) p)->uplinks);
    g_free(p);
}

static char *
directory(void)
{
    return g_build_filename(qm__run_dir(), "survey", "uplinks", NULL);
}

static const qm_key history_keys[] = {
    QM_KEY("down", qm_link_history, down),
    QM_KEY("since", qm_link_history, since),
    QM_KEY("level", qm_link_history, level),
    {0},
};

/* Reads the state of its devices, and records a change.  @devices NULL: those
 * in the file. */
static network *
observe(const char *path, const char *const *devices)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    network *n = g_new0(network, 1);
    g_auto(GStrv) known = NULL;
    int64_t now = qm__now();
    qm_link_history h = {0};
    qm_link_state state;
    bool changed;

    (void) g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL);
    known = g_key_file_get_string_list(file, GROUP, "devices", NULL, NULL);
    if (devices == NULL && known == NULL)
        return n;
    if (devices == NULL)
        devices = (const char *const *) known;
    qm__keys_get(file, GROUP, history_keys, &h);
    state = qm__link_state(QM_SYSFS_NET, devices, &n->uplinks);
    changed = qm__link_observe(&h, state == QM_LINK_DOWN, now);
    if (n->uplinks == NULL)
        n->uplinks = g_key_file_get_string(file, GROUP, "uplinks", NULL);
    n->has_uplink = state != QM_LINK_NO_UPLINK;
    n->phase = qm__link_phase(&h, now);
    if (!changed && known != NULL &&
        g_strv_equal(devices, (const char *const *) known))
        return n;
    g_key_file_set_string_list(file, GROUP, "devices", devices,
                               g_strv_length((GStrv) devices));
    qm__keys_put(file, GROUP, history_keys, &h);
    if (n->uplinks != NULL)
        g_key_file_set_string(file, GROUP, "uplinks", n->uplinks);
    (void) qm__store_key_file(path, file, NULL); /* else it is seen again */
    return n;
}

bool
qm__uplinks_poll(char **phases)
{
    g_autofree char *top = directory();
    g_autoptr(GString) now = g_string_new(NULL);

    QM_EACH_FILE (name, top) {
        g_autofree char *path = g_build_filename(top, name, NULL);
        network *n;

        if (strchr(name, '.') != NULL)
            continue; /* being written */
        n = observe(path, NULL);
        if (n->phase != QM_LINK_STABLE)
            g_string_append_printf(now, "%s %d\n", name, (int) n->phase);
        free_network(n);
    }
    if (strcmp(now->str, *phases != NULL ? *phases : "") == 0)
        return false;
    g_free(*phases);
    *phases = g_strdup(now->str);
    return true;
}

/* --- the networks of VMs ------------------------------------------------- */

static GStrv
devices_of(const qm_reference *r, const qm_catalog *catalog, int64_t deadline)
{
    const qm_catalog_entry *e = qm__catalog_get(catalog, r);
    const char *bridge = r->kind == QM_REF_BRIDGE ? r->name
                         : e != NULL              ? e->bridge
                                                  : NULL;
    const char *device[] = {r->kind == QM_REF_LINK ? r->name : NULL, NULL};

    if (e != NULL && e->links != NULL && e->links[0] != NULL)
        return g_strdupv(e->links);
    return bridge != NULL
               ? qm__link_of_bridge(QM_SYSFS_NET, bridge,
                                    MIN(qm__deadline_in(OVS_CALL), deadline))
               : g_strdupv((GStrv) device);
}

static const char *
kind_of(const qm_reference *r)
{
    return r->kind == QM_REF_BRIDGE    ? "bridge"
           : r->kind == QM_REF_NETWORK ? "network"
                                       : "macvtap device";
}

/* @networks: by the name of their file. */
static const network *
network_of(const qm_reference *r, const qm_catalog *catalog, int64_t deadline,
           GHashTable *networks)
{
    g_autofree char *key = g_strconcat(kind_of(r), " ", r->name, NULL);
    g_autofree char *name =
        g_compute_checksum_for_string(G_CHECKSUM_SHA256, key, -1);
    g_autofree char *top = directory();
    g_autofree char *path = g_build_filename(top, name, NULL);
    network *n = g_hash_table_lookup(networks, name);
    g_auto(GStrv) devices = NULL;

    if (n != NULL)
        return n;
    devices = devices_of(r, catalog, deadline);
    n = observe(path, (const char *const *) devices);
    g_hash_table_insert(networks, g_steal_pointer(&name), n);
    return n;
}

/* NULL: it has none. */
static char *
problem_of(const qm_reference *r, const network *n)
{
    g_autofree char *where = NULL;

    if (n->phase == QM_LINK_STABLE)
        return NULL;
    where = n->uplinks == NULL || strcmp(n->uplinks, r->name) == 0
                ? g_strdup_printf("%s %s", kind_of(r), r->name)
                : g_strdup_printf("%s, the uplink of %s %s", n->uplinks,
                                  kind_of(r), r->name);
    return n->phase == QM_LINK_RECOVERING
               ? g_strdup_printf("carrier is back but not yet stable on %s",
                                 where)
               : g_strdup_printf("no carrier on %s", where);
}

static void
forget_unused(GHashTable *networks)
{
    g_autofree char *top = directory();

    QM_EACH_FILE (name, top) {
        g_autofree char *path = g_build_filename(top, name, NULL);

        if (!g_hash_table_contains(networks, name))
            (void) g_unlink(path); /* the next survey tries again */
    }
}

GPtrArray *
survey_uplinks(const GPtrArray *vms, const qm_catalog *catalog,
               int64_t deadline)
{
    g_autoptr(GHashTable) networks =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free_network);
    g_autofree char *top = directory();
    GPtrArray *uplinks = qm__uplinks_new();

    (void) g_mkdir(top, 0700); /* it may exist */
    QM_EACH_IN (survey_vm, vm, vms)
        QM_EACH_IN (const qm_reference, r, vm->references) {
            const network *n = (r->flags & QM_REF_INTERFACE) != 0
                                   ? network_of(r, catalog, deadline, networks)
                                   : NULL;
            g_autofree char *problem = NULL;

            if (n == NULL || !n->has_uplink)
                continue;
            problem = problem_of(r, n);
            qm__uplinks_add(uplinks, r->name, problem, vm->resource);
            vm->cut_off |= n->phase == QM_LINK_FAILED;
            if (vm->no_carrier == NULL)
                vm->no_carrier = g_steal_pointer(&problem);
        }
    forget_unused(networks);
    return uplinks;
}

/* --- traffic ------------------------------------------------------------- */

/* All bytes in and out, but for the loopback. */
static bool
bytes_so_far(uint64_t *ret)
{
    g_autofree char *text = NULL;
    g_auto(GStrv) lines = NULL;

    if (!g_file_get_contents("/proc/net/dev", &text, NULL, NULL))
        return false;
    *ret = 0;
    lines = g_strsplit(text, "\n", -1);
    for (guint i = 0; lines[i] != NULL; i++) {
        const char *name = g_strchug(lines[i]);
        const char *colon = strchr(name, ':');
        uint64_t in, out;

        if (colon == NULL || g_str_has_prefix(name, LOOPBACK) ||
            sscanf(colon + 1,
                   "%" SCNu64 " %*u %*u %*u %*u %*u %*u %*u %" SCNu64, &in,
                   &out) != 2)
            continue;
        *ret = MAX(*ret, MAX(in, out)); /* the busiest one, its busier way */
    }
    return true;
}

void
survey_network(const char *dir, qm_node_facts *facts)
{
    g_autofree char *path = g_build_filename(dir, "net", NULL);
    g_autofree char *text = NULL, *fresh = NULL;
    uint64_t now, before;
    int64_t then, time = qm__now();

    if (!bytes_so_far(&now))
        return;
    if (g_file_get_contents(path, &text, NULL, NULL) &&
        sscanf(text, "%" SCNu64 " %" SCNi64, &before, &then) == 2 &&
        before <= now && then < time)
        facts->net_mbs = (uint32_t) ((now - before) / (uint64_t) (time - then));
    fresh = g_strdup_printf("%" PRIu64 " %" PRIi64, now, time);
    (void) g_file_set_contents(path, fresh, -1, NULL); /* then not known */
}
