/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A bridge has carrier as long as one guest is attached to it, and so has a
 * VLAN on top of it.  So only the devices at the bottom of a stack count, and a
 * guest's own devices never do.
 */
#include "config.h"
#include <net/if.h>
#include <string.h>
#include "base/spawn.h"
#include "base/strv.h"
#include "base/timeouts.h"
#include "link-state.h"
#include "base/each.h"

#define LOWER     "lower_"
#define SPEED_MAX 10000000 /* Mbit/s */

#define LEVEL_MIN    (5 * QM_S) /* after any loss */
#define LEVEL_FAILED (20 * QM_S)
#define LEVEL_MAX    (30 * QM_S)
#define FAILED_AFTER (5 * QM_S) /* for other nodes to report their own loss */

/* --- sysfs --------------------------------------------------------------- */

static bool
has(const char *net, const char *name, const char *file)
{
    g_autofree char *path = g_build_filename(net, name, file, NULL);

    return g_file_test(path, G_FILE_TEST_EXISTS);
}

/* NULL: it cannot be read. */
static char *
read_text(const char *net, const char *name, const char *file)
{
    g_autofree char *path = g_build_filename(net, name, file, NULL);
    char *text = NULL;

    return g_file_get_contents(path, &text, NULL, NULL) ? text : NULL;
}

/* 0: it cannot be read, as carrier and speed of a device that is down. */
static int64_t
read_number(const char *net, const char *name, const char *file)
{
    g_autofree char *text = read_text(net, name, file);

    return text != NULL ? g_ascii_strtoll(text, NULL, 10) : 0;
}

static GStrv
lower_devices(const char *net, const char *name)
{
    g_autofree char *path = g_build_filename(net, name, NULL);
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();

    QM_EACH_FILE (file, path)
        if (g_str_has_prefix(file, LOWER))
            g_strv_builder_add(names, file + strlen(LOWER));
    return g_strv_builder_end(names);
}

/* sysfs does not list a device's alternative names. */
static char *
primary_name(const char *net, const char *name)
{
    char primary[IF_NAMESIZE];

    return g_strdup(!has(net, name, NULL) &&
                            if_indextoname(if_nametoindex(name), primary) !=
                                NULL
                        ? primary
                        : name);
}

/* The bridge that has the other end of the veth @name; NULL: none here. */
static char *
peer_bridge(const char *net, const char *name)
{
    g_autofree char *path = NULL, *master = NULL;
    char peer[IF_NAMESIZE];

    if (if_indextoname((unsigned) read_number(net, name, "iflink"), peer) ==
            NULL ||
        strcmp(peer, name) == 0 ||
        read_number(net, peer, "iflink") != read_number(net, name, "ifindex"))
        return NULL;
    path = g_build_filename(net, peer, "master", NULL);
    master = g_file_read_link(path, NULL);
    return master != NULL ? g_path_get_basename(master) : NULL;
}

/* --- stacks -------------------------------------------------------------- */

/* A container's veth looks like an uplink, so virtual ones count only where
 * there is no physical one.  LOCAL: a veth to a bridge without an uplink. */
typedef enum { NONE, LOCAL, VIRTUAL, PHYSICAL } rank;

typedef struct {
    rank rank;
    bool up;
    GPtrArray *dead; /* names of that rank without carrier */
} uplink;

typedef struct {
    const char *net;
    GHashTable *above; /* the devices that led here */
} stack;

static uplink follow(const stack *s, const char *name);

static uplink
uplink_new(rank r, bool up)
{
    return (uplink){r, up, g_ptr_array_new_with_free_func(g_free)};
}

/* Any of the highest rank will do. */
static uplink
follow_all(const stack *s, const char *const *names)
{
    uplink all = uplink_new(NONE, false);

    for (guint i = 0; names[i] != NULL; i++) {
        uplink one = follow(s, names[i]);

        if (one.rank > all.rank) {
            g_ptr_array_unref(all.dead);
            all = one;
        } else if (one.rank == all.rank) {
            all.up |= one.up;
            g_ptr_array_extend_and_steal(all.dead, one.dead);
        } else {
            g_ptr_array_unref(one.dead);
        }
    }
    return all;
}

/* A veth, a tunnel or a bond without members; not a dummy device. */
static bool
leads_elsewhere(const char *net, const char *name)
{
    g_autofree char *uevent = read_text(net, name, "uevent");

    return read_number(net, name, "iflink") !=
               read_number(net, name, "ifindex") ||
           (uevent != NULL && strstr(uevent, "DEVTYPE=") != NULL &&
            strstr(uevent, "DEVTYPE=openvswitch") == NULL);
}

