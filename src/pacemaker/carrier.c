/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Who brings which storage is read from the configuration alone: the node that
 * asks need not have it.  Parameters that rules choose between are not told
 * apart; the first one counts.
 */
#include "config.h"
#include <errno.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "carrier.h"
#include "base/share.h"

#define DEV "/dev/"

static void
free_carrier(gpointer p)
{
    qm_carrier *c = p;

    g_free(c->id);
    g_free(c->own);
    g_free(c->what);
    g_free(c->volume);
    g_free(c);
}

/* --- the configuration --------------------------------------------------- */

unsigned
qm__promoted_max(const qm_cib_rsc *clone)
{
    const char *max = qm__attr(clone->meta, "promoted-max");

    if (clone->kind != QM_RSC_MASTER &&
        !qm__cib_bool(qm__attr(clone->meta, "promotable"), false))
        return 0;
    if (max == NULL)
        max = qm__attr(clone->meta, "master-max");
    return max != NULL ? (unsigned) g_ascii_strtoull(max, NULL, 10) : 1;
}

/* By what constraints should name it, and on how many nodes it is. */
static void
place(const qm_cib_rsc *r, qm_carrier *c)
{
    if (r->clone != NULL) {
        unsigned primaries =
            c->kind == QM_CARRIER_DRBD ? qm__promoted_max(r->clone) : 0;

        c->promoted = primaries > 0;
        c->everywhere = primaries != 1;
    }
    c->id = g_strdup(r->clone != NULL   ? r->clone->id
                     : r->group != NULL ? r->group
                                        : r->id);
}

static const struct {
    const char *provider, *type;
    qm_carrier_kind kind;
    const char *what; /* parameters */
    const char *volume;
} agents[] = {
    {"heartbeat", "Filesystem", QM_CARRIER_MOUNT, "directory", NULL},
    {"heartbeat", "LVM-activate", QM_CARRIER_VOLUMES, "vgname", "lvname"},
    {"heartbeat", "LVM", QM_CARRIER_VOLUMES, "volgrpname", NULL},
    {"linbit", "drbd", QM_CARRIER_DRBD, "drbd_resource", NULL},
};

/* NULL: it brings no storage. */
static qm_carrier *
read_carrier(const qm_cib_rsc *r)
{
    for (size_t i = 0; i < G_N_ELEMENTS(agents); i++) {
        const char *what = qm__rsc_param(r, agents[i].what);
        qm_carrier *c;

        if (what == NULL ||
            !qm__rsc_is_a(r, "ocf", agents[i].provider, agents[i].type))
            continue;
        c = g_new0(qm_carrier, 1);
        c->own = g_strdup(r->id);
        c->kind = agents[i].kind;
        c->what = c->kind == QM_CARRIER_MOUNT
                      ? g_canonicalize_filename(what, "/")
                      : g_strdup(what);
        c->volume = g_strdup(qm__rsc_param(r, agents[i].volume));
        c->shared = qm__same(qm__rsc_param(r, "vg_access_mode"), "lvmlockd") &&
                    qm__same(qm__rsc_param(r, "activation_mode"), "shared");
        place(r, c);
        return c;
    }
    return NULL;
}

GPtrArray *
qm__carriers(const qm_cib *cib)
{
    GPtrArray *list = g_ptr_array_new_with_free_func(free_carrier);

    QM_EACH (n, cib->primitives) {
        qm_carrier *c = read_carrier(n);

        if (c != NULL)
            g_ptr_array_add(list, c);
    }
    return list;
}

char *
qm__carrier_text(const qm_carrier *carrier)
{
    static const char *const names[] = {
        [QM_CARRIER_MOUNT] = "file system",
        [QM_CARRIER_VOLUMES] = "volume group",
        [QM_CARRIER_DRBD] = "DRBD resource",
    };

    return g_strdup_printf("%s %s", names[carrier->kind], carrier->what);
}

/* --- whose is a path? ---------------------------------------------------- */

/* Is @path @directory, or in it? */
static bool
is_below(const char *path, const char *directory)
{
    size_t length = strlen(directory);

    if (strcmp(directory, "/") == 0)
        return path[0] == '/';
    return strncmp(path, directory, length) == 0 &&
           (path[length] == '/' || path[length] == '\0');
}

/* "vg--0-web" is volume "web" of the group "vg-0". */
static bool
split_mapped(const char *name, char **ret_group, char **ret_volume)
{
    GString *part = g_string_new(NULL);

    *ret_group = NULL;
    for (const char *p = name; *p != '\0'; p++) {
        if (*p == '-' && p[1] == '-')
            p++;
        else if (*p == '-' && *ret_group == NULL) {
            *ret_group = g_strdup(part->str);
            g_string_truncate(part, 0);
            continue;
        }
        g_string_append_c(part, *p);
    }
    *ret_volume = g_string_free(part, FALSE);
    return *ret_group != NULL;
}

bool
qm__volume_names(const char *path, char **ret_group, char **ret_volume)
{
    g_auto(GStrv) parts = NULL;

    *ret_group = *ret_volume = NULL;
    if (g_str_has_prefix(path, DEV "mapper/"))
        return split_mapped(path + strlen(DEV "mapper/"), ret_group,
                            ret_volume);
    if (!g_str_has_prefix(path, DEV))
        return false;
    parts = g_strsplit(path + strlen(DEV), "/", -1);
    if (g_strv_length(parts) != 2)
        return false;
    *ret_group = g_strdup(parts[0]);
    *ret_volume = g_strdup(parts[1]);
    return true;
}

