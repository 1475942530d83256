/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A file that merely looks like a disk's successor is never booted from: it may
 * be a clone, or a copy that was not complete.  It is noted in the vault, and
 * the administrator decides.
 */
#include "config.h"
#include <string.h>
#include "base/refuse.h"
#include "disk/successors.h"
#include "engine/data/disk-state.h"
#include "engine/engine-private.h"
#include "engine/fencing/file/fencing-file.h"
#include "engine/integrity/shared-disks.h"
#include "vault/vault-storage.h"
#include "vault/vm-disks.h"
#include "unrecorded-disks.h"

/* The writable disks as the last QEMU is known to have had them open. */
static bool
read_tops(qm_engine *e, GPtrArray **ret, GError **error)
{
    g_autofree char *gates = NULL, *xml = NULL;

    if (!qm__domxml_for_gates(e->xml, &gates, error) ||
        !qm__sources_apply(gates, e->sources->disks, &xml, error) ||
        !qm__sources_read(xml, ret, error))
        return false;
    for (guint i = (*ret)->len; i-- > 0;)
        if (((const qm_disk *) (*ret)->pdata[i])->use != QM_USE_EXCLUSIVE)
            g_ptr_array_remove_index(*ret, i);
    return true;
}

/* The disks were compared before the record was last written.  A time in the
 * future comes from a wrong clock, and would hide every file. */
static int64_t
known_until(const qm_engine *e)
{
    int64_t recorded = e->record.time_us;

    return MAX(recorded <= g_get_real_time() ? recorded : 0,
               e->sources->retired_us);
}

static bool
search(qm_engine *e, GArray **ret, GError **error)
{
    g_autoptr(GPtrArray) layers = NULL, tops = NULL;
    qm_successor_search request = {.vault_dir = qm__vault_path(e->url),
                                   .after_us = known_until(e),
                                   .deadline = qm__engine_storage(e)};
    gid_t gid;

    if (!qm__engine_layers(e, NULL, &layers, error) ||
        !read_tops(e, &tops, error) ||
        !qm__vm_qemu_user(e->vm, qm__engine_call(e, e->t.end),
                          &request.qemu_uid, &gid, error))
        return false;
    request.layers = layers;
    request.tops = tops;
    return qm__successors_find(&request, ret, error);
}

/* An overlay that lies on this VM's disk is of no use to another running VM. */
static bool
is_harmless(qm_engine *e, const qm_disk *s)
{
    g_autofree char *defined = qm__engine_defined_path(e, s->target);

    return g_strcmp0(s->path, e->sources->own_copy) == 0 ||
           g_strcmp0(s->path, defined) == 0 || /* see overlay-check.c */
           (!s->snapshot &&
            qm__successor_is_in_use(s->path, qm__engine_storage(e))) ||
           qm__engine_belongs_to_other(e, s);
}

static bool
note_successors(qm_engine *e, GError **error)
{
    g_autoptr(GArray) found = NULL;
    qm_source_note *note;
    bool any = false;

    /* The failed node's locks must not count as those of a running clone. */
    if (!search(e, &found, error) ||
        (found->len > 0 && !qm__engine_await_locks(e, true, error)))
        return false;
    note = e->sources;
    for (guint i = 0; i < found->len; i++) {
        const qm_successor *s = &g_array_index(found, qm_successor, i);

        if (is_harmless(e, s->source))
            continue;
        any = true;
        note->retired_us = MAX(note->retired_us, s->mtime_us);
        if (qm__disks_find(note->unsure, s->source->target) == NULL)
            g_ptr_array_add(note->unsure, qm__disk_ref(s->source));
    }
    if (!any)
        return true;
    note->generation = MAX(note->generation, e->record.generation);
    return qm__sources_write(e, note, error);
}

static char *
describe(const GPtrArray *unsure)
{
    GString *text = g_string_new(NULL);

    QM_EACH_IN (const qm_disk, s, unsure)
        g_string_append_printf(text, "%sdisk %s may have switched to the %s %s",
                               text->len > 0 ? ", and " : "", s->target,
                               s->snapshot ? "overlay" : "copy", s->source);
    return g_string_free(text, FALSE);
}

bool
qm__unrecorded_check(qm_engine *e, GError **error)
{
    bool lost = e->record.state == QM_STATE_RUNNING ||
                e->record.state == QM_STATE_SAVING;
    g_autofree char *why = NULL;

    if (!qm__engine_need_xml(e, error))
        return false;
    if (e->sources->generation < e->record.generation)
        g_ptr_array_set_size(e->sources->unsure, 0);
    if (lost && !note_successors(e, error))
        return false;
    if (e->sources->unsure->len == 0)
        return true;
    why = describe(e->sources->unsure);
    if (!lost || e->params.on_lost_snapshot != QM_FAILURE_BOOT)
        return qm__refuse(error,
                          "%s: if it has: quickmig vault edit %s "
                          "--noted-disks; if not: --old-disks",
                          why, e->dom->name);
    qm__engine_report(e, "disks", "%s: on_lost_snapshot=boot: booting without",
                      why);
    g_ptr_array_set_size(e->sources->unsure, 0);
    return qm__sources_write(e, e->sources, error);
}
