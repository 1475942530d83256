/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Without these constraints Pacemaker moves or stops the storage under a
 * running VM.  Existing constraints count.
 */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include "ops/check/attached-disks.h"
#include "ops/lookup/lvm.h"
#include "storage-deps.h"

static void
free_tie(gpointer p)
{
    qm_storage_dep *t = p;

    g_free(t->id);
    g_free(t->text);
    g_free(t);
}

/* A configuration of before Pacemaker 2.1 knows the old name alone. */
static const char *
promoted_role(const qm_cib *cib)
{
    unsigned major = 0, minor = 0;

    return cib->schema != NULL &&
                   sscanf(cib->schema, "pacemaker-%u.%u", &major, &minor) ==
                       2 &&
                   (major < 3 || (major == 3 && minor < 7))
               ? "Master"
               : "Promoted";
}

static bool
is_known(const GPtrArray *ties, const char *id)
{
    QM_EACH_IN (const qm_storage_dep, dep, ties)
        if (strcmp(dep->id, id) == 0)
            return true;
    return false;
}

/* Of what @path leads to. */
static const qm_carrier *
carrier_of_link(const GPtrArray *carriers, const char *path)
{
    g_autofree char *real = qm__real_device_name(path);

    return real != NULL ? qm__carrier_providing(carriers, real, QM_DRBD_LINKS)
                        : NULL;
}

/* @c may be NULL. */
static void
add_dep(GPtrArray *ties, const qm_cib *cib, const char *resource,
        const qm_carrier *c)
{
    bool with, after;
    qm_storage_dep *t;

    if (c == NULL || is_known(ties, c->id))
        return;
    qm__carrier_ties(cib, c, resource, &with, &after);
    t = g_new0(qm_storage_dep, 1);
    t->id = g_strdup(c->id);
    t->text = qm__carrier_text(c);
    t->role = c->promoted ? promoted_role(cib) : NULL;
    t->cloned = c->everywhere;
    t->with = !with;
    t->after = !after;
    g_ptr_array_add(ties, t);
}

GPtrArray *
qm__storage_deps_find(const qm_cib *cib, const char *resource,
                      const char *const *paths)
{
    GPtrArray *ties = g_ptr_array_new_with_free_func(free_tie);
    g_autoptr(GPtrArray) carriers = qm__carriers(cib);

    QM_EACH_STRING (path, paths) {
        add_dep(ties, cib, resource,
                qm__carrier_providing(carriers, path, QM_DRBD_LINKS));
        add_dep(ties, cib, resource, carrier_of_link(carriers, path));
    }
    return ties;
}

GPtrArray *
qm__storage_deps_for(const qm_cib *cib, const char *resource,
                     const qm_hardware *hardware, const char *vault)
{
    g_autoptr(GPtrArray) paths = g_ptr_array_new();

    if (vault != NULL)
        g_ptr_array_add(paths, (gpointer) vault);
    QM_EACH_IN (const qm_disk, d, hardware->disks)
        if (!d->drive && d->location != NULL && d->location[0] == '/')
            g_ptr_array_add(paths, d->location);
    g_ptr_array_add(paths, NULL);
    return qm__storage_deps_find(cib, resource,
                                 (const char *const *) paths->pdata);
}

/* --- constraints --------------------------------------------------------- */

bool
qm__is_storage_dep(const char *constraint, const char *resource)
{
    g_autofree char *with = g_strdup_printf("quickmig-%s-with-", resource);
    g_autofree char *after = g_strdup_printf("quickmig-%s-after-", resource);

    return g_str_has_prefix(constraint, with) ||
           g_str_has_prefix(constraint, after);
}

/* --- obstacles ----------------------------------------------------------- */

static const qm_carrier *
carrier_of(const GPtrArray *carriers, const char *path)
{
    const qm_carrier *c = qm__carrier_providing(carriers, path, QM_DRBD_LINKS);

    return c != NULL ? c : carrier_of_link(carriers, path);
}

static void
reword(qm_obstacle *o, qm_obstacle_kind kind, char *text)
{
    g_free(o->text);
    o->kind = kind;
    o->text = text;
}

static void
judge(qm_obstacle *o, const qm_carrier *c)
{
    g_autofree char *what = c != NULL ? qm__carrier_text(c) : NULL;

    if (c != NULL && !c->everywhere)
        reword(o, QM_OBSTACLE_NOTE,
               g_strdup_printf("%s is in the %s: it moves with %s", o->path,
                               what, c->id));
    else if (c != NULL && c->shared)
        reword(o, QM_OBSTACLE_NOTE,
               g_strdup_printf("%s is in the shared %s, which %s activates on "
                               "every node: fencing is per host",
                               o->path, what, c->id));
    else if (qm__is_logical_volume(o->path))
        reword(o, QM_OBSTACLE_DOUBT,
               g_strdup_printf("%s is a logical volume that Pacemaker does not "
                               "activate on every node: it needs a clone of "
                               "LVM-activate with " QM_LVM_SHARED,
                               o->path));
}

void
qm__storage_deps_accept(qm_hardware *hardware, const GPtrArray *carriers)
{
    for (guint i = 0; carriers != NULL && i < hardware->obstacles->len; i++) {
        qm_obstacle *o = hardware->obstacles->pdata[i];

        if (o->path != NULL && o->kind == QM_OBSTACLE_DOUBT)
            judge(o, carrier_of(carriers, o->path));
    }
    qm__hardware_sort(hardware);
}

bool
qm__local_hardware(const char *xml, const GPtrArray *carriers,
                   qm_hardware **ret, GError **error)
{
    if (!qm__hardware_read(xml, qm__file_place_here, ret, error))
        return false;
    qm__storage_deps_accept(*ret, carriers);
    qm__attached_disks_accept(*ret);
    return true;
}
