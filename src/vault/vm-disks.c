/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "vm-disks.h"

static bool
add_sources(const GPtrArray *sources, GPtrArray *layers, GError **error)
{
    QM_EACH_IN (const qm_disk, s, sources) {
        g_autoptr(qm_disk) copy = NULL; /* callers change the layers */

        if (!qm__disk_parse(s->chain_xml, s->target, &copy, error))
            return false;
        qm__disk_list_chain(copy, layers);
    }
    return true;
}

/* A recorded source lists its whole chain, but a gated LUN in it appears as the
 * gate's socket.  So that LUN stays, as a backing layer. */
static void
drop_replaced(const GPtrArray *sources, GPtrArray *layers)
{
    for (guint i = layers->len; i-- > 0;) {
        qm_disk *l = layers->pdata[i];
        const qm_disk *now = qm__disks_find(sources, l->target);

        if (now != NULL && now->snapshot && l->gated && l->depth == 0) {
            l->use = QM_USE_BACKING;
            l->described = true;
        } else if (now != NULL) {
            g_ptr_array_remove_index(layers, i);
        }
    }
}

/* A start ejects a medium that is missing. */
static void
add_defined(const GPtrArray *disks, bool writable, GPtrArray *layers)
{
    QM_EACH_IN (qm_disk, d, disks)
        if (d->target != NULL && !d->drive && d->writable == writable &&
            (writable || !d->optional))
            qm__disk_list_chain(d, layers);
}

bool
qm__vm_disks(const char *xml, const qm_source_note *note, qm_disk_scope scope,
             GPtrArray **ret_layers, GError **error)
{
    g_autoptr(GPtrArray) layers = qm__disks_new(), defined = NULL;

    if (!qm__disks_parse(xml, &defined, error))
        return false;
    add_defined(defined, true, layers);
    if (note != NULL) {
        drop_replaced(note->disks, layers);
        if (!add_sources(note->disks, layers, error) ||
            ((scope & QM_DISKS_PLUGGED) &&
             !add_sources(note->added, layers, error)))
            return false;
    }
    if (scope & QM_DISKS_READ_ONLY)
        add_defined(defined, false, layers);
    *ret_layers = g_steal_pointer(&layers);
    return true;
}

qm_disk *
qm__layer_at_depth(const GPtrArray *layers, const char *target, unsigned depth)
{
    QM_EACH_IN (qm_disk, l, layers)
        if (l->depth == depth && strcmp(l->target, target) == 0 &&
            (depth > 0) == (l->use == QM_USE_BACKING))
            return l;
    return NULL;
}

qm_disk *
qm__layer_with_path(const GPtrArray *layers, const char *target,
                    const char *path)
{
    for (guint i = 0; path != NULL && i < layers->len; i++) {
        qm_disk *l = layers->pdata[i];

        if (strcmp(l->target, target) == 0 && g_strcmp0(l->path, path) == 0)
            return l;
    }
    return NULL;
}

/* The definition is needed most when the rest of the vault is damaged. */
bool
qm__vault_current_xml(qm_vault *vault, bool definable, char **ret_xml,
                      GError **error)
{
    g_autoptr(qm_source_note) note = NULL;
    g_autofree char *xml = NULL;

    if (!qm_vault_read_xml(vault, &xml, error))
        return false;
    if (!qm__source_note_read(vault, &note, NULL))
        note = qm__source_note_new();
    for (guint i = note->disks->len; definable && i-- > 0;) {
        const qm_disk *s = note->disks->pdata[i];
        g_autoptr(qm_disk) defined = qm__disk_named(xml, s->target);

        if (defined != NULL && defined->gated)
            g_ptr_array_remove_index(note->disks, i);
    }
    if (note->disks->len > 0)
        return qm__sources_apply(xml, note->disks, ret_xml, error);
    *ret_xml = g_steal_pointer(&xml);
    return true;
}