/* Without regard to its own carrier. */
static uplink
follow_below(const stack *s, const char *name)
{
    g_auto(GStrv) lower = lower_devices(s->net, name);
    g_autofree char *bridge = NULL;
    uplink u;

    if (lower[0] != NULL || has(s->net, name, "bridge"))
        return follow_all(s, (const char *const *) lower);
    if (has(s->net, name, "device"))
        return uplink_new(PHYSICAL, true);
    if (!leads_elsewhere(s->net, name))
        return uplink_new(NONE, false);
    bridge = peer_bridge(s->net, name);
    if (bridge == NULL)
        return uplink_new(VIRTUAL, true);
    if (g_hash_table_contains(s->above, bridge))
        return uplink_new(NONE, false); /* the way back */
    u = follow(s, bridge);
    if (u.rank == NONE)
        u = (uplink){LOCAL, true, u.dead};
    return u;
}

static uplink
follow(const stack *s, const char *name)
{
    uplink u;

    if (has(s->net, name, "tun_flags") || has(s->net, name, "macvtap") ||
        g_hash_table_contains(s->above, name))
        return uplink_new(NONE, false);
    g_hash_table_add(s->above, (gpointer) name);
    u = follow_below(s, name);
    g_hash_table_remove(s->above, name);
    /* A bond with too few members, or a bridge that is down, has none. */
    if (u.up && read_number(s->net, name, "carrier") != 1) {
        u.up = false;
        g_ptr_array_set_size(u.dead, 0);
        g_ptr_array_add(u.dead, g_strdup(name));
    }
    return u;
}

qm_link_state
qm__link_state(const char *net, const char *const *names, char **ret_uplinks)
{
    g_autoptr(GHashTable) above = g_hash_table_new(g_str_hash, g_str_equal);
    g_auto(GStrv) primary = g_new0(char *, g_strv_length((GStrv) names) + 1);
    const stack s = {net, above};
    qm_link_state state;
    uplink u;

    for (guint i = 0; names[i] != NULL; i++)
        primary[i] = primary_name(net, names[i]);
    u = follow_all(&s, (const char *const *) primary);
    state = u.rank == NONE ? QM_LINK_NO_UPLINK
            : u.up         ? QM_LINK_UP
                           : QM_LINK_DOWN;
    g_ptr_array_sort(u.dead, qm__strv_compare);
    g_ptr_array_add(u.dead, NULL);
    *ret_uplinks =
        state == QM_LINK_DOWN ? g_strjoinv(", ", (GStrv) u.dead->pdata) : NULL;
    g_ptr_array_unref(u.dead);
    return state;
}

/* --- Open vSwitch -------------------------------------------------------- */

/* Its output; NULL: it failed. */
static char *
ovs_vsctl(const char *command, const char *bridge, int64_t deadline)
{
    const char *argv[] = {"ovs-vsctl", "--", command, bridge, NULL};
    g_autofree char *out = NULL;
    int code;

    return qm__spawn(argv, deadline, &code, &out, NULL, NULL) && code == 0
               ? g_strchomp(g_steal_pointer(&out))
               : NULL;
}

GStrv
qm__link_of_bridge(const char *net, const char *name, int64_t deadline)
{
    g_autofree char *primary = primary_name(net, name);
    g_autofree char *parent = NULL, *ports = NULL;

    /* The uplinks of a VLAN's "fake bridge" belong to its parent. */
    if (has(net, primary, NULL) && !has(net, primary, "bridge"))
        parent = ovs_vsctl("br-to-parent", name, deadline);
    if (parent != NULL)
        ports = ovs_vsctl("list-ifaces", parent, deadline);
    return g_strsplit(ports != NULL ? ports : name, "\n", -1);
}

/* --- speed --------------------------------------------------------------- */

/* veth devices, taps and bridges claim 10 Gbit/s, whatever is behind them. */
uint32_t
qm__link_speed(const char *net)
{
    g_autoptr(GHashTable) above = g_hash_table_new(g_str_hash, g_str_equal);
    const stack s = {net, above};
    int64_t best = 0;

    QM_EACH_FILE (name, net) {
        uplink u;
        int64_t speed;

        if (!has(net, name, "device") && !has(net, name, "bonding"))
            continue;
        u = follow(&s, name);
        speed = u.rank == PHYSICAL ? read_number(net, name, "speed") : 0;
        if (speed <= SPEED_MAX)
            best = MAX(best, speed);
        g_ptr_array_unref(u.dead);
    }
    return (uint32_t) (best / 8);
}

/* --- hysteresis ---------------------------------------------------------- */

static int64_t
level_at(const qm_link_history *h, int64_t now)
{
    int64_t passed = MAX(now - h->since, 0);

    return CLAMP(h->level + (h->down ? passed : -passed), 0, LEVEL_MAX);
}

bool
qm__link_observe(qm_link_history *h, bool down, int64_t now)
{
    if (down == h->down)
        return false;
    *h = (qm_link_history){down, now, MAX(level_at(h, now), LEVEL_MIN)};
    return true;
}

qm_link_phase
qm__link_phase(const qm_link_history *h, int64_t now)
{
    int64_t level = level_at(h, now);

    if (!h->down)
        return level > 0 ? QM_LINK_RECOVERING : QM_LINK_STABLE;
    return level >= LEVEL_FAILED && now - h->since >= FAILED_AFTER
               ? QM_LINK_FAILED
               : QM_LINK_LOST;
}