static bool
is_volume(const char *path, const qm_carrier *c)
{
    g_autofree char *group = NULL, *volume = NULL;

    return qm__volume_names(path, &group, &volume) &&
           strcmp(group, c->what) == 0 &&
           (c->volume == NULL || strcmp(c->volume, volume) == 0);
}

/* Does @link, or one in that directory, lead to @device ("drbd1")? */
static bool
leads_to(const char *link, const char *device)
{
    g_autofree char *target = g_file_read_link(link, NULL);
    g_autofree char *name = target != NULL ? g_path_get_basename(target) : NULL;
    g_autoptr(GDir) dir = target == NULL ? g_dir_open(link, 0, NULL) : NULL;
    const char *entry;

    if (g_strcmp0(name, device) == 0)
        return true;
    while (dir != NULL && (entry = g_dir_read_name(dir)) != NULL) {
        g_autofree char *path = g_build_filename(link, entry, NULL);

        if (leads_to(path, device))
            return true;
    }
    return false;
}

/* Under its number, or its name: /dev/drbd/by-res/NAME, with a volume's number
 * behind it since DRBD 8.4. */
static bool
is_drbd(const char *path, const qm_carrier *c, const char *links)
{
    g_autofree char *own = g_build_filename(links, c->what, NULL);

    return is_below(path, own) || (g_str_has_prefix(path, DEV "drbd") &&
                                   strchr(path + strlen(DEV), '/') == NULL &&
                                   leads_to(own, path + strlen(DEV)));
}

static bool
brings(const qm_carrier *c, const char *path, const char *drbd_links)
{
    switch (c->kind) {
    case QM_CARRIER_MOUNT:
        return is_below(path, c->what);
    case QM_CARRIER_VOLUMES:
        return is_volume(path, c);
    case QM_CARRIER_DRBD:
        return is_drbd(path, c, drbd_links);
    }
    return false;
}

const qm_carrier *
qm__carrier_providing(const GPtrArray *carriers, const char *path,
                      const char *drbd_links)
{
    const qm_carrier *best = NULL;

    QM_EACH_IN (const qm_carrier, c, carriers) {
        /* One file system may be mounted in another. */
        if (brings(c, path, drbd_links) &&
            (best == NULL || strlen(c->what) > strlen(best->what)))
            best = c;
    }
    return best;
}

const qm_carrier *
qm__carrier_of_path(const GPtrArray *carriers, const char *path,
                    const char *drbd_links)
{
    const qm_carrier *c = qm__carrier_providing(carriers, path, drbd_links);

    return c != NULL && !c->everywhere ? c : NULL;
}

/* --- this node ----------------------------------------------------------- */

static bool
is_in_table(const char *directory, const char *table)
{
    FILE *mounts = setmntent(table != NULL ? table : "/proc/self/mounts", "r");
    struct mntent entry;
    char text[4096];
    bool found = false;

    if (mounts == NULL)
        return true; /* whoever opens something there will see */
    while (!found && getmntent_r(mounts, &entry, text, sizeof text) != NULL)
        found = strcmp(entry.mnt_dir, directory) == 0;
    (void) endmntent(mounts); /* always 1 */
    return found;
}

/* The kernel tells where links lead to.  A file system that hangs is found
 * before it is touched. */
bool
qm__is_mounted(const char *directory, const char *table)
{
    g_autofree char *real = NULL;

    if (is_in_table(directory, table))
        return true;
    real = qm__path_resolve(directory);
    if (real == NULL)
        return errno == ETIMEDOUT; /* only a mounted one can hang */
    return strcmp(real, directory) != 0 && is_in_table(real, table);
}

static bool
is_really_below(const char *path, const char *directory)
{
    g_autofree char *real = qm__path_resolve(path);
    g_autofree char *top = qm__path_resolve(directory);

    return real != NULL && top != NULL && is_below(real, top);
}

const qm_carrier *
qm__carrier_of_mount(const GPtrArray *carriers, const char *directory,
                     bool links)
{
    const qm_carrier *best = NULL;

    QM_EACH_IN (const qm_carrier, c, carriers)
        if (c->kind == QM_CARRIER_MOUNT &&
            (is_below(directory, c->what) ||
             (links && is_really_below(directory, c->what))) &&
            (best == NULL || strlen(c->what) > strlen(best->what)))
            best = c;
    return best;
}

const qm_carrier *
qm__carrier_missing(const GPtrArray *carriers, const char *directory)
{
    const qm_carrier *c = qm__carrier_of_mount(carriers, directory, false);

    return c != NULL && !qm__is_mounted(c->what, NULL) ? c : NULL;
}

bool
qm__carrier_has_started(const qm_cib *cib, const qm_carrier *carrier,
                        const char *node)
{
    const qm_cib_action *last = qm__cib_action(cib, carrier->own, node, "last");

    return last != NULL && last->status == QM_EXEC_DONE && last->rc == 0 &&
           g_strcmp0(last->operation, "stop") != 0;
}
