/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "vm-layers.h"

static bool
add_sources(const GPtrArray *sources, GPtrArray *layers, GError **error)
{
    for (guint i = 0; i < sources->len; i++) {
        const qm_source *s = sources->pdata[i];

        if (!qm__layers_of_disk(s->disk, s->target, layers, error))
            return false;
    }
    return true;
}

/* A recorded source lists its whole chain, but a gated LUN in it appears as the
 * gate's socket.  So that LUN stays, as a backing layer. */
static void
drop_replaced(const GPtrArray *sources, GPtrArray *layers)
{
    for (guint i = layers->len; i-- > 0;) {
        qm_layer *l = layers->pdata[i];
        const qm_source *now = qm__sources_find(sources, l->target);

        if (now != NULL && now->snapshot && l->lun != NULL && l->depth == 0) {
            l->use = QM_USE_BACKING;
            l->described = true;
        } else if (now != NULL) {
            g_ptr_array_remove_index(layers, i);
        }
    }
}

bool
qm__vm_layers(const char *xml, const qm_source_note *note, bool plugged,
              GPtrArray **ret_layers, GError **error)
{
    g_autoptr(GPtrArray) layers = qm__layers_new();

    if (!qm__layers_of_domain(xml, layers, error))
        return false;
    if (note != NULL) {
        drop_replaced(note->disks, layers);
        if (!add_sources(note->disks, layers, error) ||
            (plugged && !add_sources(note->added, layers, error)))
            return false;
    }
    *ret_layers = g_steal_pointer(&layers);
    return true;
}
